package raftnode_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// checkFinalInvariants checks the guarantees of the package at the end of a run, after all faults
// have been healed.
func (te *testEnv) checkFinalInvariants() {
	te.allowLostContents()
	for _, what := range []struct {
		name string
		ok   func() (bool, error)
	}{
		{"every replica at level 2", te.upgradeAll},
		{"every write settled", func() (bool, error) { return te.c.AllWritesResolved(te.ctx, te.space) }},
		{"every replica complete", func() (bool, error) { return te.c.AllReplicasComplete(te.ctx, te.space) }},
		{"every space whole at a willing house", te.allSpacesHaveWillingHolder},
		{"every catalog the same", func() (bool, error) { return te.c.ReplicaStatesEqual(te.space) }},
		{"every directory the same", func() (bool, error) { return te.c.ReplicaStatesEqual(ident.CircleShard) }},
	} {
		if !te.eventually(what.name, what.ok) {
			return
		}
	}
	replicated := 0
	for _, k := range te.ackedWrites {
		if k.copies > 1 {
			replicated++
		}
	}
	te.Logf("%d boxes, %d calls, %d writes kept, %d of them in 2 houses or more, %d register calls, %d leaders, %d snapshots, %d times garbage, burnt: %v, risen in the story: %v",
		len(te.c.AllBoxes()), te.opCount, len(te.ackedWrites), replicated, len(te.registerOps.ops), len(te.c.Logs.Find("", "leader changed")),
		len(te.c.Logs.Find("", "sending snapshot")), len(te.c.Logs.Find("", "garbage removed")), te.destroyed, te.upgraded)
	te.registerOps.checkLinearizable(te.T)
	if !te.disksRollBack {
		checkOneLeaderPerTerm(te.T, te.c, te.sharing.albumsCreatedOnBranch()...)
	}
	if logLines := te.c.Logs.Find("", "replica states have diverged"); len(logLines) > 0 && !te.disksRollBack && !*lyingDisksFlag {
		te.Errorf("states have parted, and no disk forgot: %v", logLines)
	}
	te.checkSyncClientsRecover()
	te.checkRights()
	te.checkAckedWritesVisible()
	te.checkRecords()
	te.restoreTrash()
	if te.eventually("every catalog the same", func() (bool, error) { return te.c.ReplicaStatesEqual(te.space) }) {
		for _, b := range te.remainingBoxes() {
			te.checkAllWritesAt(b)
		}
	}
}

// checkInvariants checks the invariants that must hold at every moment of a run.
func (te *testEnv) checkInvariants() {
	for _, shard := range []ident.ShardID{ident.CircleShard, te.space} {
		if _, err := te.c.ReplicaStatesEqual(shard); err != nil {
			te.Error(err)
		}
		te.checkOneVotePerHouse(shard)
	}
	te.checkChunksInTwoHouses()
}

// checkOneVotePerHouse checks that no leader's membership gives a house two votes.
func (te *testEnv) checkOneVotePerHouse(shard ident.ShardID) {
	for _, b := range te.c.RunningBoxes() {
		st, err := b.Node.Status(te.ctx)
		if err != nil {
			continue // the box is shutting down
		}
		for _, sh := range st.Shards {
			if sh.Shard != shard || !sh.IsLeader {
				continue
			}
			votes := map[string]string{}
			for _, m := range sh.Members {
				name := te.c.BoxName(m.Box)
				if house := te.c.Box(name).HouseName; m.IsVoter {
					if other := votes[house]; other != "" {
						te.Errorf("shard %s: %s and %s both vote, and both stand in %s", shard, name, other, house)
					}
					votes[house] = name
				}
			}
		}
	}
}

// checkChunksInTwoHouses checks that the chunk of each write that was acknowledged as durable in
// two houses is on the disks of two houses, whether or not their boxes are running. Any one house
// could be destroyed at this moment.
func (te *testEnv) checkChunksInTwoHouses() {
	te.mu.Lock()
	acked := slices.Clone(te.ackedWrites)
	te.mu.Unlock()
	remaining := te.remainingBoxes()
	for _, k := range acked {
		if k.copies < 2 || len(k.content) <= manifest.MaxInlineSize {
			continue
		}
		houses := map[string]bool{}
		for _, b := range remaining {
			if hasChunkOnDisk(b, chunk.Sum([]byte(k.content))) {
				houses[b.HouseName] = true
			}
		}
		if len(houses) < 2 {
			te.Errorf("%s, accepted at %s, is kept in %d houses, and its bytes are in %d", k.id, k.box, k.copies, len(houses))
		}
	}
}

