//go:build !race || long

package catalog

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// testBucket is a catalog whose objects have their ETag as their content.
type testBucket struct {
	View
	t      *testing.T
	state  *kv.Layer
	lastID WriteID
	now    int64
}

func newTestBucket(t *testing.T, box ident.BoxID) *testBucket {
	state := kv.NewLayer(kv.EmptyReader{})
	return &testBucket{View{state}, t, state, WriteID{Box: box, Incarnation: 1}, testStartTime}
}

func (b *testBucket) newWrite(op ObjectOp) Write {
	b.lastID.Seq++
	b.now++
	w := Write{ID: b.lastID, Time: b.now, LeaderTime: b.now, FormatLevel: LatestFormatLevel, Op: Op{Kind: Objects, Objects: &op, ModTime: b.now}}
	if op.PutName != "" {
		w.Op.Content = &manifest.Content{Size: int64(len(op.ETag)), Inline: []byte(op.ETag)}
	}
	return w
}

func (b *testBucket) apply(w Write) Outcome {
	b.t.Helper()
	encoded, encodeErr := EncodeWrite(w)
	w, decodeErr := DecodeWrite(encoded)
	out, err := Apply(b.state, 1, w, nil)
	if err := errors.Join(encodeErr, decodeErr, err); err != nil {
		b.t.Fatal(err)
	}
	return out
}

func (b *testBucket) do(op ObjectOp) Outcome { return b.apply(b.newWrite(op)) }

func (b *testBucket) put(name, value string) Outcome {
	return b.do(ObjectOp{PutName: name, ETag: value, KeepHistory: true})
}

func (b *testBucket) restore(at int64) Status {
	for cursor := ""; ; {
		out := b.do(ObjectOp{Restore: &ObjectRestore{at, cursor}})
		if cursor = out.Name; cursor == "" {
			return out.Status
		}
	}
}

// expect checks the current objects, and that the totals match the retained contents.
func (b *testBucket) expect(want map[string]string) {
	b.t.Helper()
	got, stats := map[string]string{}, Stats{}
	for page := (ObjectPage{Next: "a"}); page.Next != ""; {
		page = b.ListObjects(ObjectQuery{After: page.Next})
		for _, listed := range page.Objects {
			o, _ := b.Object(listed.Name)
			got[listed.Name], stats.TotalBytes = string(o.Content.Inline), stats.TotalBytes+listed.Size
			stats.FileCount += int64(strings.Count(listed.Name[:1], ObjectPrefix))
		}
	}
	stats.RetainedBytes = -stats.TotalBytes
	for c := range b.RetainedContents() {
		stats.RetainedBytes += c.Size
	}
	if !maps.Equal(want, got) || stats != b.Stats() {
		b.t.Fatalf("totals %+v, want %+v; objects (-want +got):\n%s", b.Stats(), stats, cmp.Diff(want, got))
	}
}

func TestObjects_FailedConditionChangesNothing(t *testing.T) {
	b := newTestBucket(t, "a")
	old, current := b.put("ok", "1").VersionID, b.put("ok", "1").VersionID
	holding := []ObjectCondition{{Name: "ok", Exists: true, ETag: "1", Version: current}, {Name: "oK", Absent: true}}
	for _, c := range []ObjectCondition{{Name: "ok", Absent: true}, {Name: "ok", ETag: "2"}, {Name: "ok", Version: old}, {Name: "oK", Exists: true}, {Name: "oK", ETag: "1"}} {
		out := b.do(ObjectOp{Conditions: append(holding, c), PutName: "onew", ETag: "x", Delete: []string{"ok"}})
		if out.Status != PreconditionFailed || out.FailedCondition != 2 || (out.VersionID == current) != (c.Name == "ok") {
			t.Errorf("%+v: %+v", c, out)
		}
		b.expect(map[string]string{"ok": "1"})
	}
	b.do(ObjectOp{Conditions: holding, PutName: "onew", ETag: "x", Delete: []string{"ok", "omissing"}})
	b.expect(map[string]string{"onew": "x"})
	if len(b.List(RootNodeID, "", 9))+len(b.ListTrash("", 9))+len(b.Search("new", 9)) > 0 {
		t.Error("objects are visible as files")
	}
}

