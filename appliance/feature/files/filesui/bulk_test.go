package filesui

import (
	"archive/zip"
	"bytes"
	"io"
	"slices"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

// unzip returns the contents of the files in a ZIP archive, keyed by name.
func unzip(t *testing.T, b []byte) map[string]string {
	t.Helper()
	z, err := zip.NewReader(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		got[f.Name] = string(text)
	}
	return got
}

func TestZip_DownloadsFolderTree(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.PostForm("/files/ada?do=mkdir", "folder", "Garden")
	b.Upload("/files/ada?do=upload", "files", "hens.txt", "red hens")
	b.Upload("/files/ada/Garden?do=upload", "files", "Rüben & Äpfel.txt", "a list")
	res := b.Fetch("/zip/ada/")
	if got := res.Header.Get("Content-Disposition"); got != "attachment; filename*=UTF-8''ada.zip" {
		t.Errorf("%q", got)
	}
	got := unzip(t, []byte(res.Body))
	if len(got) != 3 || got["hens.txt"] != "red hens" || got["Garden/Rüben & Äpfel.txt"] != "a list" {
		t.Errorf("%q", got)
	}
	got = unzip(t, []byte(b.Fetch("/zip/ada/Garden").Body))
	if len(got) != 2 || got["Garden/Rüben & Äpfel.txt"] != "a list" {
		t.Errorf("%q", got)
	}
	b.Get("/zip/ada/nothing").WantStatus(404).WantHTML("@problem.missing.what")
}

func TestBulkAction_MoveZipDeleteAndUndo(t *testing.T) {
	_, b := newEnvWithBrowser(t)
	b.PostForm("/files/ada?do=mkdir", "folder", "Garden")
	b.Upload("/files/ada?do=upload", "files", "a.txt", "1", "b.txt", "2", "c.txt", "3")
	b.Get("/files/ada?pick=b.txt").WantHTML(`value="b.txt" checked`, `value="a.txt">`)
	res := b.PostForm("/files/ada?do=several", "pick", "a.txt", "pick", "b.txt", "pick", "gone.txt", "what", "move", "to", "/Garden")
	res.WantHTML("@selection.moved|n=2|to=Garden", `name="picks" value="a.txt/b.txt"`)
	res.WantNo(`href="/files/ada/a.txt"`)
	b.PostForm("/files/ada/Garden?do=several", "picks", "a.txt/b.txt", "what", "move", "to", "/").WantHTML("@selection.moved|n=2|to=Files")
	got := postForZip(b, "/files/ada?do=several", "pick", "a.txt", "pick", "c.txt", "what", "zip")
	if names := slices.Sorted(mapKeys(got)); !slices.Equal(names, []string{"a.txt", "c.txt"}) {
		t.Errorf("%q", names)
	}
	res = b.PostForm("/files/ada?do=several", "pick", "a.txt", "pick", "b.txt", "what", "remove").WantHTML("@selection.removed|n=2")
	nodes := pagetest.Between(res.Body, `name="node" value="`, `"`)
	b.PostForm("/files/ada?do=undo", "node", nodes).WantHTML("@selection.undone|n=2", "a.txt", "b.txt")
	b.PostForm("/files/ada?do=several", "what", "remove").WantHTML("@photos.chosen|count=Nothing")
	b.PostForm("/files/ada?do=several", "pick", "../x", "what", "remove").WantHTML("@problem.bad-name.what")
}

func mapKeys(m map[string]string) func(func(string) bool) {
	return func(yield func(string) bool) {
		for k := range m {
			if !yield(k) {
				return
			}
		}
	}
}

// postForZip submits a form whose response is a ZIP archive, and returns the archive's files.
func postForZip(b *pagetest.Browser, path string, pairs ...string) map[string]string {
	b.T.Helper()
	res := b.PostForm(path, pairs...).WantStatus(200)
	return unzip(b.T.(*testing.T), []byte(res.Body))
}
