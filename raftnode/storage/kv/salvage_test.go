package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// sampleStateFile returns the bytes of a state file at entry 4 that has a branch page, leaves and
// free pages. It also returns the records as of each entry. If withSum is false, the file has no
// checksum sum, like the files of the first release.
func sampleStateFile(t testing.TB, withSum bool) (file []byte, want map[uint64]string) {
	s, want := newTestStore(t), map[uint64]string{}
	for i := range 4 {
		pairs := []string{"long=" + strings.Repeat("y", 5000)}
		for j := range 40 {
			pairs = append(pairs, fmt.Sprintf("key%03d=%d%s", (i*31+j*7)%120, i, strings.Repeat("x", 3*j)))
		}
		mustApply(t, s, uint64(i+1), pairs...)
		want[uint64(i+1)] = dumpRecords(t, s)
		at, _ := s.beginFlush()
		must(t, s.finishFlush(at, s.update(func(tx *bolt.Tx) error {
			if err := writeChanges(tx, s.flushingChanges, at, &s.checksumSum); err != nil || withSum {
				return err
			}
			return tx.Bucket(metaBucket).Delete(checksumSumKey)
		})))
	}
	m, _ := readNewestMetaPage(s.file)
	file, err := os.ReadFile(s.path)
	must(t, err)
	return file[:m.pageCount*pageSize], want
}

// salvageFiles runs [Salvage] on files with the given contents, and returns its result and the
// salvaged records.
func salvageFiles(t testing.TB, dir string, files ...[]byte) (SalvageResult, string) {
	t.Helper()
	var from []string
	for i, b := range files {
		from = append(from, filepath.Join(dir, fmt.Sprint(i)))
		must(t, os.WriteFile(from[i], b, 0o600))
	}
	got, err := Salvage(filepath.Join(dir, "to"), func(index, _ uint64) bool { return index >= 3 }, from...)
	must(t, err)
	s, err := Open(filepath.Join(dir, "to"))
	must(t, err)
	defer s.Close()
	return got, dumpRecords(t, s)
}

// TestSalvage_SingleWrongByte checks that one wrong byte rarely loses a record, never loses more
// than one, and never loses one without reporting it.
func TestSalvage_SingleWrongByte(t *testing.T) {
	flips := 60
	if os.Getenv("REDHEN_SWEEP") != "" {
		flips = 20_000
	}
	for _, withSum := range []bool{true, false} {
		file, want := sampleStateFile(t, withSum)
		sum, _ := verifyFile(bytes.NewReader(file))
		rnd, dir, exact := rand.New(rand.NewPCG(1, 2)), t.TempDir(), 0
		for i := 0; i < flips; {
			b, at := bytes.Clone(file), rnd.IntN(len(file))
			if i%2 == 0 {
				at = at/pageSize*pageSize + rnd.IntN(100)
			}
			b[at] ^= byte(1 + rnd.IntN(255))
			if got, err := verifyFile(bytes.NewReader(b)); !errors.Is(err, ErrDamaged) {
				if got != sum && withSum && at >= 2*pageSize {
					t.Fatalf("byte %d went unnoticed", at)
				}
				continue
			}
			i++
			got, have := salvageFiles(t, dir, b)
			want := want[got.Index]
			if got.IsExact {
				exact++
			}
			if got.Index < 3 || got.IsExact && have != want || strings.Count(have, "=") < strings.Count(want, "=")-1 {
				t.Errorf("sum %v, page %d byte %d: %+v with %d of %d records", withSum, at/pageSize, at%pageSize, got, strings.Count(have, "="), strings.Count(want, "="))
			}
		}
		if t.Logf("sum %v: %d of %d exact", withSum, exact, flips); exact < flips*95/100 {
			t.Fail()
		}
	}
}

// TestSalvageRecord_NeverMovesTheEndOfTheKey overwrites every run of bytes in the two lengths.
func TestSalvageRecord_NeverMovesTheEndOfTheKey(t *testing.T) {
	for _, size := range []int{20, 300, 5000} {
		key := []byte("long")
		stored := withChecksum(key, bytes.Repeat([]byte("y"), size))
		record, le := slices.Concat(key, stored), binary.LittleEndian
		k, v := uint64(len(key)), uint64(len(stored))
		for _, lengths := range [][2]uint64{{k, v}, {k | 0xff<<16, v}, {k, v | 0xff<<16}} {
			if got := salvageRecord(record, lengths[0], lengths[1]); !bytes.Equal(got.key, key) || len(got.value) != size {
				t.Errorf("a value of %d bytes with the lengths %x is not salvaged", size, lengths)
			}
		}
		for _, junk := range []byte{0, 1, 3, 0x55, 0xff} {
			for from := range 8 {
				for to := from + 1; to <= 8; to++ {
					lengths := le.AppendUint32(le.AppendUint32(nil, uint32(len(key))), uint32(len(stored)))
					copy(lengths[from:to], bytes.Repeat([]byte{junk}, 8))
					got := salvageRecord(record, uint64(le.Uint32(lengths)), uint64(le.Uint32(lengths[4:])))
					if got.key != nil && !bytes.Equal(got.key, key) {
						t.Errorf("a value of %d bytes with the lengths %x has a key of %d bytes", size, lengths, len(got.key))
					}
				}
			}
		}
	}
}

func TestSalvage_CombinesTwoDamagedFiles(t *testing.T) {
	for _, withSum := range []bool{true, false} {
		file, want := sampleStateFile(t, withSum)
		a, b := bytes.ReplaceAll(file, []byte("key007"), []byte("######")), bytes.ReplaceAll(file, []byte("key100"), []byte("######"))
		if got, _ := salvageFiles(t, t.TempDir(), a, a); got.IsExact {
			t.Error("a record is missing, and nobody says so")
		}
		if got, have := salvageFiles(t, t.TempDir(), a, nil, b); !got.IsExact || have != want[4] {
			t.Errorf("sum %v: %+v", withSum, got)
		}
	}
}

func TestSalvage_WithoutMetaPages(t *testing.T) {
	file, want := sampleStateFile(t, true)
	clear(file[:2*pageSize])
	if got, have := salvageFiles(t, t.TempDir(), file); !got.IsExact || have != want[4] {
		t.Errorf("%+v", got)
	}
}

func FuzzSalvage(f *testing.F) {
	file, want := sampleStateFile(f, true)
	for page := range uint32(len(file) / pageSize) {
		f.Add(page*pageSize+8, []byte{1, 0, 255, 255, 3}, (page+3)*pageSize+99)
	}
	f.Fuzz(func(t *testing.T, at uint32, junk []byte, size uint32) {
		b := bytes.Clone(file)
		copy(b[at%uint32(len(b)):], junk)
		if got, have := salvageFiles(t, t.TempDir(), b[:min(size, uint32(len(b)))]); got.IsExact && have != want[got.Index] {
			t.Error("called exact, and is not")
		}
	})
}