func TestObjects_EnforcesLimits(t *testing.T) {
	b, longest := newTestBucket(t, "a"), ObjectPrefix+strings.Repeat("k", MaxObjectKeyLen)
	b.do(ObjectOp{Delete: slices.Repeat([]string{longest}, MaxObjectDeletes)})
	for i, op := range []ObjectOp{
		{PutName: longest + "k"}, {PutName: "x"}, {PutName: "o\xff"}, {PutName: PartName("id", MaxPartNumber+1)},
		{PutName: "ok", ETag: "\xff"}, {PutName: "ok", Metadata: map[string][]byte{"\xff": nil}},
		{Delete: []string{""}}, {Delete: slices.Repeat([]string{"ok"}, MaxObjectDeletes+1)},
		{Conditions: []ObjectCondition{{}}}, {Recovery: RecoverAside}, {Restore: &ObjectRestore{Time: -1}},
	} {
		if _, err := EncodeWrite(b.newWrite(op)); !errors.Is(err, ErrInvalidWrite) {
			t.Errorf("operation %d: %v", i, err)
		}
	}
}

// rowCountingReader counts the rows that its scans yield.
type rowCountingReader struct {
	kv.Reader
	rows int
}

func (r *rowCountingReader) Scan(prefix, from []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		r.Reader.Scan(prefix, from)(func(k, v []byte) bool { r.rows++; return yield(k, v) })
	}
}

func TestListObjects_MatchesModelAndReadsOnlyThePage(t *testing.T) {
	b, rng := newTestBucket(t, "a"), rand.New(rand.NewPCG(1, 2))
	text := func(maxLen int) (s string) {
		for range rng.IntN(maxLen + 1) {
			s += []string{"a", "A", "/", "\x00", "é"}[rng.IntN(5)]
		}
		return s
	}
	var names []string
	for i := range 400 {
		names = append(names, ObjectPrefix+text(6))
		b.put(names[i], "x")
	}
	for range 200 {
		q := ObjectQuery{Prefix: ObjectPrefix + text(2), Delimiter: text(2), After: ObjectPrefix + text(3), Limit: 1 + rng.IntN(9), Full: rng.IntN(2) == 0}
		want := map[string]bool{}
		for _, name := range names {
			rest, ok := strings.CutPrefix(name, q.Prefix)
			if before, _, found := strings.Cut(rest, q.Delimiter); found && q.Delimiter != "" {
				name = q.Prefix + before + q.Delimiter
			}
			if ok && name > q.After {
				want[name] = true
			}
		}
		var got []string
		for q.After != "" {
			r := &rowCountingReader{Reader: b.state}
			page := View{r}.ListObjects(q)
			listed := page.CommonPrefixes
			for _, o := range page.Objects {
				listed = append(listed, o.Name)
			}
			if r.rows > q.Limit+2 || len(listed) != min(q.Limit, len(want)-len(got)) {
				t.Fatalf("%+v read %d rows and listed %q", q, r.rows, listed)
			}
			got, q.After = append(got, slices.Sorted(slices.Values(listed))...), page.Next
		}
		if !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
			t.Fatalf("%+v listed %q, want %v", q, got, want)
		}
	}
}

