package clearkey

import (
	"bytes"
	"io"
	"os"
	"testing"
)

func mustWrite(t *testing.T, dir string, key [keySize]byte) {
	t.Helper()
	if err := Write(dir, key); err != nil {
		t.Fatal(err)
	}
}

// A file that stays open shows what its blocks hold after it was removed.
func TestErase_OverwritesTheBlocksOfEveryKeyWritten(t *testing.T) {
	dir := t.TempDir()
	mustWrite(t, dir, [keySize]byte{1})
	var files []*os.File
	for _, path := range paths(dir) {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		files = append(files, f)
	}
	mustWrite(t, dir, [keySize]byte{2})
	for range 2 {
		if err := Erase(dir); err != nil || Exists(dir) {
			t.Fatalf("Erase = %v, Exists = %v", err, Exists(dir))
		}
	}
	for _, f := range files {
		if b, _ := io.ReadAll(f); !bytes.Equal(b, make([]byte, fileSize)) {
			t.Errorf("%s holds %x; want zeros", f.Name(), b)
		}
	}
}

func FuzzRead_SurvivesOneCorruptCopy(f *testing.F) {
	key := [keySize]byte{1, 2, 3}
	for _, seed := range [][]byte{nil, key[:], make([]byte, fileSize), append([]byte{0}, encode(key)[1:]...), make([]byte, 5000)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, corrupt []byte) {
		dir := t.TempDir()
		for _, path := range paths(dir) {
			mustWrite(t, dir, key) // in the second round, this must repair the first copy
			if err := os.WriteFile(path, corrupt, 0o600); err != nil {
				t.Fatal(err)
			}
			if got, ok := Read(dir); !ok || got != key || !Exists(dir) {
				t.Errorf("with %s corrupt, Read = %x, %v", path, got, ok)
			}
		}
	})
}
