package replicadir

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/raftlog"
)

// A replica's number stands for what it has promised in raft. So none is used twice, and one whose log is lost is noted as that.

// MarkIDUsed notes durably that the replica, and all before it, are never to begin
// here again as if they were new: they may have promised something.
func (f *Folder) MarkIDUsed(shard ident.ShardID, id ident.ReplicaID) error {
	if id <= f.HighestUsedID(shard) {
		return nil
	}
	return atomicfile.WriteWithBackup(f.ShardPath(shard, statedir.SuffixUsedReplicaID), binary.BigEndian.AppendUint64(nil, uint64(id)))
}

// HighestUsedID returns the highest number that was noted for a shard, zero when none was.
func (f *Folder) HighestUsedID(shard ident.ShardID) ident.ReplicaID {
	b, err := atomicfile.ReadWithBackup(f.ShardPath(shard, statedir.SuffixUsedReplicaID), 8)
	if err != nil || len(b) != 8 {
		return 0
	}
	return ident.ReplicaID(binary.BigEndian.Uint64(b))
}

// RepairUsedID makes the note of used numbers that of the replica which is here, unless it is known to be right.
// One that is too low would let a replica vote twice; one that is too high would let none begin.
func (f *Folder) RepairUsedID(r *Replica) {
	path := f.ShardPath(r.Shard, statedir.SuffixUsedReplicaID)
	if _, ok := atomicfile.ReadVerified(path, 8); ok && f.HighestUsedID(r.Shard) >= r.ID {
		return
	}
	if err := atomicfile.WriteWithBackup(path, binary.BigEndian.AppendUint64(nil, uint64(r.ID))); err != nil {
		f.Logger.Warn("note of used numbers", "shard", r.Shard, "err", err) // a full disk: the next start tries again
	}
}

// MarkLogLost notes durably that the votes of this replica are lost: after the next
// start its log may look like that of one that never had any.
func (r *Replica) MarkLogLost() error {
	if r.isMarkedLogLost() {
		return nil
	}
	return atomicfile.Replace(r.logLostMarkerPath(), []byte("the votes of this replica are lost\n"))
}

func (r *Replica) isMarkedLogLost() bool {
	_, err := os.Stat(r.logLostMarkerPath())
	return err == nil
}

func (r *Replica) logLostMarkerPath() string { return r.Path + statedir.SuffixLogLost }

// DiscardLog empties the log of a shard and waits for it: a Storage taken before is another one than the shard has afterwards.
func (f *Folder) DiscardLog(shard ident.ShardID) error { return f.discardLogAtTerm(shard, 0) }

// discardLogAtTerm is DiscardLog that leaves a term up to which the replica takes part in nothing; zero: none.
func (f *Folder) discardLogAtTerm(shard ident.ShardID, term uint64) error {
	done := make(chan error, 1)
	w := raftlog.Write{Shard: shard, DeleteShard: true, Done: func(err error) { done <- err }}
	if term > 0 {
		w.HardState = &pb.HardState{Term: &term, Vote: new(raft.None), Commit: new(uint64(0))}
	}
	f.Log.Submit(w)
	return <-done
}

// ChangeIDSteps returns the steps that close the state, move it to a number, and have its log begin anew
// behind it, in a term (zero: that of the state).
func (r *Replica) ChangeIDSteps(id ident.ReplicaID, term uint64) []func() error {
	f := r.folder
	return append([]func() error{
		r.State.Close,
		r.quarantineBackupIfEmpty,
		func() error { return f.MarkIDUsed(r.Shard, id) },
		func() error { return f.discardLogAtTerm(r.Shard, term) },
		func() error { return f.Replica(r.Shard, id).beginLogReset(r.AppliedIndex()) },
	}, r.RenameSteps(id)...)
}

// RenameSteps returns the last steps of Renumber, which give a closed state its name. Each is on the disk before the next, and before
// anything is answered: were an old name or note back after a power cut, the log that has the answers would be begun anew.
func (r *Replica) RenameSteps(id ident.ReplicaID) []func() error {
	to := r.folder.Replica(r.Shard, id).Path
	return []func() error{
		func() error { return atomicfile.Rename(r.Path, to) },
		func() error { return r.renameBackup(to) },
		func() error { return atomicfile.Remove(r.logLostMarkerPath()) }, // its votes were those of the log that is gone
	}
}

// quarantineBackupIfEmpty sets the second copy aside when an empty state gets another number. It restored nothing, and
// beside it the state would look emptied again under each new number.
func (r *Replica) quarantineBackupIfEmpty() error {
	if r.AppliedIndex() > 0 || !FileExists(r.backupPath()) {
		return nil
	}
	return atomicfile.Rename(r.backupPath(), statedir.QuarantinePath(r.Path, r.folder.Now()))
}

// renameBackup has the second copy follow its state to another name.
func (r *Replica) renameBackup(statePath string) error {
	if err := atomicfile.Rename(r.backupPath(), statePath+statedir.SuffixStateBackup); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (r *Replica) backupPath() string { return r.Path + statedir.SuffixStateBackup }
