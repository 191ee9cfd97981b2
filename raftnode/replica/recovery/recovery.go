// Package recovery is the steps on replicas that no raft group drives: at a start, and while one ends. They begin an era,
// give a replica another number, make a state a branch, and put what only that has into the outbox. Each can be done
// again after a power cut. When to take them, and whom to ask first, is for package raftnode to say.
// DESIGN.md has a table of what happened, and which steps follow.
package recovery

import (
	"errors"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// Recoverer is what the steps need of this box: its replicas, its outboxes, and its chunks.
type Recoverer struct {
	*replicadir.Folder
	Outbox     func(ident.ShardID) *outbox.Outbox
	HasContent func(*manifest.Content) bool
	// SendWrites gets the writes that were put into an outbox, except during Start.
	SendWrites func(ident.ShardID, []*outbox.PendingWrite)
	// OnBranchCreated is told of the file of a branch that DivergedSteps has made.
	OnBranchCreated func(path string) error
}

// JournalOwnWrites puts into the journal what this box wrote and is not settled: the log is about to go.
func (b Recoverer) JournalOwnWrites(shard ident.ShardID) error {
	if shard == ident.CircleShard {
		return nil
	}
	return b.Outbox(shard).PersistAll()
}

// JournalWrites puts writes into the journal, but for those that wait already, and has them sent.
func (b Recoverer) JournalWrites(shard ident.ShardID, ws []catalog.Write) error {
	if shard == ident.CircleShard {
		return nil
	}
	out := b.Outbox(shard)
	known := out.PendingIDs()
	ws = slices.DeleteFunc(slices.Clone(ws), func(w catalog.Write) bool { return known[w.ID] })
	for batch := range slices.Chunk(ws, maxBranchBatchWrites) {
		added, err := out.ImportWrites(batch)
		if err != nil {
			return err
		}
		b.SendWrites(shard, added)
	}
	return nil
}

// JournalLoggedWrites puts into the journal what the log here has and the state that was fetched has not decided: it is of
// another era, perhaps, and the log is about to begin anew.
func (b Recoverer) JournalLoggedWrites(rep *replicadir.Replica, path string) error {
	if rep.Shard == ident.CircleShard {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	if o, err := rep.WithState(theirs); err != nil || o.LogContinuesState() {
		return err
	}
	ws, err := b.writesInLog(rep)
	if err != nil {
		return err
	}
	err = theirs.View(func(r kv.Reader) error {
		ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return catalog.View{Reader: r}.IsCommitted(w.ID) })
		return nil
	})
	return errors.Join(err, b.JournalWrites(rep.Shard, ws))
}

// writesInLog returns the writes that the log has, each behind the one before it. What has no bytes here any more was removed since.
func (b Recoverer) writesInLog(r *replicadir.Replica) (ws []catalog.Write, err error) {
	first, err := r.Log.FirstIndex()
	if err != nil {
		return nil, err
	}
	known := map[catalog.WriteID]bool{}
	err = r.ForEachEntry(first, func(e *pb.Entry) error {
		for _, w := range entry.ExtractStandaloneWrites(e) {
			if known[w.ID] || !b.HasContent(w.Op.Content) {
				continue
			}
			if known[w.ID] = true; len(ws) > 0 {
				w.DependsOn = []catalog.WriteID{ws[len(ws)-1].ID}
			}
			ws = append(ws, w)
		}
		return nil
	})
	return ws, err
}

// WithPeerState opens the state that was fetched from another box.
func (b Recoverer) WithPeerState(shard ident.ShardID, fn func(*kv.Store) error) error {
	theirs, err := kv.Open(b.ShardPath(shard, statedir.SuffixPeerState))
	if err != nil {
		return err
	}
	return errors.Join(fn(theirs), theirs.Close())
}
