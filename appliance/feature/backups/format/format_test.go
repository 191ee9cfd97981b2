package format

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// memoryStore has no checksums of its own, like a partner that returns whatever it likes.
type memoryStore struct {
	mu      sync.Mutex
	objects map[Name][]byte
	headers [][]byte
	live    []Name
	putErr  error
}

func newMemoryStore() *memoryStore { return &memoryStore{objects: map[Name][]byte{}} }

func (m *memoryStore) Get(_ context.Context, name Name) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if data, ok := m.objects[name]; ok {
		return slices.Clone(data), nil
	}
	return nil, fs.ErrNotExist
}

func (m *memoryStore) Headers(context.Context) ([][]byte, error) { return m.headers, nil }

func (m *memoryStore) Names(context.Context) (*NameSet, error) {
	names := &NameSet{}
	for name := range m.objects {
		names.Add(name)
	}
	return names, nil
}

func (m *memoryStore) Put(_ context.Context, name Name, data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(data) > MaxObjectSize {
		return errors.New("too large")
	}
	if m.objects[name] == nil && m.putErr == nil {
		m.objects[name] = slices.Clone(data)
	}
	return m.putErr
}

func (m *memoryStore) Commit(_ context.Context, header []byte, live *NameSet) error {
	m.headers, m.live = append(m.headers, header), slices.Collect(live.All())
	return nil
}

// prune removes everything that the newest snapshot has not declared.
func (m *memoryStore) prune() {
	maps.DeleteFunc(m.objects, func(name Name, _ []byte) bool { return !slices.Contains(m.live, name) })
}

func testRecords(n int) map[string]string {
	records := map[string]string{}
	for i := range n {
		records[fmt.Sprintf("planted key %06d", 2*i)] = strings.Repeat("planted value", i%70)
	}
	return records
}

