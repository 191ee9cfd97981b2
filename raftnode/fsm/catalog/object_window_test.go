//go:build !race || long

package catalog

import "testing"

// run applies the writes of one run of a service, which keep no history.
func (b *testBucket) run(ops ...ObjectOp) {
	b.do(ObjectOp{PutName: LeaseName, ETag: "run"})
	for _, op := range append(ops, ObjectOp{Delete: []string{LeaseName}}) {
		b.do(op)
	}
}

func TestRestoreObjects_UndoesKeysAfterServiceHasRunAgain(t *testing.T) {
	b := newTestBucket(t, "a")
	b.run(ObjectOp{PutName: "odb", ETag: "0"}, ObjectOp{PutName: "odb", ETag: "1"}, ObjectOp{PutName: "olog", ETag: "1"})
	if got := b.Stats().RetainedBytes; got != 0 {
		t.Errorf("the program's own writes retain %d bytes", got)
	}
	b.do(ObjectOp{Delete: []string{"odb"}, KeepHistory: true})
	b.run(ObjectOp{Delete: []string{"olog"}}, ObjectOp{PutName: "odb", ETag: "2"}, ObjectOp{PutName: "odb", ETag: "3"})
	between := b.now - 2
	if got := b.Stats().RetainedBytes; got != 2 {
		t.Errorf("the history has %d bytes, want only the two objects from before the deletion", got)
	}
	if got := b.restore(between); got != NotFound {
		t.Errorf("a restore to a time during the latest run: %v", got)
	}
	b.put("odb", "junk")
	b.run(ObjectOp{PutName: "onew", ETag: "1"}, ObjectOp{Delete: []string{"onew"}})

	b.restore(between)
	b.expect(map[string]string{"odb": "3"})
	b.restore(testStartTime)
	b.expect(map[string]string{"odb": "1", "olog": "1"})

	b.do(ObjectOp{PurgeHistory: true})
	if got := b.restore(testStartTime); got != NotFound {
		t.Errorf("a restore without a history: %v", got)
	}
	b.run(ObjectOp{Delete: []string{"odb"}})
	if got := b.Stats().RetainedBytes; got != 0 {
		t.Errorf("after the purge, the program's own writes retain %d bytes", got)
	}
}

func TestObjects_StoresNothingOfLevel4Earlier(t *testing.T) {
	b := newTestBucket(t, "a")
	b.apply(b.newWrite(ObjectOp{PutName: "oa", ETag: "1", KeepHistory: true}).ForLevel(3))
	b.apply(b.newWrite(ObjectOp{PutName: RunKeyName, ETag: "1"}).ForLevel(3))
	if _, ok := b.Object(RunKeyName); ok || b.readMeta().RestoreWindows != nil {
		t.Errorf("run key: %v; restore windows: %v", ok, b.readMeta().RestoreWindows)
	}
}
