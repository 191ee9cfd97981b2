package snapshot

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// archiveWithHoles returns a box with huge sparse files between other files, and their archive.
func archiveWithHoles(t *testing.T) (*box, *bytes.Buffer) {
	holder := newBox(t, newStore()).start()
	holder.write("a", 3*blockSize+5, []byte("after a small hole"))
	for _, name := range []string{"b GNU_ends in data", "c " + strings.Repeat("GNU_ü", 30)} {
		holder.write(name, 0, []byte("start"))
		holder.write(name, 1<<40+blockSize-pageSize, randomBytes(3*pageSize+7))
	}
	testkit.Must(t, os.Truncate(holder.path("c "+strings.Repeat("GNU_ü", 30)), 1<<40+5*blockSize+1))
	holder.write("d", 0, nil)
	testkit.Must(t, os.Truncate(holder.path("d"), 1<<40))
	testkit.Must(t, os.Link(holder.path("d"), holder.path("e")))
	holder.write("f", 0, []byte("last"))
	seq := holder.save().Seq
	var archive bytes.Buffer
	testkit.Must(t, WriteTar(t.Context(), holder.objects, seq, t.TempDir(), io.MultiWriter(&limitedWriter{1 << 20}, &archive)))
	return holder, &archive
}

func TestWriteTar_KeepsHugeFilesSparse(t *testing.T) {
	t.Parallel()
	holder, archive := archiveWithHoles(t)
	entries := tar.NewReader(archive)
	for _, want := range testkit.Value(os.ReadDir(holder.dir.Path)) {
		h, size := testkit.Value(entries.Next()), testkit.Value(want.Info()).Size()
		if h.Name != want.Name() || h.Size != size && h.Linkname != "d" {
			t.Fatalf("got %+v, want %q with %d bytes", h, want.Name(), size)
		}
		f := testkit.Value(os.Open(holder.path(h.Name)))
		defer f.Close()
		start := func(r io.Reader) []byte { return testkit.Value(io.ReadAll(io.LimitReader(r, min(h.Size, 1<<20)))) }
		if !bytes.Equal(start(entries), start(f)) {
			t.Errorf("%q begins differently", h.Name)
		}
	}
	_, err := entries.Next()
	wantError(t, "the end", err, io.EOF)
}

func TestWriteTar_SystemTarExtractsSparseFiles(t *testing.T) {
	testtier.LongOnly(t)
	holder, archive := archiveWithHoles(t)
	extracted := newBox(t, nil)
	extracted.dir.Path = t.TempDir()
	cmd := exec.Command("tar", "-xpf", "-", "-C", extracted.dir.Path)
	cmd.Stdin, cmd.Stderr = archive, t.Output()
	testkit.Must(t, cmd.Run())
	for _, b := range []*box{holder, extracted} { // plain entries have whole seconds
		for _, path := range testkit.Value(filepath.Glob(b.path("*"))) {
			modTime := testkit.Value(os.Stat(path)).ModTime().Truncate(time.Second)
			testkit.Must(t, os.Chtimes(path, modTime, modTime))
		}
	}
	extracted.wantContent(holder.describe())
}
