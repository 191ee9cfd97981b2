package journal

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

const testJournalPath = "journal/space.db"

// testCopyPaths returns the paths of three copies of a journal, given the path of the first.
func testCopyPaths(first string) CopyPaths {
	return CopyPaths{first, first + "-between", filepath.Join(filepath.Dir(first)+"-copies", "space")}
}

// testWrite returns a test write with sequence number n.
func testWrite(n uint64) catalog.Write {
	return catalog.Write{
		ID: catalog.WriteID{Box: "box", Incarnation: 7, Seq: n}, Time: int64(n),
		Op: catalog.Op{Kind: catalog.Mkdir, Name: strings.Repeat("d", 1+int(n%200))},
	}
}

func testWrites(ns ...uint64) (ws []catalog.Write) {
	for _, n := range ns {
		ws = append(ws, testWrite(n))
	}
	return ws
}

func openTestJournal(t *testing.T, d vfs.FS, path string) *Journal {
	t.Helper()
	j, err := Open(d, testCopyPaths(path), slog.New(slog.NewTextHandler(t.Output(), nil)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	return j
}

var must = testkit.Must

// pendingSeqs returns the sequence numbers of the pending writes, and checks that the writes are
// intact.
func pendingSeqs(t *testing.T, j *Journal) []uint64 {
	t.Helper()
	ns := []uint64{}
	for _, w := range j.UnresolvedWrites() {
		if want := testWrite(w.ID.Seq); w.ID != want.ID || w.Time != want.Time || w.Op.Name != want.Op.Name {
			t.Errorf("got %v, want %v", w, want)
		}
		ns = append(ns, w.ID.Seq)
	}
	if j.Len() != len(ns) {
		t.Errorf("length %d, want %d", j.Len(), len(ns))
	}
	return ns
}

func checkPending(t *testing.T, j *Journal, want ...uint64) {
	t.Helper()
	if got := pendingSeqs(t, j); !slices.Equal(got, want) {
		t.Errorf("pending %v, want %v", got, want)
	}
}

func testWriteID(n uint64) catalog.WriteID { return testWrite(n).ID }

func TestJournal_KeepsWritesInOrderUntilResolved(t *testing.T) {
	path := filepath.Join(t.TempDir(), testJournalPath)
	j := openTestJournal(t, vfs.OS{}, path)
	checkPending(t, j)
	must(t, j.Append(testWrites(5, 3)...))
	must(t, j.Append())
	must(t, j.Append(testWrites(4)...))
	checkPending(t, j, 5, 3, 4)
	must(t, j.Resolve(testWriteID(3), testWriteID(99)))
	must(t, j.Append(testWrites(1, 5)...)) // write 5 keeps its position
	checkPending(t, j, 5, 4, 1)

	again := openTestJournal(t, vfs.OS{}, path) // as after kill -9
	checkPending(t, again, 5, 4, 1)
	must(t, again.Resolve(testWriteID(5), testWriteID(4), testWriteID(1)))
	checkPending(t, again)
	must(t, again.Close())
	checkPending(t, openTestJournal(t, vfs.OS{}, path))
}

func TestJournal_CloseAndReopenOnRealDisk(t *testing.T) {
	path := filepath.Join(t.TempDir(), testJournalPath)
	j, err := Open(vfs.OS{}, testCopyPaths(path), nil)
	must(t, err)
	must(t, j.Append(testWrites(1)...))
	must(t, j.Close())
	must(t, j.Close())
	if err := j.Append(testWrites(2)...); !errors.Is(err, ErrClosed) {
		t.Errorf("append: %v", err)
	}
	if err := j.Resolve(testWriteID(1)); !errors.Is(err, ErrClosed) {
		t.Errorf("resolve: %v", err)
	}
	if j, err = Open(vfs.OS{}, testCopyPaths(path), nil); err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	checkPending(t, j, 1)
}

// TestAppend_AcceptsResolvedWriteAgain checks that a resolved write becomes pending again when it
// is appended a second time.
func TestAppend_AcceptsResolvedWriteAgain(t *testing.T) {
	d := vfstest.New(1)
	j := openTestJournal(t, d, testJournalPath)
	must(t, j.Append(testWrites(1, 2)...))
	must(t, j.Resolve(testWriteID(1))) // not yet recorded in the file
	must(t, j.Append(testWrites(1)...))
	checkPending(t, j, 2, 1)
	must(t, j.Close())
	checkPending(t, openTestJournal(t, d, testJournalPath), 2, 1)
}

func TestAppend_RejectsInvalidWrite(t *testing.T) {
	j := openTestJournal(t, vfstest.New(1), testJournalPath)
	bad := testWrite(2)
	bad.Op.Name = "a/b"
	if err := j.Append(testWrite(1), bad); !errors.Is(err, catalog.ErrBadName) {
		t.Error(err)
	}
	checkPending(t, j)
}

// blockingSyncFS is a file system that counts file syncs and can block them.
type blockingSyncFS struct {
	vfs.FS
	release   chan struct{}
	mu        sync.Mutex
	syncCount int
}

type blockingSyncFile struct {
	vfs.File
	disk *blockingSyncFS
}

func (b *blockingSyncFS) OpenFile(name string, flag int) (vfs.File, error) {
	f, err := b.FS.OpenFile(name, flag)
	return blockingSyncFile{f, b}, err
}

func (f blockingSyncFile) Sync() error {
	f.disk.mu.Lock()
	f.disk.syncCount++
	gate := f.disk.release
	f.disk.mu.Unlock()
	if gate != nil {
		<-gate
	}
	return f.File.Sync()
}

// TestAppend_ConcurrentCallsShareSync checks that all appends that arrive during a sync share the
// next sync, and that Resolve does not wait for a sync.
func TestAppend_ConcurrentCallsShareSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &blockingSyncFS{FS: vfstest.New(1)}
		j := openTestJournal(t, d, testJournalPath)
		must(t, j.Append(testWrites(1)...))
		gate := make(chan struct{})
		d.release, d.syncCount = gate, 0
		var wg sync.WaitGroup
		for n := range uint64(20) {
			wg.Go(func() {
				if err := j.Append(testWrite(2 + n)); err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		if j.Len() != 1 {
			t.Errorf("%d writes are pending before the sync", j.Len())
		}
		must(t, j.Resolve(testWriteID(1)))
		close(gate)
		wg.Wait()
		if d.syncCount != 2*2 {
			t.Errorf("%d syncs for the first and the 19 who came during it, want 2 of the first copy and 2 of the last", d.syncCount)
		}
		want := make([]uint64, 20)
		for i := range want {
			want[i] = uint64(i) + 2
		}
		checkPending(t, j, want...)
	})
}

// TestJournal_FileStaysSmall checks that one small write costs two blocks per copy and two syncs,
// and that the file stays small when its writes are resolved.
func TestJournal_FileStaysSmall(t *testing.T) {
	d := vfstest.New(1)
	j := openTestJournal(t, d, testJournalPath)
	before := d.Stats()
	for n := range uint64(2000) {
		must(t, j.Append(testWrite(n+1)))
		if n >= 3 {
			must(t, j.Resolve(testWriteID(n-1)))
		}
	}
	after := d.Stats()
	if syncs := after.SyncCount - before.SyncCount; syncs > 2*(2000+40) {
		t.Errorf("%d syncs for 2000 writes", syncs)
	}
	if bytes := (after.BytesWritten - before.BytesWritten) / 2000; bytes > 3*5*blockSize {
		t.Errorf("%d bytes to the disk for each write", bytes)
	}
	if d.UsedBytes() > 4*compactionThresholdBytes {
		t.Errorf("file of %d bytes", d.UsedBytes())
	}
	checkPending(t, j, 1, 1999, 2000)
}

func TestJournal_EmptyAfterKillIfAllResolved(t *testing.T) {
	path := filepath.Join(t.TempDir(), testJournalPath)
	j := openTestJournal(t, vfs.OS{}, path)
	must(t, j.Append(testWrites(1, 2)...))
	must(t, j.Resolve(testWriteID(1)))
	must(t, j.Resolve(testWriteID(2)))
	checkPending(t, openTestJournal(t, vfs.OS{}, path))
}

func TestOpen_ReadsLargeJournal(t *testing.T) {
	d := vfstest.New(1)
	j := openTestJournal(t, d, testJournalPath)
	var all, want []uint64
	for n := range uint64(5000) {
		all = append(all, n+1)
		if n%2 == 1 {
			want = append(want, n+1)
		}
	}
	must(t, j.Append(testWrites(all...)...))
	for _, n := range all {
		if n%2 == 1 {
			must(t, j.Resolve(testWriteID(n)))
		}
	}
	must(t, j.Close())
	j = openTestJournal(t, d, testJournalPath)
	checkPending(t, j, want...)
	j.file.needsRewrite = true // as after a torn write: forces a new file
	must(t, j.Append(testWrites(9999)...))
	checkPending(t, openTestJournal(t, d, testJournalPath), append(want, 9999)...)
}

func TestOpen_FailsIfDirectoryIsFile(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "journal"), nil, 0o600))
	if _, err := Open(vfs.OS{}, testCopyPaths(filepath.Join(dir, testJournalPath)), nil); err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("in a file: %v", err)
	}
}
