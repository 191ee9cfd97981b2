package kv

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"redhen/provision/statedir"
)

func roomy(int64) bool  { return true }
func noRoom(int64) bool { return false }

func wantSecond(t *testing.T, s *Store) {
	t.Helper()
	b, err := os.ReadFile(s.path + statedir.DotSecond)
	must(t, err)
	got, err := load(t, b)
	must(t, errors.Join(err, s.View(func(r Reader) error {
		if got != Hash(r) {
			return errors.New("the second copy differs")
		}
		return nil
	})))
}

func spoil(t *testing.T, path, text, with string) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, errors.Join(err, os.WriteFile(path, bytes.ReplaceAll(b, []byte(text), []byte(with)), 0o600)))
}

func withSecond(t *testing.T) *Store {
	s := newStore(t)
	apply(t, s, 1, "a=1", "needle=2", "z=3")
	must(t, s.KeepSecond(roomy, nil))
	return s
}

func TestTheSecondCopyFollowsWithoutBeingWrittenAnew(t *testing.T) {
	s := withSecond(t)
	must(t, s.Apply(2, 1, func(w Writer) error { w.Delete([]byte("a")); return nil }))
	must(t, s.Close())
	s = openStore(t, s.path)
	apply(t, s, 3, "b=4")
	must(t, s.KeepSecond(noRoom, nil))
	wantSecond(t, s)
}

func TestADamagedSecondCopyIsWrittenAnewOrGoes(t *testing.T) {
	s := withSecond(t)
	spoil(t, s.path+statedir.DotSecond, "needle", "noodle")
	if err := s.CheckSecond(t.Context()); !errors.Is(err, ErrDamaged) || s.Second() != 0 {
		t.Errorf("check: %v, at %d", err, s.Second())
	}
	if err := s.KeepSecond(noRoom, nil); !errors.Is(err, ErrFull) {
		t.Errorf("without room: %v", err)
	}
	if _, err := os.Stat(s.path + statedir.DotSecond); err == nil {
		t.Error("it still takes room")
	}
	must(t, s.KeepSecond(roomy, nil))
	wantSecond(t, s)
}

func TestRotDoesNotReachTheSecondCopy(t *testing.T) {
	s := withSecond(t)
	apply(t, s, 2, "needle=5")
	flush(t, s)
	spoil(t, s.path, "needle", "noodle")
	if err := s.KeepSecond(noRoom, nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
	if index, _ := Peek(s.path + statedir.DotSecond); index != 1 {
		t.Errorf("the second copy is at %d", index)
	}
}

func TestARottenKeyIsNotTakenForNone(t *testing.T) {
	for _, with := range []string{"meedle", "oeedle", "\x00eedle", "\xffeedle"} {
		s, told := withSecond(t), 0
		s.OnDamage(func(error) { told++ })
		spoil(t, s.path, "needle", with)
		_ = s.View(func(r Reader) error { r.Get([]byte("needle")); return nil })
		_ = s.View(func(r Reader) error { list(r, "n", ""); return nil })
		if told != 2 {
			t.Errorf("%q: told %d times", with, told)
		}
	}
}

func TestAReplacedStateHasNoOldSecondCopy(t *testing.T) {
	s := withSecond(t)
	_, err := s.Copy(s.path + "x")
	must(t, errors.Join(err, s.Replace(s.path+"x")))
	if index, _ := Peek(s.path + statedir.DotSecond); index+s.Second() != 0 {
		t.Error("it is still there")
	}
}

func TestTrimTakesWhatEndedFromTheSecondCopy(t *testing.T) {
	s := withSecond(t)
	must(t, s.Apply(2, 1, func(w Writer) error { w.Delete([]byte("needle")); return nil }))
	if err := s.Trim(t.Context()); errors.Is(err, errors.ErrUnsupported) {
		t.Skip(err)
	}
	if b, _ := os.ReadFile(s.path + statedir.DotSecond); bytes.Contains(b, []byte("needle")) {
		t.Error("it lives on")
	}
	wantSecond(t, s)
}

// BenchmarkSecondOfAMillionFiles has the second copy follow 100 new files, of three records each.
func BenchmarkSecondOfAMillionFiles(b *testing.B) {
	path, value := b.TempDir()+"/state", make([]byte, 100)
	w, err := newFileWriter(path)
	must(b, err)
	for i := range 3_000_000 {
		must(b, w.put(fmt.Appendf(nil, "%06x%011d", i*5, 0), value))
	}
	must(b, w.finish(position{1, 1}))
	s := openStore(b, path)
	began := time.Now()
	must(b, s.KeepSecond(roomy, nil))
	first := time.Since(began)
	for index := uint64(2); b.Loop(); index++ {
		b.StopTimer()
		must(b, s.Apply(index, 1, func(w Writer) error {
			for i := range 300 {
				w.Put(fmt.Appendf(nil, "%.8x", sha256.Sum256(fmt.Append(nil, index, i))), value)
			}
			return nil
		}))
		flush(b, s)
		b.StartTimer()
		must(b, s.KeepSecond(noRoom, nil))
	}
	b.ReportMetric(first.Seconds(), "s/first-copy")
}