func TestObjects_PartsEndWithTheirUpload(t *testing.T) {
	b := newTestBucket(t, "a")
	for _, id := range []string{"1", "12"} {
		b.put(UploadName("k", id), "u")
		b.now += millisPerDay
		b.put(PartName(id, 7), "p")
	}
	if page := b.ListObjects(ObjectQuery{Prefix: UploadPrefix, Delimiter: "1"}); len(page.Objects) != 2 {
		t.Errorf("the delimiter matched an upload ID: %+v", page)
	}
	b.now += 5 * millisPerDay
	b.do(ObjectOp{})
	b.expect(map[string]string{UploadName("k", "12"): "u", PartName("12", 7): "p"})
	b.do(ObjectOp{Delete: []string{UploadName("k", "12")}, KeepHistory: true})
	if b.expect(nil); b.Stats() != (Stats{}) {
		t.Errorf("left: %+v", b.Stats())
	}
}

func TestRestoreObjects_ReturnsToAnyEarlierState(t *testing.T) {
	b, rng := newTestBucket(t, "a"), rand.New(rand.NewPCG(3, 4))
	times, states := []int64{b.now}, []map[string]string{{}}
	for i := range 300 {
		state, name := maps.Clone(states[i]), ObjectPrefix+strings.Repeat("k", rng.IntN(6))
		switch earlier := rng.IntN(i + 1); rng.IntN(5) {
		case 0:
			b.restore(times[earlier])
			state = states[earlier]
		case 1:
			b.do(ObjectOp{Delete: []string{name}, KeepHistory: true})
			delete(state, name)
		default:
			state[name] = fmt.Sprint(i)
			b.put(name, state[name])
		}
		b.expect(state)
		times, states = append(times, b.now), append(states, state)
	}
	many := maps.Clone(states[300])
	for i := range objectHistoryBatchSize + 10 {
		many[fmt.Sprint("o", i)] = "x"
		b.put(fmt.Sprint("o", i), "x")
	}
	withMany := b.now
	b.restore(times[0])
	b.expect(nil)
	b.restore(withMany)
	b.expect(many)
}

func TestRestoreObjects_RefusesIncompleteHistory(t *testing.T) {
	for name, discard := range map[string]func(*testBucket){
		"expired":     func(b *testBucket) { b.now += 10; b.do(ObjectOp{}) },
		"purged":      func(b *testBucket) { b.do(ObjectOp{PurgeHistory: true}) },
		"unprotected": func(b *testBucket) { b.do(ObjectOp{PutName: "ok", ETag: "2"}) },
	} {
		b := newTestBucket(t, "a")
		b.put("ok", "1")
		at := b.now
		b.put("ok", "2")
		b.now += RetentionPeriod - 10
		if b.do(ObjectOp{}); b.Stats().RetainedBytes != 1 || b.ObjectHistoryStart() != 0 {
			t.Fatal("the history expired early")
		}
		if discard(b); b.restore(at) != NotFound {
			t.Errorf("%s: the restore was accepted", name)
		}
		b.expect(map[string]string{"ok": "2"})
	}
}

func TestBranchMerge_SetsAsideConflictsAndHistory(t *testing.T) {
	const aside = "sLake/2026-11-12/"
	branch, target := newTestBucket(t, "a"), newTestBucket(t, "b")
	common := branch.newWrite(ObjectOp{PutName: "odeleted", ETag: "0"})
	branch.apply(common)
	target.apply(common)
	target.do(ObjectOp{PutName: "oboth", ETag: "target", Delete: []string{"odeleted"}})
	older := branch.put("oboth", "older").VersionID
	for _, name := range []string{"oboth", "ofree", UploadName("k", "1")} {
		branch.put(name, "branch")
	}
	for _, count := range []int{3, 0} {
		writes := slices.Collect(func(yield func(Write) bool) {
			BranchMergeWrites(branch.View, target.View, BranchMergeConfig{HouseNameOf: func(ident.BoxID) string { return "Lake" }}, yield)
		})
		if len(writes) != count {
			t.Fatalf("%d writes, want %d", len(writes), count)
		}
		for _, w := range writes {
			target.apply(w)
		}
	}
	target.expect(map[string]string{"oboth": "target", "ofree": "branch", aside + "both": "branch", fmt.Sprintf("%sboth (%s)", aside, NodeIDFor(older)): "older"})
}

