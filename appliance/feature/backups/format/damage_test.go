package format

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/raftnode/storage/chunk"
)

// twinsOf maps each of the two objects of a list's chunk to the other one.
func twinsOf(t *testing.T, store *memoryStore, keys Keys) map[Name]Name {
	t.Helper()
	key := keys.objectKeys()[0]
	twins := map[Name]Name{}
	for name, sealed := range store.objects {
		if data, ok := key.open(slices.Clone(sealed), name[:]); ok {
			h := chunk.Sum(data)
			twins[name] = key.nameOf(h, name == key.nameOf(h, false))
		}
	}
	return twins
}

// removeCopies leaves a store as a release without second copies has written it.
func removeCopies(store *memoryStore, keys Keys) {
	key := keys.objectKeys()[0]
	maps.DeleteFunc(store.objects, func(name Name, sealed []byte) bool {
		data, ok := key.open(slices.Clone(sealed), name[:])
		return !ok || name != key.nameOf(chunk.Sum(data), false)
	})
}

// circleStates returns the circle state of each snapshot, the oldest first.
func circleStates(t *testing.T, store *memoryStore, keys Keys) (states []Stream) {
	t.Helper()
	for _, s := range must(List(t.Context(), store, keys.Code())) {
		states = append(states, must(NewReader(store, keys).Index(t.Context(), s)).Circle)
	}
	return states
}

// failingSource fails as long as fail returns an error.
type failingSource struct {
	Source
	fail func() error
}

func (s failingSource) Get(ctx context.Context, name Name) ([]byte, error) {
	if err := s.fail(); err != nil {
		return nil, &fs.PathError{Op: "read", Path: name.String(), Err: err}
	}
	return s.Source.Get(ctx, name)
}

func TestWriter_AddsCopiesToAnOlderBackup(t *testing.T) {
	store, keys := newMemoryStore(), NewKeys()
	backUp(t, store, keys, testRecords(300))
	removeCopies(store, keys)
	originals := slices.Collect(maps.Keys(store.objects))
	backUp(t, store, keys, testRecords(300))
	store.prune()
	for _, name := range originals {
		delete(store.objects, name)
	}
	store.headers = store.headers[:1]
	if got, err := readNewest(t.Context(), store, keys.Code()); err != nil || !maps.Equal(got, testRecords(300)) {
		t.Errorf("the copies give %d records: %v", len(got), err)
	}
}

func TestRestoreReader_TellsLostChunksFromALostSource(t *testing.T) {
	store, mirror, keys := newMemoryStore(), newMemoryStore(), NewKeys()
	backUp(t, store, keys, nil, []byte("photo"))
	backUp(t, mirror, keys, nil, []byte("photo"))
	unplugged := &memoryStore{}
	always := func(s Source, err error) Source { return failingSource{s, func() error { return err }} }
	passing := []error{syscall.EIO, nil}
	next := func() error {
		err := passing[0]
		passing = passing[1:]
		return err
	}
	for name, c := range map[string]struct {
		source Source
		want   error
	}{
		"bad sector":           {always(store, syscall.EIO), ErrDamaged},
		"unreadable directory": {always(store, syscall.EACCES), ErrDamaged},
		"missing file":         {always(store, syscall.ENOENT), ErrIncomplete},
		"passing error":        {failingSource{store, next}, nil},
		"mirror":               {Mirrors{always(store, syscall.EIO), mirror}, nil},
		"unplugged":            {always(unplugged, syscall.EIO), ErrSourceGone},
		"unmounted":            {unplugged, ErrSourceGone},
		"unplugged mirror":     {Mirrors{always(store, syscall.EIO), unplugged}, ErrSourceGone},
		"offline":              {always(store, syscall.ETIMEDOUT), ErrSourceGone},
	} {
		_, err := NewRestoreReader(c.source, keys).Chunk(t.Context(), chunk.Sum([]byte("photo")))
		if !errors.Is(err, c.want) || IsLost(err) != IsLost(c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestInspect_NamesADamagedCopy(t *testing.T) {
	store, keys := newMemoryStore(), NewKeys()
	backUp(t, store, keys, testRecords(10))
	h := circleStates(t, store, keys)[0][0]
	name := keys.objectKeys()[0].nameOf(h, true)
	store.objects[name][50] ^= 1
	data, bad, err := NewReader(store, keys).Inspect(t.Context(), h, true)
	if err != nil || chunk.Sum(data) != h || !slices.Equal(bad, []Name{name}) {
		t.Errorf("Inspect names %v: %v", bad, err)
	}
}

func TestSalvage_LosesOnlyTheRecordsOfTheLostPiece(t *testing.T) {
	store, keys := newMemoryStore(), Keys{{NewKeys().Code(), []byte("fixed")}}
	older := testRecords(1000)
	older["planted key 001001"] = strings.Repeat("a record larger than an object", 70_000)
	newer := maps.Clone(older)
	newer["planted key 000100"] = "changed"
	backUp(t, store, keys, older)
	backUp(t, store, keys, newer)
	removeCopies(store, keys)
	states := circleStates(t, store, keys)
	olderPieces := must(NewReader(store, keys).Pieces(t.Context(), states[0]))
	pieces := must(NewReader(store, keys).Pieces(t.Context(), states[1]))
	for i, h := range append(pieces, states[1]...) {
		name := keys.objectKeys()[0].nameOf(h, false)
		intact := store.objects[name]
		delete(store.objects, name)
		got := map[string]string{}
		others := []DatedState{{time.Unix(1, 0), states[0]}}
		err := NewRestoreReader(store, keys).Salvage(t.Context(), states[1], others, func(k, v []byte, from time.Time) error {
			want := newer
			if !from.IsZero() {
				want = older
			}
			if _, isRepeated := got[string(k)]; isRepeated || want[string(k)] != string(v) {
				t.Errorf("piece %d: the record %.30q is repeated or wrong", i, k)
			}
			got[string(k)] = string(v)
			return nil
		})
		store.objects[name] = intact
		isShared := slices.Contains(olderPieces, h)
		if err != nil || !isShared && !maps.Equal(got, older) || isShared && (len(got) == len(newer) || len(got) < len(newer)*2/3) {
			t.Errorf("piece %d, shared: %t: got %d of %d records: %v", i, isShared, len(got), len(newer), err)
		}
	}
}

func TestListForRestore_ReadsTheCopyOfADamagedHeader(t *testing.T) {
	store, keys := newMemoryStore(), NewKeys()
	for _, name := range []string{"failed attempt", "committed"} {
		store.headers = nil
		w := must(NewWriter(t.Context(), store, keys))
		must(w.Commit(Snapshot{Sequence: 700, CircleName: name}, Index{}))
	}
	store.prune()
	store.headers[0] = nil
	list, err := ListForRestore(t.Context(), store, keys.Code())
	if err != nil || len(list) != 1 || list[0].CircleName != "committed" || list[0].NewerUnreadable != 0 {
		t.Errorf("got %+v, %v", list, err)
	}
	if _, err := ListForRestore(t.Context(), store, NewKeys().Code()); err != ErrDamaged {
		t.Errorf("another code gives %v", err)
	}
}
