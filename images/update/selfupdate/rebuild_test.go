//go:build long

package selfupdate_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"redhen/images/update/selfupdate"
	"redhen/images/update/selfupdate/updatetest"
	"redhen/provision/testtier/testkit"
)

func TestRebuildReleaseDir_KeepsOnlyASignedNewerRelease(t *testing.T) {
	newer := updatetest.BuildUpdate(t, 7, updatetest.StampedExecutable(t, 7, []byte("newer")))
	altered := bytes.Clone(newer)
	altered[40] ^= 1 // in the signed header
	truncated := newer[:len(newer)/2]
	for name, c := range map[string]struct {
		installed uint64
		present   string
		update    []byte
		want      string
		wantErr   error
	}{
		"newer":      {5, "redhen-9+1", newer, "redhen-7+3", nil},
		"not newer":  {7, "redhen-7", newer, "", nil},
		"not signed": {5, "redhen-9+1", altered, "", nil},
		"cut short":  {5, "redhen-9+1", truncated, "", nil},

		"confirmed":                       {5, "redhen-7", newer, "redhen-7", nil},
		"confirmed, then a failed update": {5, "redhen-6", newer, "redhen-6", selfupdate.ErrWouldDowngrade},
		"confirmed, but not signed":       {5, "redhen-7", altered, "redhen-7", selfupdate.ErrWouldDowngrade},
		"confirmed, but cut short":        {5, "redhen-7", truncated, "redhen-7", selfupdate.ErrWouldDowngrade},
	} {
		state := t.TempDir()
		for path, content := range map[string][]byte{
			"installed":             updatetest.StampedExecutable(t, c.installed, []byte("installed")),
			"programs/" + c.present: []byte("never signed"),
			"update/last.update":    c.update,
		} {
			path = filepath.Join(state, path)
			testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
			testkit.Must(t, os.WriteFile(path, content, 0o700))
		}
		err := selfupdate.RebuildReleaseDir(state, filepath.Join(state, "installed"))
		dir := selfupdate.NewReleaseDir(state, c.installed)
		if got := fileNames(dir); got != c.want || !errors.Is(err, c.wantErr) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, got, err, c.want, c.wantErr)
		}
		if content, _ := os.ReadFile(filepath.Join(dir.Path, c.want)); err == nil && string(content) == "never signed" {
			t.Errorf("%s: the old executable is still there", name)
		}
	}
}
