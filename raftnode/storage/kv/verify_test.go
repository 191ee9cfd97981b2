package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"redhen/provision/testtier"
)

// populatedStateFile returns the bytes of a state file of a few hundred pages, including branch and
// overflow pages, and the [HashState] of its records.
func populatedStateFile(t testing.TB) ([]byte, [32]byte) {
	t.Helper()
	s := newTestStore(t)
	for i := range 60 {
		var pairs []string
		for j := range 40 {
			pairs = append(pairs, fmt.Sprintf("%04d=%s", (i*977+j*131)%3000, strings.Repeat("x", (i*j)%600)))
		}
		pairs = append(pairs, fmt.Sprintf("big%d=%s", i%3, strings.Repeat("y", 9000)))
		mustApply(t, s, uint64(i+1), pairs...)
		if i%7 == 0 {
			mustFlush(t, s)
		}
	}
	mustFlush(t, s)
	var sum [32]byte
	if err := s.View(func(r Reader) error { sum = HashState(r); return nil }); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(s.path)
	if err != nil {
		t.Fatal(err)
	}
	return b, sum
}

// TestOpen_BitFlipsAreDetectedOrHarmless flips bits throughout a file. Open must either return
// [ErrDamaged] or yield the original records.
func TestOpen_BitFlipsAreDetectedOrHarmless(t *testing.T) {
	testtier.LongOnly(t)
	b, want := populatedStateFile(t)
	rnd := rand.New(rand.NewPCG(3, 4))
	found := 0
	const flips = 300
	// The file ends with pages that were never written. Each meta page says where they begin.
	const pageCountOffset = 56
	pages := max(binary.NativeEndian.Uint64(b[pageCountOffset:]), binary.NativeEndian.Uint64(b[pageSize+pageCountOffset:]))
	for range flips {
		at := rnd.IntN(int(pages) * pageSize)
		if rnd.IntN(2) == 0 {
			at = at/pageSize*pageSize + rnd.IntN(80) // aim at page headers
		}
		bit := byte(1) << rnd.IntN(8)
		b[at] ^= bit
		sum, err := openAndHash(t, b)
		b[at] ^= bit
		switch {
		case errors.Is(err, ErrDamaged):
			found++
		case err != nil:
			t.Fatalf("bit %x at %d: %v", bit, at, err)
		case sum != want && at >= 2*pageSize: // the two meta pages are exempt: if one is corrupt, the file validly reverts to the previous flush
			t.Fatalf("bit %x at %d went unnoticed", bit, at)
		}
	}
	if found < flips/4 {
		t.Errorf("only %d of %d flips found", found, flips)
	}
}

// openAndHash opens a state file with the contents b and returns the [HashState] of its records.
func openAndHash(t testing.TB, b []byte) (sum [32]byte, err error) {
	path := filepath.Join(t.TempDir(), "flipped.db")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := Open(path)
	if err != nil {
		return sum, err
	}
	defer s.Close()
	return sum, s.View(func(r Reader) error { sum = HashState(r); return nil })
}

func TestOpen_DetectsTruncatedFile(t *testing.T) {
	b, _ := populatedStateFile(t)
	for _, n := range []int{0, 1, 4096, 8192, 16384, len(b) / 2, len(b) - 1} {
		if _, err := openAndHash(t, b[:n]); !errors.Is(err, ErrDamaged) && n != len(b)-1 {
			t.Errorf("cut to %d bytes: got %v, want ErrDamaged", n, err)
		}
	}
}

