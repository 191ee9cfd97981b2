package lazystate

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// countingStore is a store in memory that counts how often each object is read.
type countingStore struct {
	format.Store
	mu      sync.Mutex
	objects map[format.Name][]byte
	reads   map[format.Name]int
}

func (s *countingStore) Names(context.Context) (*format.NameSet, error) {
	return &format.NameSet{}, nil
}

func (s *countingStore) Put(_ context.Context, name format.Name, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[name] = bytes.Clone(data)
	return nil
}

func (s *countingStore) Get(_ context.Context, name format.Name) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads[name]++
	if s.objects[name] == nil {
		return nil, fs.ErrNotExist
	}
	return bytes.Clone(s.objects[name]), nil
}

type fixture struct {
	t       *testing.T
	store   *countingStore
	keys    format.Keys
	records *kv.Layer
	cache   Cache
}

func keyOf(i int) []byte { return fmt.Appendf([]byte{byte(1 + i%3)}, "%06d", i) }

func newFixture(t *testing.T, records int) *fixture {
	f := &fixture{
		t:       t,
		store:   &countingStore{objects: map[format.Name][]byte{}, reads: map[format.Name]int{}},
		keys:    format.Keys{{Secret: bytes.Repeat([]byte{7}, 32)}},
		records: kv.NewLayer(kv.EmptyReader{}),
	}
	for i := range records {
		f.records.Put(keyOf(2*i), bytes.Repeat([]byte{byte(i)}, i%800))
	}
	return f
}

// save stores the records, and opens them with the fixture's cache.
func (f *fixture) save() *State {
	w := testkit.Value(format.NewWriter(f.t.Context(), f.store, f.keys))
	stream, _, err := w.PutState(f.records.Scan(nil, nil))
	testkit.Must(f.t, err)
	return testkit.Value(f.cache.Open(f.t.Context(), format.NewReader(f.store, f.keys), stream))
}

func (f *fixture) get(s *State, key []byte) (value []byte, err error) {
	err = s.View(f.t.Context(), func(r kv.Reader) error {
		value = r.Get(key)
		return nil
	})
	return value, err
}

func describe(records iter.Seq2[[]byte, []byte]) (lines []string) {
	for key, value := range records {
		lines = append(lines, fmt.Sprintf("%q %d", key, len(value)))
	}
	return lines
}

func TestState_ReadsLikeTheOriginal(t *testing.T) {
	f := newFixture(t, 3000)
	f.records.Put(keyOf(1001), bytes.Repeat([]byte{0xff}, chunk.MaxSize+5000))
	s := f.save()
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 60 {
		if round%10 == 0 {
			f.cache.Clear()
		}
		key := keyOf(random.IntN(6100))
		if round%25 == 0 {
			key = keyOf(1001)
		}
		prefix := key[:3+random.IntN(5)]
		testkit.Must(t, s.View(t.Context(), func(r kv.Reader) error {
			if got, want := r.Get(key), f.records.Get(key); !bytes.Equal(got, want) || (got == nil) != (want == nil) {
				t.Errorf("Get(%q) has %d bytes, want %d", key, len(got), len(want))
			}
			got := slices.Concat(describe(r.Scan(prefix, key)), describe(r.ScanReverse(prefix, key)))
			want := slices.Concat(describe(f.records.Scan(prefix, key)), describe(f.records.ScanReverse(prefix, key)))
			if !slices.Equal(got, want) {
				t.Errorf("scans of %q from %q:\n%s", prefix, key, cmp.Diff(want, got))
			}
			return nil
		}))
	}
}

func TestState_LookupInManyBackupsReadsFewPieces(t *testing.T) {
	f := newFixture(t, 11000)
	const backups = 8
	for i := range backups {
		f.records.Put(keyOf(9000), []byte{byte(i)})
		f.records.Put(keyOf(100+1000*i), []byte("another change"))
		s := f.save()
		if value := testkit.Value(f.get(s, keyOf(9000))); value[0] != byte(i) || s.PieceCount() < 100 {
			t.Fatalf("backup %d has %v in %d pieces", i, value, s.PieceCount())
		}
	}
	// Each backup costs its list and the changed piece, and the first also the binary search.
	if n := len(f.store.reads); n > 2*backups+14 {
		t.Errorf("read %d objects", n)
	}
}

func TestFilter_ReadsEachPieceOnce(t *testing.T) {
	f := newFixture(t, 6000)
	filter := Filter{Table: 2, Matches: func(key []byte) bool { return bytes.HasSuffix(key, []byte("777")) }}
	for i, key := range []string{"\x02000777", "\x02009777"} {
		f.records.Put([]byte(key), []byte("found"))
		s := f.save()
		found := 0
		testkit.Must(t, filter.Scan(t.Context(), s, nil, func(matches []format.Record, _ float64) bool {
			found += len(matches)
			return true
		}))
		if found != i+1 || len(f.store.reads) > s.PieceCount()/3+25 {
			t.Errorf("found %d records in %d reads of %d pieces", found, len(f.store.reads), s.PieceCount())
		}
	}
	for name, n := range f.store.reads {
		if n > 1 {
			t.Errorf("read %s %d times", name, n)
		}
	}
}

func TestFilter_BoundsItsMemoryAndSkipsEarlierPages(t *testing.T) {
	f := newFixture(t, 24000)
	s := f.save()
	filter := Filter{Table: 2, Matches: func([]byte) bool { return true }}
	count := func(from []byte) (found int) {
		testkit.Must(t, filter.Scan(t.Context(), s, from, func(matches []format.Record, _ float64) bool {
			found += len(matches)
			return true
		}))
		return found
	}
	if found := count([]byte("\x02047000")); found < 166 || found > 1000 || len(f.store.reads) > 50 {
		t.Errorf("the last page has %d records, and took %d reads", found, len(f.store.reads))
	}
	if first, second := count(nil), count(nil); first != 8000 || second != 8000 {
		t.Errorf("found %d and then %d records", first, second)
	}
	kept := 0
	for _, matches := range filter.found.Range {
		for _, r := range matches.([]format.Record) {
			kept += len(r.Key) + len(r.Value)
		}
	}
	if kept == 0 || kept > maxMatchBytes {
		t.Errorf("the filter keeps %d bytes", kept)
	}
}

func TestState_LostPieceCostsOnlyItsRecords(t *testing.T) {
	f := newFixture(t, 3000)
	s := f.save()
	middle := testkit.Value(s.piece(t.Context(), s.PieceCount()/2))
	clear(f.store.reads)
	_, _, err := s.reader.Inspect(t.Context(), middle.hash, true)
	testkit.Must(t, err)
	for name := range f.store.reads {
		delete(f.store.objects, name)
	}
	f.cache.Clear()
	for key := range f.records.Scan(nil, nil) {
		_, isInLostPiece := search(middle.records, key)
		if _, err := f.get(s, key); format.IsLost(err) != isInLostPiece {
			t.Fatalf("Get(%q): %v", key, err)
		}
	}
}
