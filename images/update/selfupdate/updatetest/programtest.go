// Package updatetest makes update files around any program, for tests of installed boxes.
package updatetest

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate"
	"redhen/provision/testtier"
)

// Key signs the releases of tests.
func Key() ed25519.PrivateKey {
	sum := sha256.Sum256([]byte("releases"))
	return ed25519.NewKeyFromSeed(sum[:])
}

// Stamp is that of the release of a number, which is called "0.NUMBER" and trusts Key.
func Stamp(number uint64) selfupdate.Stamp {
	return selfupdate.Stamp{
		About: layout.About{Board: layout.AMD64, Release: fmt.Sprint("0.", number), Number: number, Level: layout.Level},
		Keys:  []ed25519.PublicKey{Key().Public().(ed25519.PublicKey)},
	}
}

// Stamped is code as the program of the release of a number.
func Stamped(t testing.TB, number uint64, code []byte) []byte {
	t.Helper()
	b, err := Stamp(number).On(code)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Update is the signed update file of the release of a number, whose root has a program.
func Update(t testing.TB, number uint64, stamped []byte) []byte {
	t.Helper()
	return UpdateOf(t, Stamp(number), stamped)
}

// UpdateOf is Update for any stamp.
func UpdateOf(t testing.TB, s selfupdate.Stamp, stamped []byte) []byte {
	t.Helper()
	h := bundle.Header{Board: s.Board, Release: s.Release, Number: s.Number, Level: s.Level, Lines: bundle.Lines{UEFIA: "a", UEFIB: "b"}}
	files := map[string][]byte{bundle.RootName: root(t, stamped), bundle.BootDir + layout.KernelName: []byte("kernel")}
	for name, b := range files {
		h.Files = append(h.Files, bundle.File{Name: name, Size: int64(len(b)), Sum: sha256.Sum256(b)})
	}
	var file bytes.Buffer
	err := bundle.Write(&file, h, Key(), func(name string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files[name])), nil })
	if err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// root is a squashfs with nothing but a program.
func root(t testing.TB, stamped []byte) []byte {
	t.Helper()
	testtier.Tool(t, "mksquashfs")
	tree, packed := t.TempDir(), filepath.Join(t.TempDir(), "root")
	path := filepath.Join(tree, selfupdate.InRoot)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, stamped, 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mksquashfs", tree, packed, "-no-xattrs", "-b", "256K", "-comp", "gzip", "-Xcompression-level", "1").CombinedOutput(); err != nil {
		t.Fatalf("mksquashfs: %v\n%s", err, out)
	}
	b, err := os.ReadFile(packed)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