func TestForRecovery_SetsAsideOnlyUncommittedPuts(t *testing.T) {
	b := newTestBucket(t, "a")
	committed, dropped := b.newWrite(ObjectOp{PutName: "oa", ETag: "1"}), b.newWrite(ObjectOp{PutName: "ob", ETag: "2"})
	b.apply(committed)
	for _, w := range []Write{committed, dropped, b.newWrite(ObjectOp{Delete: []string{"oa"}}), b.newWrite(ObjectOp{PutName: LeaseName})} {
		if w, ok := w.ForRecovery(RecoverUncommitted); ok {
			b.apply(w)
		}
	}
	b.expect(map[string]string{"oa": "1", "sunknown/2026-11-12/b": "2"})
	b.now += RetentionPeriod
	b.do(ObjectOp{})
	b.expect(map[string]string{"oa": "1"})
}

func TestRepair_RebuildsObjectIndex(t *testing.T) {
	b := newTestBucket(t, "a")
	b.put("okept", "old")
	at := b.now
	b.put("okept", "new")
	b.put("olost", "x")
	for _, key := range [][]byte{metaKey(), objectIndexKey("okept"), objectKey("olost")} {
		b.state.Delete(key)
	}
	if lost := Repair(b.state, repairWriteID, b.now); !slices.Equal(lost, []string{"lost"}) {
		t.Errorf("lost: %q", lost)
	}
	b.expect(map[string]string{"okept": "new"})
	b.restore(at)
	b.expect(map[string]string{"okept": "old"})
}

func FuzzApplyObjects(f *testing.F) {
	for _, op := range []ObjectOp{
		{PutName: "ok", ETag: "1", Conditions: []ObjectCondition{{Name: LeaseName, Absent: true}}, KeepHistory: true},
		{Delete: []string{UploadName("k", "1")}}, {PutName: "ok", Recovery: RecoverIfFree},
		{Restore: &ObjectRestore{1, "22"}}, {PurgeHistory: true},
	} {
		f.Add(encode(newTestBucket(nil, "b").newWrite(op)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		w, err := DecodeWrite(data)
		if err != nil {
			return
		}
		b := newTestBucket(t, "a")
		for _, name := range []string{"ok", "ok", UploadName("k", "1"), PartName("1", 1)} {
			b.put(name, "x")
		}
		if _, err := Apply(b.state, 2, w, nil); err != nil {
			t.Fatal(err)
		}
	})
}

// BenchmarkListObjects lists 1,000 of a million keys from a state file.
func BenchmarkListObjects(b *testing.B) {
	store, err := kv.Open(filepath.Join(b.TempDir(), "state"))
	if err != nil {
		b.Fatal(err)
	}
	defer store.Close()
	row := encode(Object{Version: WriteID{ident.BoxID(strings.Repeat("b", 52)), 1 << 60, 1}, Size: 1000, ModTime: testStartTime, ETag: strings.Repeat("e", 32)})
	for batch := range 20 {
		err := store.Apply(uint64(batch+1), 1, func(tx kv.Writer) error {
			for i := batch * 50_000; i < (batch+1)*50_000; i++ {
				tx.Put(objectIndexKey(fmt.Sprintf("o%03d/%03d", i/1000, i%1000)), row)
			}
			return nil
		})
		if err := errors.Join(err, store.Flush()); err != nil {
			b.Fatal(err)
		}
	}
	for name, q := range map[string]ObjectQuery{"keys": {Prefix: "o", After: "o500"}, "prefixes": {Prefix: "o", Delimiter: "/"}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				var page ObjectPage
				err := store.View(func(r kv.Reader) error { page = View{r}.ListObjects(q); return nil })
				if n := len(page.Objects) + len(page.CommonPrefixes); err != nil || n != MaxObjectPage {
					b.Fatalf("listed %d, %v", n, err)
				}
			}
		})
	}
}