func TestView_DetectsCorruptionWhileOpen(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "needle=value", "other=fine")
	mustFlush(t, s)
	b, err := os.ReadFile(s.path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(s.path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for at := 0; at < len(b); at++ { // corrupt every copy of the page
		if strings.HasPrefix(string(b[at:min(at+11, len(b))]), "needlevalue") {
			if _, err := f.WriteAt([]byte{'V'}, int64(at+6)); err != nil {
				t.Fatal(err)
			}
		}
	}
	read := func(key string) error {
		return s.View(func(r Reader) error { r.Get([]byte(key)); return nil })
	}
	if err := read("needle"); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
	if err := read("other"); err != nil {
		t.Errorf("a good key: %v", err)
	}
	_, copied := s.WriteSnapshot(filepath.Join(t.TempDir(), "copy"))
	if !errors.Is(copied, ErrDamaged) {
		t.Errorf("copy: got %v, want ErrDamaged", copied)
	}
}

func TestView_DetectsTruncationWhileOpen(t *testing.T) {
	s := newTestStore(t)
	for i := range uint64(50) {
		mustApply(t, s, i+1, fmt.Sprintf("key%d=%s", i, strings.Repeat("z", 3000)))
	}
	mustFlush(t, s)
	if err := os.Truncate(s.path, 8192); err != nil {
		t.Fatal(err)
	}
	err := s.View(func(r Reader) error { HashState(r); return nil })
	if !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}

func TestView_DetectsRollbackWhileOpen(t *testing.T) {
	for name, damage := range map[string]func(file, older []byte, newest metaPage) []byte{
		"empty file": func(_, _ []byte, _ metaPage) []byte { return nil },
		"older file": func(_, older []byte, _ metaPage) []byte { return older },
		"newest meta page lost": func(file, _ []byte, m metaPage) []byte {
			clear(file[m.txID%2*pageSize:][:pageSize])
			return file
		},
		"both meta pages lost": func(file, _ []byte, _ metaPage) []byte {
			clear(file[:2*pageSize])
			return file
		},
		"outdated root page": func(file, _ []byte, m metaPage) []byte {
			const idSize = 8
			copy(file[m.rootPageID*pageSize+idSize:], file[m.previousRootPageID*pageSize:][idSize:pageSize])
			return file
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestStore(t)
			var versions [2][]byte
			for i := range versions {
				mustApply(t, s, uint64(i+1), fmt.Sprint("key=", i))
				mustFlush(t, s)
				b, err := os.ReadFile(s.path)
				must(t, err)
				versions[i] = b
			}
			newest, err := readNewestMetaPage(s.file)
			must(t, err)
			must(t, os.WriteFile(s.path, damage(versions[1], versions[0], newest), 0o600))
			if err := s.View(func(Reader) error { return nil }); !errors.Is(err, ErrDamaged) {
				t.Errorf("got %v, want ErrDamaged", err)
			}
		})
	}
}

func TestOpen_RejectsUnknownFormat(t *testing.T) {
	s := newTestStore(t)
	err := s.db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket(metaBucket).Put(formatVersionKey, withChecksum(formatVersionKey, []byte{9}))
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
	if _, err := Open(s.path); err == nil || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "format 09") {
		t.Errorf("got %v", err)
	}
}

// FuzzVerify verifies files in which an arbitrary range of a valid file is overwritten with
// arbitrary bytes.
func FuzzVerify(f *testing.F) {
	s := newTestStore(f)
	for i := range uint64(3) {
		mustApply(f, s, i+1, fmt.Sprintf("key%d=%s", i, strings.Repeat("v", 2000)))
		mustFlush(f, s)
	}
	good, err := os.ReadFile(s.path)
	if err != nil {
		f.Fatal(err)
	}
	good = good[:16*pageSize]
	f.Add(uint32(3*pageSize+9), []byte{1, 0, 1, 0})
	f.Add(uint32(0), good[:2*pageSize])
	f.Fuzz(func(t *testing.T, at uint32, change []byte) {
		b := bytes.Clone(good)
		at %= uint32(len(b))
		copy(b[at:], change)
		// Recompute the checksums of the meta pages. Otherwise a changed meta page would be
		// rejected before anything else is checked.
		for meta := range 2 {
			m := b[meta*pageSize+pageHeaderSize:][:64]
			h := fnv.New64a()
			h.Write(m[:56])
			binary.LittleEndian.PutUint64(m[56:], h.Sum64())
		}
		if _, err := verifyFile(bytes.NewReader(b)); err != nil && !errors.Is(err, ErrDamaged) {
			t.Error(err)
		}
	})
}

func TestPut_EnforcesSizeLimits(t *testing.T) {
	for name, put := range map[string]func(*Layer){
		"empty key":   func(l *Layer) { l.Put(nil, nil) },
		"long key":    func(l *Layer) { l.Put(make([]byte, MaxKeySize+1), nil) },
		"large value": func(l *Layer) { l.Put([]byte{1}, make([]byte, MaxValueSize+1)) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: accepted", name)
				}
			}()
			put(NewLayer(EmptyReader{}))
		}()
	}
	s := newTestStore(t)
	err := s.Apply(1, 1, func(w Writer) error {
		w.Put(make([]byte, MaxKeySize), make([]byte, MaxValueSize))
		w.Put(append(make([]byte, MaxKeySize-1), 1), make([]byte, MaxValueSize))
		return nil
	})
	if err == nil {
		err = s.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	mustOpenStore(t, s.path)
}

func TestViewVerified_DetectsOutdatedRecord(t *testing.T) {
	s := newTestStore(t)
	mustApply(t, s, 1, "needle=new", "gone=1")
	mustFlush(t, s)
	mustApply(t, s, 2, "pending=1", "gone=2")
	ignore := func(Reader, uint64, uint64) error { return nil }
	must(t, s.ViewVerified(ignore))

	file, err := os.ReadFile(s.path)
	must(t, err)
	at := bytes.Index(file, withChecksum([]byte("needle"), []byte("new")))
	overwriteBytes(t, s.path, uint64(at), withChecksum([]byte("needle"), []byte("old"))...)
	must(t, s.View(func(r Reader) error { HashState(r); return nil }))
	if err := s.ViewVerified(ignore); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}
