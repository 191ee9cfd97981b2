//go:build long

package services_test

import (
	"archive/tar"
	"archive/zip"
	"io/fs"
	"maps"
	"strings"
	"testing"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// exported returns a file of the program's export, or "" if the export lacks it.
func (e dataEnv) exported(name string) string {
	body := e.api.Call("GET /v1/services/notes/export", "").WantStatus(200).Body
	archive := testkit.Value(zip.NewReader(strings.NewReader(body), int64(len(body))))
	content, _ := fs.ReadFile(archive, "notes/"+name)
	return string(content)
}

// An export has the images and the settings to which a stopped program has gone back, although no box
// has restored their data yet.
func TestExportProgram_HasTheDataToWhichAStoppedProgramGoesBack(t *testing.T) {
	withDataCircle(t, `,"volumes":["/data"],"stopped":true`, func(t *testing.T, e dataEnv) {
		exportedDatabase := func(name string) string { return tarContents(t, e.exported(name))["data/db"] }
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

func TestExportProgram_FillsADataFolderThatWasAddedWhileStopped(t *testing.T) {
	withDataCircle(t, `,"volumes":["/data/db"],"stopped":true`, func(t *testing.T, e dataEnv) {
		e.upload("to=/data/db&name=main", "precious").WantStatus(200)
		e.update(`{"volumes":["/data"]}`)
		if compose := e.exported("compose.yaml"); !strings.Contains(compose, "./data/data:/data\n") {
			t.Fatalf("the compose file is\n%s", compose)
		}
		if files := tarContents(t, e.exported("data.tar")); files["data/db/main"] != "precious" {
			t.Errorf("data.tar has %q", files)
		}
	})
}

// The program has made a mounted part of its data folder a symbolic link, which Docker would follow.
func TestExportProgram_MountsNothingOutsideTheData(t *testing.T) {
	withDataCircle(t, `,"volumes":["/data"],"stopped":true`, func(t *testing.T, e dataEnv) {
		link := func(name, target string) imagetest.Entry {
			return imagetest.Entry{Header: tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: target}}
		}
		db := imagetest.Entry{Header: tar.Header{Name: "db", Mode: 0o640}, Content: "text"}
		e.upload("to=/data", string(imagetest.Layer(t, db, link("conf", "/home"), link("python", "/usr/bin/python")))).WantStatus(200)
		e.change(func(p *circlestate.Program) {
			p.Mounts = []circlestate.Mount{{Folder: "data", Subpath: "conf", Target: "/etc/notes"}}
		})
		e.WaitSettled()
		links := map[string]string{}
		archive := tar.NewReader(strings.NewReader(e.exported("data.tar")))
		for h, err := archive.Next(); err == nil; h, err = archive.Next() {
			if h.Typeflag == tar.TypeSymlink {
				links[h.Name] = h.Linkname
			}
		}
		if want := map[string]string{"data/conf": "home", "data/python": "/usr/bin/python"}; !maps.Equal(links, want) {
			t.Errorf("data.tar has the links %q, want %q", links, want)
		}
	})
}
