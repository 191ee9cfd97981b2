//go:build !race || long

package main

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/service"
	"redhen/provision/testtier/testkit"
)

// serveComposeAPI answers the operations for compose files with a fixed preview. The returned function
// closes the server, and describes its requests.
func serveComposeAPI(preview string) (host string, requests func() []string) {
	var list []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		operation := path.Base(r.URL.Path)
		if operation == "compose-uploads" {
			files := tar.NewReader(bytes.NewReader(body))
			body = []byte(r.URL.Query().Get("name") + ":")
			for h, err := files.Next(); err == nil; h, err = files.Next() {
				body = fmt.Append(body, " ", h.Name)
			}
		}
		list = append(list, strings.TrimSpace(fmt.Sprintf("%s %s %s", r.Method, operation, body)))
		w.Header().Set("Content-Type", "application/json")
		answers := map[string]string{"compose-uploads": `{"upload": "ID"}`, "compose-preview": preview, "compose": `{"result": {}}`, "ID": "{}"}
		fmt.Fprintln(w, answers[operation])
	}))
	return server.Listener.Addr().String(), func() []string {
		server.Close()
		return list
	}
}

func TestServiceInstall_UploadsWhatTheComposeFileNeeds(t *testing.T) {
	box := startRecordingBox(t)
	t.Setenv("FROM_SHELL", "./unrelated")
	testkit.Must(t, os.CopyFS(".", fstest.MapFS{
		"app/stack.yml": {Data: []byte("services: {app: {image: app, env_file: app.env, volumes: ['${DIR}:/data', '${FROM_SHELL:-./new}:/b']}}")},
		"app/app.env":   {},
		"app/data/file": {},
		"app/unrelated": {},
		"images.tar":    {Data: imagetest.Files(t, map[string]string{"manifest.json": ""})},
	}))
	const (
		line     = "install s --compose app/stack.yml --images images.tar --env DIR=./data"
		ready    = `{"ready": true, "containers": [{"name": "app", "folders": [{"path": "/data", "source": "data"}]}]}`
		settings = ` {"upload":"ID","files":["stack.yml"],"variables":{"DIR":"./data"}}`
	)
	previewed := []string{"POST compose-uploads : stack.yml app.env data", "POST compose-uploads images.tar: manifest.json", "POST compose-preview" + settings}
	for _, c := range []struct {
		line, preview, code string
		then                []string
	}{
		{line: line, preview: ready, then: []string{"POST compose-uploads : data data/file", "POST compose" + settings}},
		{line: line + " --dry-run", preview: ready, then: []string{"DELETE ID"}},
		{line: line, preview: `{"problems": [{"message": "No."}]}`, code: "compose-refused", then: []string{"DELETE ID"}},
	} {
		host, requests := serveComposeAPI(c.preview)
		code, _, _ := box.run(t, "--address anna@"+host+" service "+c.line, "sesame\n")
		if diff := cmp.Diff(append(previewed, c.then...), requests()); diff != "" || code != c.code {
			t.Errorf("%s ends with %q (-want +got):\n%s", c.line, code, diff)
		}
	}
	for _, line := range []string{"--compose missing.yml", "--compose app --image i", "--image i --dry-run", "--compose app -- argument"} {
		if code, _, _ := box.run(t, "--address anna@HOST service install s "+line, "sesame\n"); code != "usage" {
			t.Errorf("%s ends with %q", line, code)
		}
	}
}

func TestComposePreview_GroupsManyNotes(t *testing.T) {
	p := service.ComposePreview{
		Notes:      []service.ComposeFinding{{Message: "One."}},
		NoteGroups: []service.ComposeNoteGroup{{Title: "First", Messages: []string{"A.", "B."}}, {Title: "Second", Messages: []string{"C."}}},
	}
	var short, long, fromOlderBox strings.Builder
	writeComposePreview(&short, p)
	p.Notes = slices.Repeat(p.Notes, 6)
	writeComposePreview(&long, p)
	p.NoteGroups = nil
	writeComposePreview(&fromOlderBox, p)
	want := []string{"Note: One.\n", "\nFirst:\n  * A.\n  * B.\n\nSecond:\n  * C.\n\n", strings.Repeat("Note: One.\n", 6)}
	if diff := cmp.Diff(want, []string{short.String(), long.String(), fromOlderBox.String()}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
