//go:build long

package services_test

import (
	"archive/zip"
	"io/fs"
	"strings"
	"testing"

	"redhen/provision/testtier/testkit"
)

// An export has the images and the settings to which a stopped program has gone back, although no box
// has restored their data yet.
func TestExportProgram_HasTheDataToWhichAStoppedProgramGoesBack(t *testing.T) {
	withDataCircle(t, `,"volumes":["/data"],"stopped":true`, func(t *testing.T, e dataEnv) {
		exportedDatabase := func(name string) string {
			body := e.api.Call("GET /v1/services/notes/export", "").WantStatus(200).Body
			archive := testkit.Value(zip.NewReader(strings.NewReader(body), int64(len(body))))
			content, _ := fs.ReadFile(archive, "notes/"+name) // a missing archive has no database
			return tarContents(t, string(content))["data/db"]
		}
		e.upload("to=/data&name=db", "good").WantStatus(200)
		before := e.upload("to=/data&name=db", "broken").Matches(`"before": ?"(\d+)"`)[0]
		e.api.Call("POST /v1/services/notes/rollback?snapshot="+before, "").WantStatus(200)
		for name, want := range map[string]string{"data.tar": "good", "data before going back.tar": "broken"} {
			if got := exportedDatabase(name); got != want {
				t.Errorf("%s has the database %q, want %q", name, got, want)
			}
		}

		e.upload("to=/data&name=db", "continued").WantStatus(200)
		for name, want := range map[string]string{"data.tar": "continued", "data before going back.tar": ""} {
			if got := exportedDatabase(name); got != want {
				t.Errorf("after going back, %s has the database %q, want %q", name, got, want)
			}
		}
	})
}
