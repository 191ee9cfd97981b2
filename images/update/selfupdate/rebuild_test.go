//go:build long

package selfupdate_test

import (
	"bytes"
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
	for name, c := range map[string]struct {
		installed uint64
		update    []byte
		want      string
	}{
		"newer":      {5, newer, "redhen-7+3"},
		"not newer":  {7, newer, ""},
		"not signed": {5, altered, ""},
		"cut short":  {5, newer[:len(newer)/2], ""},
	} {
		state := t.TempDir()
		for path, content := range map[string][]byte{
			"installed":          updatetest.StampedExecutable(t, c.installed, []byte("installed")),
			"programs/redhen-9":  updatetest.StampedExecutable(t, 9, []byte("never signed")),
			"update/last.update": c.update,
		} {
			path = filepath.Join(state, path)
			testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
			testkit.Must(t, os.WriteFile(path, content, 0o700))
		}
		testkit.Must(t, selfupdate.RebuildReleaseDir(state, filepath.Join(state, "installed")))
		if got := fileNames(selfupdate.NewReleaseDir(state, c.installed)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