// eventually polls ok for up to ten minutes and reports whether it succeeded. On timeout it fails
// the run and logs the status of every shard.
func (te *testEnv) eventually(name string, ok func() (bool, error)) bool {
	var err error
	for range 600 {
		var good bool
		if good, err = ok(); good && err == nil {
			return true
		}
		time.Sleep(time.Second)
	}
	te.Errorf("not within ten minutes of peace: %s: %v", name, err)
	for _, b := range te.c.RunningBoxes() {
		st, err := b.Node.Status(te.ctx)
		if err != nil {
			continue
		}
		for _, sh := range st.Shards {
			te.Logf("%s: %s (leads %v, leader %s, term %d, applied %d, asleep %v)", b.Name, te.c.FormatShardStatus(sh), sh.IsLeader,
				te.c.BoxName(sh.LeaderBox), sh.Term, sh.AppliedIndex, sh.IsRaftGroupAsleep)
		}
	}
	return false
}

// checkOneLeaderPerTerm checks in the log output of all boxes that no term had two leaders. It
// skips the shards in exceptShards.
func checkOneLeaderPerTerm(t *testing.T, c *raftnodetest.Circle, exceptShards ...string) {
	t.Helper()
	leader := map[string]string{}
	for _, l := range c.Logs.Find("", "leader changed") {
		attrs := map[string]string{}
		for _, a := range strings.Fields(l.Attrs) {
			k, v, _ := strings.Cut(a, "=")
			attrs[k] = v
		}
		if attrs["replica"] == "0" || slices.Contains(exceptShards, attrs["shard"]) {
			continue
		}
		term := attrs["shard"] + " " + attrs["term"]
		if other, ok := leader[term]; ok && other != attrs["replica"] {
			t.Errorf("shard and term %s: replicas %s and %s led", term, other, attrs["replica"])
		}
		leader[term] = attrs["replica"]
	}
}

// restoreTrash restores every file from the trash.
func (te *testEnv) restoreTrash() {
	b := te.remainingBoxes()[0]
	s := b.Node.Space(te.space)
	for from := ""; ; {
		rows, err := s.ListTrash(te.ctx, from, 100)
		if err != nil {
			te.Errorf("removed files: %v", err)
			return
		}
		if len(rows) == 0 {
			return
		}
		for _, r := range rows {
			out, _, err := s.Write(te.ctx, b.KeeperAccountID, catalog.Op{
				Kind: catalog.Restore, Node: r.Entry.Node, ToName: fmt.Sprintf("restored-%s", r.Entry.Node),
			}, 0)
			if err != nil || out.Status != catalog.Done && out.Status != catalog.ConflictCopy {
				te.Errorf("restore %s: %v, %v", r.Path, out.Status, err)
			}
		}
		from = rows[len(rows)-1].Cursor
	}
}

// checkAllWritesAt checks that a box has every acknowledged write exactly once and with the right
// content.
func (te *testEnv) checkAllWritesAt(b *raftnodetest.Box) {
	s := b.Node.Space(te.space)
	found := map[catalog.WriteID]catalog.FileVersion{}
	at := map[catalog.WriteID]string{}
	for after := ""; ; {
		list, err := s.List(te.ctx, "", after, 1000)
		if err != nil {
			te.Errorf("list at %s: %v", b.Name, err)
			return
		}
		if len(list) == 0 {
			break
		}
		for _, e := range list {
			versions, err := s.Versions(te.ctx, e.Name)
			if err != nil {
				te.Errorf("versions of %s at %s: %v", e.Name, b.Name, err)
			}
			for _, v := range versions {
				if other, twice := at[v.ID]; twice {
					te.Errorf("at %s: %s is there twice, as %s and as %s", b.Name, v.ID, other, e.Name)
				}
				found[v.ID], at[v.ID] = v, e.Name
			}
		}
		after = list[len(list)-1].Name
	}
	lost := 0
	for _, k := range te.ackedWrites {
		v, ok := found[k.id]
		switch {
		case !ok && te.isLossExcused(k):
		case !ok:
			if lost++; lost < 5 {
				te.Errorf("at %s: %s, accepted at %s and kept in %d houses, is lost", b.Name, k.id, k.box, k.copies)
			}
		default:
			te.checkContent(b, v, k)
		}
	}
}

// isLossExcused reports whether a write may be lost. That is the case if it was durable in only one
// house, and that house was destroyed or its disk lost data.
func (te *testEnv) isLossExcused(k ackedWrite) bool {
	return k.copies < 2 && (te.destroyed[k.box] || k.runID <= te.lastLossyRun[k.box])
}

func (te *testEnv) checkContent(b *raftnodetest.Box, v catalog.FileVersion, k ackedWrite) {
	r := b.Node.Space(te.space).Open(te.ctx, v.Content)
	defer r.Close()
	got := make([]byte, len(k.content))
	_, err := r.ReadAt(got, 0)
	if *lyingDisksFlag && errors.Is(err, chunk.ErrNoOtherCopy) && te.isLossExcused(k) { // see allowLostContents
		return
	}
	if err != nil || string(got) != k.content || r.Size() != int64(len(k.content)) {
		te.Errorf("read %s at %s: %v, want %d bytes %.10q, got %.10q", k.id, b.Name, err, len(k.content), k.content, got)
	}
}
