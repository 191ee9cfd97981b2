package outbox

import (
	"fmt"
	"slices"
	"testing"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

func acceptPhoto(t *testing.T, o *Outbox, in catalog.NodeID, name string) *PendingWrite {
	op := catalog.Op{Kind: catalog.Put, Dir: in, Name: name, Content: &manifest.Content{Size: 20_000, Chunks: []chunk.Hash{{1}}}}
	p, err := o.EnqueueNewWrite(catalog.Write{Op: op}, catalog.LatestFormatLevel, 0, false)
	must(t, err)
	return p
}

func TestJoinBacklog_JournalsEarlierWritesOnlyIfNeeded(t *testing.T) {
	o := openTestOutbox(t, t.TempDir())
	dir := acceptMkdir(t, o, catalog.RootNodeID, "camera")
	if !acceptPhoto(t, o, catalog.RootNodeID, "a.jpg").JoinBacklog() || dir.IsJournaled() {
		t.Error("an unrelated write became visible before its commit")
	}
	if !acceptPhoto(t, o, catalog.NodeIDFor(dir.ID), "b.jpg").JoinBacklog() || !dir.IsJournaled() {
		t.Error("the journal has a photo without its folder")
	}
}

func TestJoinBacklog_RefusesBeyondItsLimits(t *testing.T) {
	for name, exhaust := range map[string]func(*Outbox){
		"deferred writes": func(o *Outbox) { o.deferred.writeCount = maxDeferredWrites },
		"active writes":   func(o *Outbox) { o.writes = append(o.writes, slices.Repeat(o.writes, maxActiveWrites)...) },
		"journal":         func(o *Outbox) { o.closed = true },
	} {
		o := openTestOutbox(t, t.TempDir())
		p := acceptPhoto(t, o, catalog.RootNodeID, "a.jpg")
		if exhaust(o); p.JoinBacklog() || p.Backlogged().Err() != nil || p.IsJournaled() {
			t.Errorf("%s: the write is backlogged", name)
		}
		o.writes = nil
	}
}

func TestDeferred_FewAreSentAfterARestart(t *testing.T) {
	dir := t.TempDir()
	o := openTestOutbox(t, dir)
	for i := range 40 {
		acceptPhoto(t, o, catalog.RootNodeID, fmt.Sprint(i))
	}
	must(t, o.Close())
	o = openTestOutbox(t, dir)
	o.SendDeferred()
	active, _ := o.ActiveWrites()
	if len(active) != maxSendingFiles || o.Backlog().WriteCount != 40 {
		t.Fatalf("%d writes are active, and the backlog is %+v", len(active), o.Backlog())
	}
	active[0].MarkParked()
	if active, _ = o.ActiveWrites(); active[len(active)-1].Op.Name != fmt.Sprint(maxSendingFiles) {
		t.Error("a parked file holds up the queue")
	}
	if again := acceptPhoto(t, o, catalog.RootNodeID, "39"); len(again.DependsOn) != 1 {
		t.Errorf("a write to the name of a deferred file depends on %v", again.DependsOn)
	}
}

func TestDeferred_ParkedFilesDoNotHoldUpARemoval(t *testing.T) {
	dir := t.TempDir()
	o := openTestOutbox(t, dir)
	var last *PendingWrite
	for i := range 2 * maxParkedFiles {
		last = acceptPhoto(t, o, catalog.RootNodeID, fmt.Sprint(i))
	}
	must(t, o.Close())
	o = openTestOutbox(t, dir)
	o.SendDeferred()
	for i := 0; i < len(o.writes); i++ {
		o.writes[i].MarkParked()
	}
	if len(o.writes) > maxParkedFiles+maxSendingFiles {
		t.Fatalf("%d files are parked", len(o.writes))
	}
	acceptMkdir(t, o, catalog.RootNodeID, "stands for a removal").findDependencies(map[catalog.WriteID]bool{last.ID: true})
	if o.findActive(last.ID) == nil {
		t.Error("the file that the removal needs is not sent")
	}
}
