// Package recovery implements the on-disk operations on replicas that no raft group is running, at
// startup or while a replica shuts down. The operations begin a new era, assign a new replica ID,
// turn a state into a branch, and put the changes that only a branch has into the outbox. Every
// step can be repeated after a power cut. Package raftnode decides when to run the steps and which
// peers to consult first. DESIGN.md has a table of failures and the steps that handle them.
//
// A shard is one raft group with its data, and a replica is one box's copy of a shard. An era is a
// period of a shard's history. A new era begins when a majority of the voters is lost permanently.
// A branch is a replica's state whose history has been abandoned. It is kept until its changes are
// merged back. The outbox queues the box's uncommitted writes, and the journal stores them on disk.
// A peer state is another box's state file that was fetched for comparison or as a replacement.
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

// Recoverer builds and runs the on-disk operations that recover replicas after a failure or after
// their state has diverged. It holds what they need from this box: its replicas, its queues of
// uncommitted writes and its chunks.
type Recoverer struct {
	*replicadir.Folder
	// OutboxForSpace returns the queue of this box's uncommitted writes for a space.
	OutboxForSpace func(ident.ShardID) *outbox.Outbox
	// HasFileContent reports whether this box has the data of a file.
	HasFileContent func(*manifest.Content) bool
	// SendWrites is called with the writes that recovery has queued, so that they are proposed to
	// raft. It is not called during [Recoverer.Start].
	SendWrites func(ident.ShardID, []*outbox.PendingWrite)
	// OnBranchCreated is called with the path of the branch file each time
	// [Recoverer.DivergenceRecoverySteps] saves a copy of a diverged state.
	OnBranchCreated func(path string) error
}

// JournalOwnWrites saves the uncommitted writes that this box accepted for a shard to the on-disk
// journal. It is called before the raft log is discarded, because that log may be their only
// durable record.
func (b Recoverer) JournalOwnWrites(shard ident.ShardID) error {
	if shard == ident.CircleShard {
		return nil
	}
	return b.OutboxForSpace(shard).PersistAll()
}

// JournalWrites saves writes to the shard's on-disk journal of pending writes, and passes them to
// SendWrites so that they are proposed to raft. It skips writes that are already queued.
func (b Recoverer) JournalWrites(shard ident.ShardID, ws []catalog.Write) error {
	if shard == ident.CircleShard {
		return nil
	}
	out := b.OutboxForSpace(shard)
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

// JournalLoggedWrites saves to the journal the writes that are in the local raft log but not
// committed in the state file at path, which was fetched from a peer. That state may come from
// boxes that continued without this one, and installing it resets the local log, so those writes
// would otherwise be lost.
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

// writesInLog returns the writes in the replica's raft log, each made to depend on the previous one
// so that they keep their order when they are proposed again. It skips writes whose file data is
// missing from this box, because those files have since been removed.
func (b Recoverer) writesInLog(r *replicadir.Replica) (ws []catalog.Write, err error) {
	first, err := r.RaftLog.FirstIndex()
	if err != nil {
		return nil, err
	}
	known := map[catalog.WriteID]bool{}
	err = r.ForEachEntry(first, func(e *pb.Entry) error {
		for _, w := range entry.ExtractStandaloneWrites(e) {
			w, ok := w.ForRecovery(catalog.RecoverIfFree)
			if !ok || known[w.ID] || !b.HasFileContent(w.Op.Content) {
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

// WithPeerState opens the state of a shard that was fetched from another box, calls fn with it, and
// closes it.
func (b Recoverer) WithPeerState(shard ident.ShardID, fn func(*kv.Store) error) error {
	theirs, err := kv.Open(b.ShardPath(shard, statedir.SuffixPeerState))
	if err != nil {
		return err
	}
	return errors.Join(fn(theirs), theirs.Close())
}
