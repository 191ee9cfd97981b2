package kv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"redhen/raftnode/storage/vfs"
)

func newTestStore(t testing.TB) *Store {
	t.Helper()
	return mustOpenStore(t, filepath.Join(t.TempDir(), "state.db"))
}

func mustOpenStore(t testing.TB, path string) *Store {
	t.Helper()
	s, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func mustApply(t testing.TB, s *Store, index uint64, pairs ...string) {
	t.Helper()
	if err := s.Apply(index, 7, func(w Writer) error { putPairs(w, pairs...); return nil }); err != nil {
		t.Fatal(err)
	}
}

func mustFlush(t testing.TB, s *Store) {
	t.Helper()
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
}

func dumpRecords(t testing.TB, s *Store) string {
	t.Helper()
	var out []string
	if err := s.View(func(r Reader) error { out = scanPairs(r, "", ""); return nil }); err != nil {
		t.Fatal(err)
	}
	return strings.Join(out, " ")
}

func TestFlush_StoresAppliedIndexWithData(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	s := mustOpenStore(t, path)
	mustApply(t, s, 5, "a=1")
	if s.DurableIndex() != 0 || s.PendingKeyCount() != 1 {
		t.Errorf("before flush: durable %d, pending %d", s.DurableIndex(), s.PendingKeyCount())
	}
	mustFlush(t, s)
	if s.DurableIndex() != 5 || s.PendingKeyCount() != 0 {
		t.Errorf("after flush: durable %d, pending %d", s.DurableIndex(), s.PendingKeyCount())
	}
	mustApply(t, s, 6) // an entry without changes also advances the index
	mustApply(t, s, 9, "b=2")
	// After a power cut at this point, the file contains only what was flushed.
	lost := filepath.Join(t.TempDir(), "copy.db")
	b, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(lost, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	again := mustOpenStore(t, lost)
	if index, term := again.AppliedPosition(); index != 5 || term != 7 || dumpRecords(t, again) != "a=1" {
		t.Errorf("got index %d, term %d, %q", index, term, dumpRecords(t, again))
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	again = mustOpenStore(t, path)
	if index, _ := again.AppliedPosition(); index != 9 || dumpRecords(t, again) != "a=1 b=2" {
		t.Errorf("after close: got index %d, %q", index, dumpRecords(t, again))
	}
}

func TestApply_IsAtomic(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "a=1")
	boom := errors.New("boom")
	err := s.Apply(2, 1, func(w Writer) error {
		putPairs(w, "a=2", "b=2")
		return boom
	})
	if !errors.Is(err, boom) {
		t.Errorf("got %v, want boom", err)
	}
	if index, _ := s.AppliedPosition(); index != 1 || dumpRecords(t, s) != "a=1" {
		t.Errorf("got index %d, %q", index, dumpRecords(t, s))
	}
	if err := s.Apply(1, 1, func(Writer) error { return nil }); err == nil {
		t.Error("an entry was applied twice")
	}
}

func TestApply_PropagatesCallerPanic(t *testing.T) {
	s := newTestStore(t)
	defer func() {
		if recover() == nil {
			t.Error("the panic was swallowed")
		}
		mustApply(t, s, 1, "a=1") // no lock is left held
	}()
	s.Apply(1, 1, func(Writer) error { panic("mine") })
}

func TestPanicInvalidRecord_AbortsApply(t *testing.T) {
	s := newTestStore(t)
	err := s.Apply(1, 1, func(w Writer) error {
		putPairs(w, "a=1")
		PanicInvalidRecord("row %d", 7)
		return nil
	})
	if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "row 7") || dumpRecords(t, s) != "" {
		t.Errorf("got %v, %q", err, dumpRecords(t, s))
	}
}

func TestView_IgnoresLaterEntries(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "a=1")
	mustFlush(t, s)
	mustApply(t, s, 2, "a=2")
	err := s.ViewWithIndex(func(r Reader, at uint64) error {
		if at != 2 {
			t.Errorf("got index %d, want 2", at)
		}
		for i := uint64(3); i < 6; i++ {
			mustApply(t, s, i, fmt.Sprintf("a=%d", i), fmt.Sprintf("b%d=1", i))
			mustFlush(t, s)
			if got := scanPairs(r, "", ""); !slices.Equal(got, []string{"a=2"}) {
				t.Errorf("after entry %d: %q", i, got)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestView_ConsistentDuringConcurrentFlushes checks that a view sees only complete entries while
// applies and flushes run concurrently.
func TestView_ConsistentDuringConcurrentFlushes(t *testing.T) {
	s := newTestStore(t)
	var wg sync.WaitGroup
	done := make(chan struct{})
	wg.Go(func() {
		defer close(done)
		for i := uint64(1); i <= 300; i++ {
			v := fmt.Sprint(i)
			mustApply(t, s, i, "a="+v, "z="+v)
		}
	})
	wg.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				mustFlush(t, s)
			}
		}
	})
	for range 3 {
		wg.Go(func() {
			for last := uint64(0); last < 300; {
				err := s.ViewWithIndex(func(r Reader, at uint64) error {
					a, z := string(r.Get([]byte("a"))), string(r.Get([]byte("z")))
					if a != z || at > 0 && a != fmt.Sprint(at) || at < last {
						return fmt.Errorf("at %d after %d: a=%s z=%s", at, last, a, z)
					}
					last = at
					return nil
				})
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

func TestFlush_KeepsChangesAfterFullDisk(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "a=1", "b=1")
	mustFlush(t, s)
	mustApply(t, s, 2, "a=2", "c=2")
	at, err := s.beginFlush()
	if err != nil {
		t.Fatal(err)
	}
	mustApply(t, s, 3, "c=3")
	if got := dumpRecords(t, s); got != "a=2 b=1 c=3" {
		t.Errorf("while flushing: %q", got)
	}
	if err := s.finishFlush(at, fmt.Errorf("%w: %w", ErrDiskFull, syscall.ENOSPC)); !errors.Is(err, ErrDiskFull) {
		t.Errorf("got %v, want ErrFull", err)
	}
	if got := dumpRecords(t, s); got != "a=2 b=1 c=3" || s.DurableIndex() != 1 {
		t.Errorf("after the failure: %q, durable %d", got, s.DurableIndex())
	}
	mustFlush(t, s)
	if got := dumpRecords(t, s); got != "a=2 b=1 c=3" || s.DurableIndex() != 3 {
		t.Errorf("after the next flush: %q, durable %d", got, s.DurableIndex())
	}
}

func TestFlush_IOErrorStopsStore(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "a=1")
	at, _ := s.beginFlush()
	if err := s.finishFlush(at, syscall.EIO); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
	for name, err := range map[string]error{
		"flush": s.Flush(),
		"apply": s.Apply(2, 1, func(Writer) error { return nil }),
	} {
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("%s: got %v, want EIO", name, err)
		}
	}
	if got := dumpRecords(t, s); got != "a=1" {
		t.Errorf("reading: %q", got)
	}
}

func TestFlush_FailsWhenFileCannotGrow(t *testing.T) {
	s := newTestStore(t)
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit); err != nil {
		t.Skip(err)
	}
	if !vfs.IsDiskFull(fmt.Errorf("write: %w", syscall.ENOSPC)) || vfs.IsDiskFull(syscall.EIO) {
		t.Error("a full disk is not told apart")
	}
	s.db.MaxSize = 64 << 10
	mustApply(t, s, 1, "a="+strings.Repeat("x", 1<<20))
	if err := s.Flush(); err == nil {
		t.Error("a flush over the size went through")
	}
}

func TestOpen_RejectsLockedFile(t *testing.T) {
	s := newTestStore(t)
	if _, err := Open(s.path); !errors.Is(err, ErrInUse) {
		t.Errorf("got %v, want ErrInUse", err)
	}
}

func TestStore_ReturnsErrClosedAfterClose(t *testing.T) {
	s := newTestStore(t)
	for range 2 {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	_, copied := s.WriteSnapshot(filepath.Join(t.TempDir(), "c"))
	for name, err := range map[string]error{
		"view":    s.View(func(Reader) error { return nil }),
		"apply":   s.Apply(1, 1, func(Writer) error { return nil }),
		"flush":   s.Flush(),
		"copy":    copied,
		"replace": s.Replace("x"),
	} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("%s: got %v, want ErrClosed", name, err)
		}
	}
}

func TestReplace_InstallsSnapshot(t *testing.T) {
	a, b := newTestStore(t), newTestStore(t)
	var pairs []string
	for i := range 3000 {
		pairs = append(pairs, fmt.Sprintf("key%06d=%s", i, strings.Repeat("v", i%4000)))
	}
	mustApply(t, a, 40, pairs...)
	mustApply(t, b, 3, "old=1")
	file := filepath.Join(filepath.Dir(b.path), "incoming")
	snap, err := a.WriteSnapshot(file)
	if err != nil {
		t.Fatal(err)
	}
	if fi, err := os.Stat(file); err != nil || fi.Size() != snap.Size || snap.Index != 40 || snap.Term != 7 {
		t.Errorf("snapshot %+v of file %v (%v)", snap, fi, err)
	}
	again, err := a.WriteSnapshot(file)
	if err != nil || again != snap {
		t.Errorf("the second copy differs: %+v, %+v (%v)", snap, again, err)
	}
	if err := b.Replace(file); err != nil {
		t.Fatal(err)
	}
	if index, term := b.AppliedPosition(); index != 40 || term != 7 || b.DurableIndex() != 40 || b.PendingKeyCount() != 0 {
		t.Errorf("got %d, %d, durable %d, pending %d", index, term, b.DurableIndex(), b.PendingKeyCount())
	}
	if dumpRecords(t, a) != dumpRecords(t, b) {
		t.Error("the states differ")
	}
	mustApply(t, b, 41, "new=1")
	mustFlush(t, b)
}

func TestReplace_RejectsDamagedFile(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "a=1")
	file := filepath.Join(filepath.Dir(s.path), "incoming")
	if _, err := s.WriteSnapshot(file); err != nil {
		t.Fatal(err)
	}
	b, _ := os.ReadFile(file)
	if err := os.WriteFile(file, b[:len(b)/2], 0o600); err != nil {
		t.Fatal(err)
	}
	mustApply(t, s, 2, "a=2")
	if err := s.Replace(file); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
	if got := dumpRecords(t, s); got != "a=2" {
		t.Errorf("the refused file changed something: %q", got)
	}
}

func BenchmarkApplyOneKey(b *testing.B) {
	s := newTestStore(b)
	value := make([]byte, 200)
	b.ReportAllocs()
	for i := uint64(1); b.Loop(); i++ {
		err := s.Apply(i, 1, func(w Writer) error {
			w.Put(fmt.Appendf(nil, "key%d", i%5000), value)
			return nil
		})
		if err != nil {
			b.Fatal(err)
		}
		if i%500 == 0 {
			mustFlush(b, s)
		}
	}
}
