package sourcefs

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"

	"redhen/appliance/feature/importer/importertest"
)

// all returns the bytes of what can be read, and why the rest cannot.
func all(t testing.TB, src Source) (files map[string]string, missed map[string]error) {
	files, missed = map[string]string{}, map[string]error{}
	err := Walk(t.Context(), src, []string{"."}, Visitor{
		File: func(f File, _ func() (*Reader, error)) error {
			r, err := Open(src, f)
			if err != nil {
				return err
			}
			defer r.Close()
			b, err := io.ReadAll(r.Whole())
			if err != nil {
				missed[f.Path] = err
			} else if files[f.Path] = string(b); int64(len(b)) != f.Size {
				t.Errorf("%s has %d bytes of %d, and no error", f.Path, len(b), f.Size)
			}
			r.ReadAt(make([]byte, 9), f.Size/2)
			return nil
		},
		Miss: func(path string, why error) error { missed[path] = why; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	return files, missed
}

func zipped(b []byte) fstest.MapFS { return fstest.MapFS{"a.zip": {Data: b}} }

func TestWhatCannotBeReadIsNamedWithItsCause(t *testing.T) {
	photo := importertest.Photo(1, 5000, time.Time{})
	good := importertest.Zip(map[string][]byte{"../a.jpg": photo, "in.zip": {1}, "__MACOSX/._a.jpg": {1}})
	flipped := bytes.Clone(good)
	flipped[2000]++
	files, missed := all(t, fstest.MapFS{
		"good.zip": {Data: good}, "cut.zip": {Data: good[:3000]}, "flipped.zip": {Data: flipped}, "takeout.tgz": {}, "x/AppData/i.png": {}, "Thumbs.db": {},
	})
	want := map[string]error{"good.zip/in.zip": ErrNested, "flipped.zip/in.zip": ErrNested, "cut.zip": ErrBroken, "flipped.zip/a.jpg": ErrBroken, "takeout.tgz": ErrArchive, "x/AppData": ErrPrograms}
	if len(files) != 1 || files["good.zip/a.jpg"] != string(photo) || len(missed) != len(want) {
		t.Errorf("%d files; missed: %v", len(files), missed)
	}
	for name, why := range want {
		if !errors.Is(missed[name], why) {
			t.Errorf("%s: %v, want %v", name, missed[name], why)
		}
	}
}

func TestNamesInOldCodings(t *testing.T) {
	for name, code := range map[string]encoding.Encoding{
		"Grüße/Köln, Straße.jpg": charmap.CodePage850, "été à Nîmes.jpg": charmap.CodePage437,
		"Отпуск на море/Фотография бабушки.jpg": charmap.CodePage866, "家族の写真/表のソファーで.jpg": japanese.ShiftJIS,
	} {
		old, _ := code.NewEncoder().String(strings.ReplaceAll(name, "/", `\`))
		if files, _ := all(t, zipped(importertest.Zip(map[string][]byte{old: []byte("x")}))); files["a.zip/"+name] != "x" {
			t.Errorf("%s is read as %q", name, files)
		}
	}
}

func TestAFolderMayHaveOldNamesAndLinks(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "Gr\xfc\xdfe aus K\xf6ln.jpg"), []byte("x"), 0o600), os.Symlink(".", filepath.Join(dir, "loop"))); err != nil {
		t.Fatal(err)
	}
	if files, missed := all(t, Folder(dir)); files["Grüße aus Köln.jpg"] != "x" || missed["loop"] != ErrLink {
		t.Errorf("got %q, missed %v", files, missed)
	}
}

func TestAZipBeyondFourGigabytes(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(dir, "a.zip"))
	if err != nil {
		t.Fatal(err)
	}
	const hole = 5 << 30
	f.Seek(hole, io.SeekStart)
	z := zip.NewWriter(f)
	z.SetOffset(hole)
	w, _ := z.Create("far.jpg")
	io.WriteString(w, "far")
	if err := errors.Join(z.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	if files, missed := all(t, Folder(dir)); files["a.zip/far.jpg"] != "far" {
		t.Errorf("got %q, missed %v", files, missed)
	}
}

func TestAPackedFileIsReadAnywhereWithinReach(t *testing.T) {
	film := importertest.Photo(1, 400_000, time.Time{})
	Walk(t.Context(), zipped(importertest.Zip(map[string][]byte{"a.mov": film})), []string{"."}, Visitor{File: func(_ File, open func() (*Reader, error)) error {
		r, _ := open()
		for _, at := range []int{0, 65_000, 10, 300_000, 299_000, 5, len(film) - 1000} {
			b := make([]byte, 1000)
			if _, err := r.ReadAt(b, int64(at)); err != nil || !bytes.Equal(b, film[at:at+1000]) {
				t.Errorf("at %d: other bytes, or %v", at, err)
			}
		}
		r.Reach = 100_000
		if _, err := r.ReadAt(make([]byte, 1), 200_000); err != ErrFar {
			t.Errorf("beyond reach: %v", err)
		}
		return nil
	}})
}

func FuzzZip(f *testing.F) {
	f.Add(importertest.Zip(map[string][]byte{"a/\x81.jpg": []byte("aaaaaaaaaaaaaaaaaaaa"), "b.json": {}}))
	f.Fuzz(func(t *testing.T, b []byte) { all(t, zipped(b)) })
}
