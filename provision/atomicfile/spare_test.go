package atomicfile_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Whatever one of the two files has, the note reads as it was kept, and both are whole after a start.
func FuzzOneOfTwoIsDamaged(f *testing.F) {
	for _, damage := range []string{"", "of", "ofg\n", "on\n", string(make([]byte, 36))} {
		f.Add([]byte(damage), true)
		f.Add([]byte(damage), false)
	}
	f.Fuzz(func(t *testing.T, damage []byte, ofSpare bool) {
		const want = "off\n"
		dir := t.TempDir()
		path := filepath.Join(dir, statedir.Strangers)
		must(t, atomicfile.Keep(path, []byte(want)))
		must(t, os.WriteFile(path+map[bool]string{true: statedir.DotNew}[ofSpare], damage, 0o600))
		if got, err := atomicfile.Kept(path, 16); string(got) != want {
			t.Errorf("reads %q, %v", got, err)
		}
		mended, err := atomicfile.MendNotes(dir)
		must(t, err)
		note, _ := os.ReadFile(path)
		spare, _ := atomicfile.Checked(path, 16)
		if string(note) != want || string(spare) != want || (len(mended) == 1) != (!ofSpare && string(damage) != want) {
			t.Errorf("note %q, spare %q, mended %q", note, spare, mended)
		}
	})
}

func TestWhatAReleaseWithoutSparesDidStands(t *testing.T) {
	dir := t.TempDir()
	replaced, removed := filepath.Join(dir, statedir.Relays), filepath.Join(dir, statedir.Installed)
	must(t, atomicfile.Keep(replaced, []byte("one")))
	must(t, atomicfile.Keep(removed, []byte("one")))
	must(t, atomicfile.Replace(replaced, nil))
	must(t, atomicfile.Remove(removed))
	if mended, err := atomicfile.MendNotes(dir); err != nil || len(mended) > 0 {
		t.Errorf("mended %q, %v", mended, err)
	}
	if b, err := atomicfile.Kept(replaced, 16); err != nil || len(b) > 0 {
		t.Errorf("what was emptied reads %q, %v", b, err)
	}
	if left, _ := filepath.Glob(removed + "*"); len(left) > 0 {
		t.Errorf("of what was removed %q is left", left)
	}
}

func TestALastingNoteComesBackUnlessDropped(t *testing.T) {
	dir := t.TempDir()
	for name, remove := range map[string]func(string) error{statedir.Tickets: os.Remove, statedir.Relays: atomicfile.Drop} {
		must(t, atomicfile.Keep(filepath.Join(dir, name), []byte("one")))
		must(t, remove(filepath.Join(dir, name)))
	}
	if mended, err := atomicfile.MendNotes(dir); err != nil || !slices.Equal(mended, []string{statedir.Tickets}) {
		t.Errorf("mended %q, %v; want the tickets", mended, err)
	}
}
