package replicadir

import (
	"encoding/binary"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

// A state may come from elsewhere than its log: the first one, or a snapshot. Then the log has to begin anew behind it. The
// order is: a note, the state, the log, and the note goes. Without the note, a log that ends before its state is a lost one.

// Bootstrap gives a fresh replica its first membership, the same at every
// replica that begins with it: state and log begin after index 1 of term 1.
func (r *Replica) Bootstrap(m confstate.Membership) error {
	if index, _ := r.State.Applied(); index > 0 {
		return nil
	}
	if err := r.beginLogReset(1); err != nil {
		return err
	}
	if err := r.State.Apply(1, 1, m.Write); err != nil {
		return err
	}
	if err := r.State.Flush(); err != nil {
		return err
	}
	r.members.Store(&m)
	if err := r.resetLog(1, 1, m.RaftConf); err != nil {
		return err
	}
	return r.FinishLogReset()
}

// InstallSnapshot puts the state in a file, which has applied index, in the place of the open one. The log
// follows by raft's hand, and then Installed is called; or at the next Open.
func (r *Replica) InstallSnapshot(path string, index uint64) error {
	if err := r.beginLogReset(index); err != nil {
		return err
	}
	if err := r.State.Replace(path); err != nil {
		return err
	}
	return r.loadMembers()
}

// CreateFromStateFile makes the state in a file that of a replica which does not exist yet. The log follows at Open.
func (r *Replica) CreateFromStateFile(path string) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	index, _ := state.Applied()
	return RunSteps([]func() error{state.Close, func() error { return r.beginLogReset(index) }, func() error { return atomicfile.Rename(path, r.Path) }})
}

// FinishLogReset says that the log has begun anew.
func (r *Replica) FinishLogReset() error { return atomicfile.Remove(r.resetMarkerPath()) }

// beginLogReset notes durably that the log is about to begin after an index, which
// the state will have first.
func (r *Replica) beginLogReset(index uint64) error {
	return atomicfile.Replace(r.resetMarkerPath(), binary.BigEndian.AppendUint64(nil, index))
}

// hasResetMarker reports whether such a note of that index stands.
func (r *Replica) hasResetMarker(index uint64) bool {
	b, err := atomicfile.Read(r.resetMarkerPath(), 8)
	return err == nil && len(b) == 8 && binary.BigEndian.Uint64(b) == index
}

func (r *Replica) resetMarkerPath() string { return r.Path + statedir.SuffixLogReset }

// resetLog makes the log begin after (index, term), durably.
func (r *Replica) resetLog(index, term uint64, conf *pb.ConfState) error {
	hs, _, err := r.Log.InitialState()
	if err != nil {
		return err
	}
	next := &pb.HardState{Term: proto.Uint64(max(hs.GetTerm(), term)), Commit: proto.Uint64(max(hs.GetCommit(), index)), Vote: proto.Uint64(0)}
	if hs.GetTerm() >= term {
		next.Vote = proto.Uint64(hs.GetVote())
	}
	done := make(chan error, 1)
	r.folder.Log.Submit(raftlog.Write{
		Shard:     r.Shard,
		HardState: next,
		Snapshot:  &pb.SnapshotMetadata{Index: proto.Uint64(index), Term: proto.Uint64(term), ConfState: conf},
		Done:      func(err error) { done <- err },
	})
	return <-done
}