// backUp writes a snapshot whose circle state has the records.
func backUp(t testing.TB, store *memoryStore, keys Keys, records map[string]string, chunks ...[]byte) *Writer {
	t.Helper()
	w := must(NewWriter(t.Context(), store, keys))
	for _, data := range chunks {
		if w.Reuse(chunk.Sum(data)) {
			continue
		} else if err := w.PutChunk(chunk.Sum(data), data); err != nil {
			t.Fatal(err)
		}
	}
	state, _, err := w.PutState(func(yield func(k, v []byte) bool) {
		for _, key := range slices.Sorted(maps.Keys(records)) {
			if !yield([]byte(key), []byte(records[key])) {
				return
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	must(w.Commit(Snapshot{Sequence: uint64(len(store.headers)), CircleName: "planted name"}, Index{Circle: state, Spaces: map[ident.ShardID]Stream{1<<64 - 1: state}}))
	return w
}

func readNewest(ctx context.Context, store *memoryStore, code Code) (map[string]string, error) {
	list, err := List(ctx, store, code)
	if err != nil {
		return nil, err
	}
	s, records := list[len(list)-1], map[string]string{}
	r := NewReader(store, s.Keys)
	index, err := r.Index(ctx, s)
	if err != nil {
		return nil, err
	}
	return records, r.Records(ctx, index.Spaces[1<<64-1], func(k, v []byte) error { records[string(k)] = string(v); return nil })
}

func TestBackup_ComesBackWholeAndHidesEverything(t *testing.T) {
	store, keys, records := newMemoryStore(), NewKeys(), testRecords(2000)
	records["planted key 001001"] = strings.Repeat("a record larger than an object", 70_000)
	full := bytes.Repeat([]byte("planted!"), chunk.MaxSize/8)
	backUp(t, store, keys, records, full, []byte("planted"))
	store.prune()
	if got, err := readNewest(t.Context(), store, keys.Code()); err != nil || !maps.Equal(got, records) {
		t.Fatalf("read %d of %d records: %v", len(got), len(records), err)
	}
	if got, err := NewReader(store, keys).Chunk(t.Context(), chunk.Sum(full)); err != nil || !bytes.Equal(got, full) {
		t.Fatalf("the chunk differs: %v", err)
	}
	hash := chunk.Sum(full)
	for _, stored := range append(slices.Collect(maps.Values(store.objects)), store.headers...) {
		if bytes.Contains(stored, []byte("planted")) || bytes.Contains(stored, hash[:8]) || len(stored) < 1024 {
			t.Fatalf("an object of %d bytes reveals its content or size", len(stored))
		}
	}
	if got, err := readNewest(t.Context(), func() *memoryStore { s := newMemoryStore(); backUp(t, s, keys, nil); return s }(), keys.Code()); err != nil || len(got) != 0 {
		t.Fatalf("an empty state has %d records: %v", len(got), err)
	}
}

func TestWriter_UploadsOnlyWhatChanged(t *testing.T) {
	// The cuts depend on the key, so a fixed one keeps the sizes the same in every run.
	store, keys, records := newMemoryStore(), Keys{{NewKeys().Code(), []byte("fixed")}}, testRecords(4000)
	first := backUp(t, store, keys, records, []byte("photo")).Uploaded()
	before := len(store.objects)
	again := backUp(t, store, keys.Rotated(), records, []byte("photo")).Uploaded()
	if again > 2*1200 || len(store.objects) != before+1 { // the header and its copy
		t.Errorf("a run without changes uploaded %d bytes in %d objects", again, len(store.objects)-before)
	}
	records["planted key 000101"] = "new"
	if changed := backUp(t, store, keys, records).Uploaded(); changed > first/10 {
		t.Errorf("one new record uploaded %d of %d bytes", changed, first)
	}
	store.prune()
	if _, err := NewReader(store, keys).Chunk(t.Context(), chunk.Sum([]byte("photo"))); err != ErrIncomplete {
		t.Errorf("a chunk that the snapshot does not need is live: %v", err)
	}
	if got, err := readNewest(t.Context(), store, keys.Code()); err != nil || !maps.Equal(got, records) {
		t.Errorf("read %d records after pruning: %v", len(got), err)
	}
}

func TestWriter_ReturnsTheStoresError(t *testing.T) {
	store := newMemoryStore()
	store.putErr = ErrFull
	w := must(NewWriter(t.Context(), store, NewKeys()))
	if _, err := w.Commit(Snapshot{}, Index{}); !errors.Is(err, ErrFull) || len(store.headers) > 0 {
		t.Fatalf("Commit = %v, with %d headers", err, len(store.headers))
	}
}

func TestList_NewCodeOpensOlderSnapshotsButNotTheReverse(t *testing.T) {
	store, old := newMemoryStore(), NewKeys()
	if _, err := List(t.Context(), store, old.Code()); err != ErrNoBackup {
		t.Errorf("an empty store: %v", err)
	}
	current := old.Rotated()
	backUp(t, store, old, nil, []byte("before"))
	backUp(t, store, current, nil, []byte("before"), []byte("after"))
	if list := must(List(t.Context(), store, current.Code())); len(list) != 2 || list[1].Sequence != 1 || list[1].NewerUnreadable != 0 {
		t.Errorf("the new code lists %+v", list)
	}
	if list := must(List(t.Context(), store, old.Code())); len(list) != 1 || list[0].NewerUnreadable != 1 {
		t.Errorf("the old code lists %+v", list)
	}
	for _, data := range []string{"before", "after", "before"} {
		if _, err := NewReader(store, current).Chunk(t.Context(), chunk.Sum([]byte(data))); err != nil {
			t.Errorf("%s: %v", data, err)
		}
	}
	if _, err := NewReader(store, old).Chunk(t.Context(), chunk.Sum([]byte("after"))); err != ErrIncomplete {
		t.Errorf("the old keys find a new chunk: %v", err)
	}
	if _, err := NewReader(store, nil).Chunk(t.Context(), chunk.Sum([]byte("before"))); !errors.Is(err, ErrIncomplete) {
		t.Errorf("a reader without keys finds a chunk: %v", err)
	}
	for want, headers := range map[error][][]byte{ErrWrongCode: {store.headers[0], nil}, ErrDamaged: {nil}, ErrTooNew: {[]byte("redhen backup 2\n")}} {
		if _, err := List(t.Context(), &memoryStore{headers: headers}, NewKeys().Code()); err != want {
			t.Errorf("List = %v, want %v", err, want)
		}
	}
}

func TestReader_NoticesFlippedSwappedAndMissingObjects(t *testing.T) {
	store, keys := newMemoryStore(), NewKeys()
	records := testRecords(300)
	w := backUp(t, store, keys, records)
	twins := twinsOf(t, store, keys)
	for i, name := range store.live {
		intact := store.objects[name]
		flipped := slices.Clone(intact)
		flipped[i*131%len(flipped)] ^= 1
		for _, harm := range []struct {
			data []byte
			want error
		}{{flipped, ErrDamaged}, {store.objects[store.live[(i+1)%len(store.live)]], ErrDamaged}, {intact[:30], ErrDamaged}, {nil, ErrIncomplete}} {
			if store.objects[name] = harm.data; harm.data == nil {
				delete(store.objects, name)
			}
			if got, err := readNewest(t.Context(), store, keys.Code()); err != nil || !maps.Equal(got, records) {
				t.Errorf("object %d: read %d of %d records: %v", i, len(got), len(records), err)
			}
			if twin, isList := twins[name]; isList {
				second := store.objects[twin]
				delete(store.objects, twin)
				if _, err := readNewest(t.Context(), store, keys.Code()); !errors.Is(err, harm.want) {
					t.Errorf("object %d and its twin: reading gives %v, want %v", i, err, harm.want)
				}
				store.objects[twin] = second
			}
			if bad, err := w.Verify(100); bad != 1 || err != nil {
				t.Errorf("object %d: Verify = %d, %v", i, bad, err)
			}
		}
		store.objects[name] = intact
	}
	clear(store.objects)
	if bad, err := w.Verify(3); bad != 3 || err != nil {
		t.Errorf("Verify(3) of an emptied store = %d, %v", bad, err)
	}
}

func TestParseCode_AcceptsWhatPeopleType(t *testing.T) {
	code := NewKeys().Code()
	printed := code.String()
	for _, typed := range []string{
		printed, strings.ToUpper(printed) + "\r\n", "\ufeff " + strings.ReplaceAll(printed, "-", "\u00a0"), "“" + printed + "”",
		strings.NewReplacer("-", " – ", "0", "O", "1", "l").Replace(printed),
	} {
		if got, err := ParseCode(typed); got != code || err != nil {
			t.Errorf("ParseCode(%q) = %v", typed, err)
		}
	}
	for typed, want := range map[string]error{"": ErrMistypedCode, printed[1:]: ErrMistypedCode, printed + "x": ErrMistypedCode} {
		if _, err := ParseCode(typed); err != want {
			t.Errorf("ParseCode(%q) = %v, want %v", typed, err, want)
		}
	}
	if _, err := ParseCode("0123456789abcdefghjkmnpqrsab9w"); err != ErrRecoveryCode {
		t.Errorf("a recovery code gives %v", err)
	}
}

func TestPaddedSize_AddsLittle(t *testing.T) {
	for n := 1024; n <= chunk.MaxSize; n += 1 + n/997 {
		if p := paddedSize(n); p < n || p > n+n*12/100 || p > chunk.MaxSize {
			t.Fatalf("paddedSize(%d) = %d", n, p)
		}
	}
}

func TestNameSet_DigestIgnoresOrder(t *testing.T) {
	var a, b NameSet
	names := []Name{{0, 1, 9}, {0, 15}, {0, 1, 2}, {0, 16}, {0, 15}}
	for _, n := range names {
		a.Add(n)
	}
	b.SetBucket(0, names)
	if a.Len() != 4 || b.Len() != 3 || a.Digest(0) != b.Digest(0) || a.Digest(1) == b.Digest(1) || !b.Has(Name{0, 1, 2}) || b.Has(Name{0, 16}) {
		t.Fatalf("the sets are %v and %v", slices.Collect(a.All()), slices.Collect(b.All()))
	}
}

// Whoever has the keys can write any bytes, which must not crash a reader.
func FuzzReader(f *testing.F) {
	f.Add([]byte("\x01k\x02vv"))
	f.Add([]byte("\x01k\xff\xff\xff\xff\x0f"))
	f.Add([]byte(`{"keys":[{}],"index":["00"],"spaces":{"-1":null}}`))
	keys := NewKeys()
	f.Fuzz(func(t *testing.T, data []byte) {
		store := newMemoryStore()
		w, r := must(NewWriter(t.Context(), store, keys)), NewReader(store, keys)
		stream, _, putErr := w.putStream(slices.Values([][]byte{data}))
		for _, s := range []Stream{must(stream, putErr), {chunk.Sum(data)}} {
			size := 0
			r.Records(t.Context(), s, func(k, v []byte) error { size += len(k) + len(v); return nil })
			salvaged := 0
			r.Salvage(t.Context(), s, []DatedState{{Stream: s}}, func(k, v []byte, _ time.Time) error { salvaged += len(k) + len(v); return nil })
			size = max(size, salvaged)
			if r.Index(t.Context(), Snapshot{Index: s}); size > len(data) {
				t.Fatalf("%d bytes gave records of %d bytes", len(data), size)
			}
		}
		store.headers = [][]byte{data, append([]byte(headerMagic), newSealer([]byte(keys.Code()), "header").seal(nil, data, []byte(headerMagic))...)}
		List(t.Context(), store, keys.Code())
	})
}

func BenchmarkSeal(b *testing.B) {
	data, key := make([]byte, chunk.MaxSize), NewKeys().objectKeys()[0]
	rand.NewChaCha8([32]byte{}).Read(data)
	b.SetBytes(chunk.MaxSize)
	var buf []byte
	for b.Loop() {
		buf = key.seal(buf, data, nil)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
