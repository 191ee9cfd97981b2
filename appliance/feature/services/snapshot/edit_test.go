package snapshot

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"redhen/appliance/feature/services/objects"
	"redhen/provision/testtier/testkit"
)

func newTestEdit(t testing.TB, store *memoryStore) *Edit {
	e := NewEdit(EditConfig{SpoolDir: t.TempDir(), MaxNewBytes: 1 << 20})
	t.Cleanup(e.Close)
	testkit.Must(t, e.Load(t.Context(), store))
	return e
}

func regularFile(name string) *tar.Header {
	return &tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o640, Uid: 7, Gid: 8}
}

// An edit that replaces everything with an earlier snapshot yields that snapshot, for a standby that
// applies only the new delta and for a new box alike.
func TestEdit_RestoresWhatADownloadHas(t *testing.T) {
	store := newStore()
	b := newBox(t, store).start()
	b.write("data/db", 3*blockSize+5, randomBytes(blockSize))
	b.write("data/dir/exact", 0, randomBytes(blockSize))
	b.write("data/empty", 0, nil)
	testkit.Must(t, errors.Join(os.Link(b.path("data/db"), b.path("data/twin")), os.Symlink("/etc", b.path("data/link"))))
	first := b.save().Seq
	var want bytes.Buffer
	testkit.Must(t, WriteTar(t.Context(), store, first, t.TempDir(), &want))
	testkit.Must(t, errors.Join(os.RemoveAll(b.path("data/dir")), os.Remove(b.path("data/link"))))
	b.write("data/dir", 0, []byte("now a file"))
	b.write("data/link/db-wal", 0, []byte("now a folder"))
	b.save()
	standby := newBox(t, store).catchUp()

	e := newTestEdit(t, store)
	files := testkit.Value(e.AddSnapshot(t.Context(), store, first))
	e.Empty("")
	testkit.Must(t, e.Put(files, "", "", Owner{}, nil))
	seq := testkit.Value(e.Commit(t.Context(), store, Label{}, 1<<20))

	var got bytes.Buffer
	testkit.Must(t, WriteTar(t.Context(), store, seq, t.TempDir(), &got))
	if !bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Error("the download of the edit differs from that of the snapshot")
	}
	standby.catchUp().wantRestorable()
	if history := Thin(testkit.Value(History(t.Context(), store))); len(history) != 3 || !history[0].IsEdited || history[1].IsEdited {
		t.Errorf("the history is %+v", history)
	}
}

func TestEdit_MovesWithoutStoringContent(t *testing.T) {
	store := newStore()
	b := newBox(t, store).start()
	content := randomBytes(200_000)
	b.write("data_db/main", 0, content)
	b.write("data_db2/other", 0, []byte("stays"))
	b.save()
	standby := newBox(t, store).catchUp()
	e := newTestEdit(t, store)
	testkit.Must(t, e.Move("data_db", "data/db", false))
	testkit.Value(e.Commit(t.Context(), store, Label{}, 1<<20))
	standby.catchUp().wantRestorable()
	_, oldErr := os.Stat(standby.path("data_db"))
	if got := testkit.Value(os.ReadFile(standby.path("data/db/main"))); !bytes.Equal(got, content) || oldErr == nil || !e.IsFile("data_db2/other") {
		t.Errorf("the moved file has %d bytes, and its old folder gives %v", len(got), oldErr)
	}
	if size := testkit.Value(Head(t.Context(), store)).Size; size > 1000 {
		t.Errorf("the delta has %d bytes", size)
	}
}

func TestEdit_InheritsOwnersAndModes(t *testing.T) {
	e := newTestEdit(t, newStore())
	put := func(h *tar.Header, to string) attributes {
		files := e.NewFiles()
		testkit.Must(t, files.Add(t.Context(), h, strings.NewReader("x")))
		testkit.Must(t, e.Put(files, h.Name, to, Owner{UID: 1000, GID: 1001}, nil))
		a := e.entries[to].attributes
		return attributes{Mode: a.Mode, UID: a.UID, GID: a.GID}
	}
	bare := &tar.Header{Name: "f", Typeflag: tar.TypeReg, Mode: -1, Uid: InheritedID, Gid: InheritedID}
	if got := put(bare, "data/new"); got != (attributes{Mode: 0o644, UID: 1000, GID: 1001}) {
		t.Errorf("a file in a new folder has %+v", got)
	}
	put(regularFile("f"), "data/own")
	if got := put(bare, "data/own"); got != (attributes{Mode: 0o640, UID: 7, GID: 8}) {
		t.Errorf("a replaced file has %+v", got)
	}
}

