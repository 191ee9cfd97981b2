//go:build !race || long

package main

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/frontend/api"
)

func TestExport_ContinuesAfterErrorsAndLeavesNoTempFile(t *testing.T) {
	state, out := t.TempDir(), t.TempDir()
	long := strings.Repeat("x", 256) // the only name that the local disk rejects
	l, err := api.Listen(state)
	if err != nil {
		t.Fatal(err)
	}
	box := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.FormValue("path") {
		case "/":
			var list []fileapi.FileEntry
			for _, name := range []string{"half", "folder", "12:30?", "aux.c", "Whole", "whole", long} {
				list = append(list, fileapi.FileEntry{Path: "/" + name, Name: name, IsDir: name == "folder"})
			}
			json.NewEncoder(w).Encode(list)
		case "/folder":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/half":
			w.Header().Set("Content-Length", "4")
			fallthrough
		default:
			io.WriteString(w, "{}")
		}
	})}
	go box.Serve(l)
	defer box.Close()
	synctest.Test(t, func(t *testing.T) {
		e, err := newSpaceExporter(api.NewClient(state), "mia", out)
		if err != nil {
			t.Fatal(err)
		}
		defer e.root.Close()
		err = e.exportAll(t.Context())
		if summary := e.summary(out, ""); err != nil || !strings.Contains(summary, "/half: ") || !strings.Contains(summary, "/folder/ and its contents: ") {
			t.Errorf("%s, %v", summary, err)
		}
	})
	written, err := os.ReadDir(out)
	if !slices.EqualFunc(written, []string{"12:30?", "Whole", "aux.c", "whole", long[:255]}, func(f os.DirEntry, name string) bool { return f.Name() == name }) {
		t.Errorf("written: %v, %v", written, err)
	}
}
