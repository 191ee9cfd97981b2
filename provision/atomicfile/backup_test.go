package atomicfile_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// However a state file or its backup copy is corrupted, reading returns the content that was
// written. Both files are intact after the repair that runs at startup.
func FuzzOneOfTwoIsDamaged(f *testing.F) {
	for _, damage := range []string{"", "of", "ofg\n", "on\n", string(make([]byte, 36))} {
		f.Add([]byte(damage), true)
		f.Add([]byte(damage), false)
	}
	f.Fuzz(func(t *testing.T, damage []byte, inBackup bool) {
		const want = "off\n"
		dir := t.TempDir()
		path := filepath.Join(dir, statedir.PublicDHTSwitchFile)
		must(t, atomicfile.WriteWithBackup(path, []byte(want)))
		must(t, os.WriteFile(path+map[bool]string{true: statedir.SuffixNew}[inBackup], damage, 0o600))
		if got, err := atomicfile.ReadWithBackup(path, 16); string(got) != want {
			t.Errorf("reads %q, %v", got, err)
		}
		repaired, err := atomicfile.RepairStateFiles(dir)
		must(t, err)
		primary, _ := os.ReadFile(path)
		backup, _ := atomicfile.ReadVerified(path, 16)
		if string(primary) != want || string(backup) != want || (len(repaired) == 1) != (!inBackup && string(damage) != want) {
			t.Errorf("note %q, spare %q, mended %q", primary, backup, repaired)
		}
	})
}

func TestRepairStateFiles_KeepsChangesByReleaseWithoutBackups(t *testing.T) {
	dir := t.TempDir()
	replaced, removed := filepath.Join(dir, statedir.RentedRelaysFile), filepath.Join(dir, statedir.InstalledUpdateFile)
	must(t, atomicfile.WriteWithBackup(replaced, []byte("one")))
	must(t, atomicfile.WriteWithBackup(removed, []byte("one")))
	must(t, atomicfile.Replace(replaced, nil))
	must(t, atomicfile.Remove(removed))
	if repaired, err := atomicfile.RepairStateFiles(dir); err != nil || len(repaired) > 0 {
		t.Errorf("mended %q, %v", repaired, err)
	}
	if b, err := atomicfile.ReadWithBackup(replaced, 16); err != nil || len(b) > 0 {
		t.Errorf("what was emptied reads %q, %v", b, err)
	}
	if left, _ := filepath.Glob(removed + "*"); len(left) > 0 {
		t.Errorf("of what was removed %q is left", left)
	}
}

func TestRepairStateFiles_RestoresLostFileButNotRemovedFile(t *testing.T) {
	dir := t.TempDir()
	for name, remove := range map[string]func(string) error{statedir.TicketsFile: os.Remove, statedir.RentedRelaysFile: atomicfile.RemoveWithBackup} {
		must(t, atomicfile.WriteWithBackup(filepath.Join(dir, name), []byte("one")))
		must(t, remove(filepath.Join(dir, name)))
	}
	if repaired, err := atomicfile.RepairStateFiles(dir); err != nil || !slices.Equal(repaired, []string{statedir.TicketsFile}) {
		t.Errorf("mended %q, %v; want the tickets", repaired, err)
	}
}

func TestOverwriteWithBackup_CreatesFilesOnlyIfTheSizeChanges(t *testing.T) {
	path := filepath.Join(t.TempDir(), "counts")
	var last os.FileInfo
	for _, step := range []struct {
		content     string
		wantInPlace bool
	}{{"one", false}, {"two", true}, {"three", false}, {"six", false}, {"ten", true}} {
		must(t, atomicfile.OverwriteWithBackup(path, []byte(step.content)))
		info, err := os.Stat(path)
		must(t, err)
		plain, _ := os.ReadFile(path)
		verified, _ := atomicfile.ReadVerified(path, 100)
		if inPlace := os.SameFile(last, info); inPlace != step.wantInPlace || string(plain) != step.content || string(verified) != step.content {
			t.Errorf("%+v: the copies have %q and %q; in place: %v", step, plain, verified, inPlace)
		}
		last = info
	}
}