func TestFiles_RefusesEntriesThatLeaveTheTree(t *testing.T) {
	link := &tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "/etc"}
	for name, tc := range map[string]struct {
		last *tar.Header
		want error
	}{
		"parent":               {regularFile("a/../../b"), ErrInvalidPath},
		"through a link":       {regularFile("link/passwd"), ErrInvalidPath},
		"deep through a link":  {regularFile("link/a/b"), ErrInvalidPath},
		"long name":            {regularFile(strings.Repeat("n", 256)), ErrInvalidPath},
		"root as a link":       {&tar.Header{Name: "./", Typeflag: tar.TypeSymlink, Linkname: "/"}, ErrInvalidPath},
		"hard link to outside": {&tar.Header{Name: "h", Typeflag: tar.TypeLink, Linkname: "../x"}, ErrInvalidPath},
		"hard link to nothing": {&tar.Header{Name: "h", Typeflag: tar.TypeLink, Linkname: "/etc/passwd"}, ErrInvalidPath},
		"subordinate ID":       {&tar.Header{Name: "f", Typeflag: tar.TypeReg, Uid: 100999}, ErrInvalidOwner},
		"device":               {&tar.Header{Name: "sda", Typeflag: tar.TypeBlock}, nil},
	} {
		files := newTestEdit(t, newStore()).NewFiles()
		testkit.Must(t, files.Add(t.Context(), link, nil))
		err := files.Add(t.Context(), tc.last, strings.NewReader(""))
		if !errors.Is(err, tc.want) || files.entries[tc.last.Name].kind != 0 {
			t.Errorf("%s: %v, want %v", name, err, tc.want)
		}
	}
}

func TestEdit_StoresNothingThatDoesNotFit(t *testing.T) {
	store := newStore()
	e := newTestEdit(t, store)
	files := e.NewFiles()
	cut := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
	if err := files.Add(t.Context(), regularFile("cut"), cut); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a file that breaks off: %v", err)
	}
	testkit.Must(t, files.Add(t.Context(), regularFile("zeros"), bytes.NewReader(make([]byte, 4<<20))))
	testkit.Must(t, files.Add(t.Context(), regularFile("big"), bytes.NewReader(randomBytes(600<<10))))
	testkit.Must(t, e.Put(files, "", "data", Owner{}, nil))
	if _, err := e.Commit(t.Context(), store, Label{}, 512<<10); !errors.Is(err, ErrNoFit) {
		t.Errorf("beyond the disk: %v", err)
	}
	if err := files.Add(t.Context(), regularFile("more"), bytes.NewReader(randomBytes(600<<10))); !errors.Is(err, ErrNoFit) {
		t.Errorf("beyond the limit for new files: %v", err)
	}
	store.onWrite = func(string) (bool, error) { return false, objects.ErrFull }
	if _, err := e.Commit(t.Context(), store, Label{}, 1<<20); !errors.Is(err, objects.ErrFull) || store.count("") != 0 {
		t.Errorf("beyond the quota: %v", err)
	}
}

// FuzzFiles_AlwaysRestore checks that whatever an edit accepts gives a snapshot that boxes can read.
func FuzzFiles_AlwaysRestore(f *testing.F) {
	f.Add("0a/b\n2a/l\n0a/l\n1c\n5a/b\n0/a//./d")
	f.Add("5.\n2x\n0x/y\n0../z\n5x\n0x/y")
	f.Add("2link\n0link/dir/file")
	f.Fuzz(func(t *testing.T, lines string) {
		store := newStore()
		e := newTestEdit(t, store)
		files := e.NewFiles()
		for line := range strings.SplitSeq(lines, "\n") {
			if line != "" { // refused entries must leave the tree intact too
				_ = files.Add(t.Context(), &tar.Header{Typeflag: line[0], Name: line[1:], Linkname: "a/b", Mode: 0o755}, strings.NewReader(line))
			}
		}
		testkit.Must(t, e.Put(files, "", "data", Owner{}, nil))
		if _, err := e.Commit(t.Context(), store, Label{}, 1<<30); err == nil {
			testkit.Value(readIndex(t.Context(), store, 1, hashPage))
		}
	})
}
