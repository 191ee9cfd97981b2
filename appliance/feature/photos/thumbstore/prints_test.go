package thumbstore_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/raftnode/storage/vfs"
)

func jpegOf(key thumbstore.Key, size int) []byte {
	return bytes.Repeat([]byte(key.String()), size/16+1)[:size]
}

func entryOf(key thumbstore.Key) thumbstore.Entry {
	return thumbstore.Entry{Content: uint64(key) + 7, When: -int64(key), Length: 9, Width: 3, Height: 4, Universal: true}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// filled returns a shelf with the keys from 1 to n.
func filled(t *testing.T, cfg *thumbstore.Config, n, size int) *thumbstore.Shelf {
	cfg.Path = filepath.Join(t.TempDir(), "prints", "space")
	s := thumbstore.Open(*cfg)
	t.Cleanup(s.Close)
	for key := thumbstore.Key(1); int(key) <= n; key++ {
		must(t, s.Put(key, entryOf(key), jpegOf(key, size)))
	}
	return s
}

// whole counts the right prints, and fails on all that is wrong.
func whole(t *testing.T, s *thumbstore.Shelf, n, size int) (right int) {
	t.Helper()
	for key := thumbstore.Key(1); int(key) <= n; key++ {
		jpeg := s.JPEG(key)
		e, known := s.Get(key)
		want := entryOf(key)
		if want.State = e.State; known && !bytes.Equal(thumbstore.Append(nil, key, e), thumbstore.Append(nil, key, want)) {
			t.Fatalf("entry %d is %+v", key, e)
		}
		if (jpeg != nil) != (e.State == thumbstore.Printed) || jpeg != nil && !bytes.Equal(jpeg, jpegOf(key, size)) {
			t.Fatalf("print %d is %q, in state %d", key, jpeg, e.State)
		}
		if jpeg != nil {
			right++
		}
	}
	return right
}

func TestDamageCostsOnlyWhatItHits(t *testing.T) {
	const n, size = 8, 100
	var cfg thumbstore.Config
	filled(t, &cfg, n, size).Close()
	files, _ := filepath.Glob(cfg.Path + "*")
	good := map[string][]byte{}
	for _, name := range files {
		good[name], _ = os.ReadFile(name)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 120 {
		hit := files[i%2]
		bad, at, want := bytes.Clone(good[hit]), random.IntN(len(good[hit])), n-1
		switch i / 2 % 3 {
		case 0:
			bad[at] ^= 1 << random.IntN(8)
		case 1:
			bad, want = bad[:at], at*n/len(bad)
		case 2: // the length was written, the bytes were not
			clear(bad[at:])
			want = at * n / len(bad)
		}
		must(t, errors.Join(os.WriteFile(files[1-i%2], good[files[1-i%2]], 0o600), os.WriteFile(hit, bad, 0o600)))
		s := thumbstore.Open(cfg)
		if got := whole(t, s, n, size); got != want {
			t.Fatalf("harm %d to %s at %d: %d prints are left, want %d", i/2%3, hit, at, got, want)
		}
		for key := thumbstore.Key(n); key > 0; key-- {
			must(t, s.Put(key, entryOf(key), jpegOf(key, size)))
		}
		s.Close()
		if s = thumbstore.Open(cfg); whole(t, s, n, size) != n {
			t.Fatalf("harm %d to %s at %d is not made good", i/2%3, hit, at)
		}
		s.Close()
	}
}

// disk takes so many more bytes, and fails to rename what has a name.
type disk struct {
	vfs.OS
	room   int
	sticks string
}

type limited struct {
	vfs.File
	*disk
}

func (d *disk) OpenFile(name string, flag int) (vfs.File, error) {
	f, err := d.OS.OpenFile(name, flag)
	return limited{f, d}, err
}

func (d *disk) Rename(from, to string) error {
	if d.sticks != "" && strings.HasSuffix(to, d.sticks) {
		return syscall.EIO
	}
	return d.OS.Rename(from, to)
}

func (f limited) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.File.WriteAt(b[:min(len(b), f.room)], at)
	if f.room -= n; n < len(b) {
		err = syscall.ENOSPC
	}
	return n, err
}

func (limited) Sync() error { panic("prints are never synced") }

func TestAFullDiskLosesNothingThatWasKept(t *testing.T) {
	for room := 0; room < 200; room += 17 {
		d := &disk{room: 1 << 20}
		cfg := thumbstore.Config{Disk: d}
		s := filled(t, &cfg, 2, 100)
		d.room = room
		if err := s.Put(3, entryOf(3), jpegOf(3, 100)); errors.Is(err, thumbstore.ErrNotKept) != (room < 112) {
			t.Fatalf("with room for %d: %v", room, err)
		}
		if _, known := s.Get(3); !known || s.Compact(t.Context()) == nil {
			t.Fatalf("with room for %d: the facts are lost, or new files fit", room)
		}
		d.room = 1 << 20
		must(t, s.Put(4, entryOf(4), jpegOf(4, 100)))
		again := thumbstore.Open(cfg)
		if files, _ := filepath.Glob(cfg.Path + "*"); whole(t, s, 4, 100) < 3 || whole(t, again, 4, 100) < 3 || len(files) != 2 {
			t.Fatalf("with room for %d prints are lost, or %q stay", room, files)
		}
		again.Close()
	}
}

func sweep(s *thumbstore.Shelf, keep thumbstore.Key) {
	s.Sweep(time.Now(), func(k thumbstore.Key) bool { return k <= keep }, func(thumbstore.Key, time.Time) bool { return false })
}

func TestWhatIsSweptIsWipedAndItsRoomComesBack(t *testing.T) {
	const n, size = 40, 50_000
	var cfg thumbstore.Config
	s := filled(t, &cfg, n, size)
	sweep(s, n-1)
	if b, _ := os.ReadFile(cfg.Path + ".prints"); bytes.Contains(b, jpegOf(n, 32)) || !bytes.Contains(b, jpegOf(n-1, 32)) || s.Wasteful() {
		t.Fatal("one print is not wiped, or is worth new files")
	}
	if sweep(s, 5); !s.Wasteful() {
		t.Fatal("most is dead, and stays")
	}
	put := make(chan error)
	go func() { put <- s.Put(6, entryOf(6), jpegOf(6, size)) }()
	must(t, errors.Join(s.Compact(t.Context()), <-put))
	again := thumbstore.Open(cfg)
	defer again.Close()
	if info, _ := os.Stat(cfg.Path + ".prints"); info.Size() > 7*size || whole(t, s, n, size) != 6 || whole(t, again, n, size) != 6 || s.Wasteful() {
		t.Errorf("%d bytes have %d prints", info.Size(), whole(t, again, n, size))
	}
}

func TestHalfACompactionShowsNoWrongPrint(t *testing.T) {
	cfg := thumbstore.Config{Disk: &disk{room: 1 << 20, sticks: ".facts"}}
	s := filled(t, &cfg, 6, 100)
	s.Sweep(time.Now(), func(k thumbstore.Key) bool { return k != 3 }, func(thumbstore.Key, time.Time) bool { return false })
	if s.Compact(t.Context()) == nil {
		t.Fatal("no error")
	}
	again := thumbstore.Open(cfg)
	defer again.Close()
	if got := whole(t, again, 6, 100); got != 2 {
		t.Errorf("%d prints; want those that did not move", got)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(thumbstore.Append(nil, 1, entryOf(1)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if key, e, ok := thumbstore.Parse(b); ok {
			if key2, e2, ok := thumbstore.Parse(thumbstore.Append(nil, key, e)); !ok || key2 != key || e2 != e {
				t.Errorf("%+v comes back as %+v", e, e2)
			}
		}
	})
}
