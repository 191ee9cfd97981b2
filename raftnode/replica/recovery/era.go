package recovery

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// A shard that has permanently lost a majority of its voters begins a new era. One surviving
// replica applies its entire raft log and becomes the only voter, under a new replica ID. If that
// replica is the most up-to-date survivor, it has the committed entries. It may also have
// uncommitted entries, which count as committed from then on.
//
// The old and the new era never mix. Raft messages are addressed by replica ID, and no replica in
// one era has an ID that is used in the other.

// EraIntent is saved to disk before a replica begins a new era, that is, before it continues as the
// only voter because most voters are lost. The saved intent lets the transition be resumed after a
// power cut.
type EraIntent struct {
	OldReplicaID          ident.ReplicaID `cbor:"1,keyasint"`
	NewReplicaID          ident.ReplicaID `cbor:"2,keyasint"`
	Era                   uint64          `cbor:"3,keyasint"`
	Command               []byte          `cbor:"4,keyasint,omitempty"` // circle shard only: encoded circlestate.Command to apply first in the new era
	NewCircleRosterChange []byte          `cbor:"5,keyasint,omitempty"` // instead of Command: the roster.Change that starts the box's own circle
}

// maxEraIntentSize is the maximum size in bytes of the file that stores an [EraIntent].
const maxEraIntentSize = circlestate.MaxCommandSize + 1<<10

// SaveEraIntent durably records that a replica is about to begin a new era, in which it continues
// as the only voter. It must be called before the steps from [Recoverer.BeginEraSteps] are run, so
// that they can be resumed after a power cut.
func (b Recoverer) SaveEraIntent(shard ident.ShardID, intent EraIntent) error {
	return atomicfile.WriteWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent), wire.MustMarshal(intent))
}

// BeginEraSteps returns the steps that make a replica the only voter of its raft group, under the
// new replica ID and era number in intent.
func (b Recoverer) BeginEraSteps(r *replicadir.Replica, intent EraIntent) (steps []func() error) {
	switch {
	case r.Membership().Era < intent.Era:
		// mutant: skip the tail of the log in a takeover
		steps = append(steps, r.ApplyLogTail)
		steps = append(steps, func() error { return b.enterEra(r, intent) }, r.State.Flush)
		steps = append(steps, r.ChangeIDSteps(intent.NewReplicaID, 0)...)
	case r.LogContinuesState(): // already the only voter, so only rename; a log reset would lose the writes acknowledged since
		steps = append(steps, r.State.Close)
		steps = append(steps, r.RenameSteps(intent.NewReplicaID)...)
	default:
		steps = r.ChangeIDSteps(intent.NewReplicaID, 0)
	}
	return append(steps, func() error {
		return atomicfile.RemoveWithBackup(b.ShardPath(r.Shard, statedir.SuffixPendingEraIntent))
	})
}

// enterEra makes the replica the only voter of its raft group, which begins a new era of the shard.
// It applies the first entry of that era directly to the replica's state. No raft log contains this
// entry.
func (b Recoverer) enterEra(r *replicadir.Replica, intent EraIntent) error {
	hs, _, err := r.Log.InitialState()
	if err != nil {
		return err
	}
	index, term := r.State.AppliedPosition()
	mem := confstate.SingleVoter(intent.NewReplicaID, b.Box, intent.Era)
	// Derive the new term from the random replica ID. If both sides of a partition continue on
	// their own from the same log, they then use different raft terms.
	termOffset := 1 + uint64(intent.NewReplicaID)%(1<<24)
	past := confstate.EndedEra{Era: r.Membership().Era, LastTerm: term, LastIndex: index, NextEraFirstTerm: max(term, hs.GetTerm()) + termOffset}
	return r.ForceApply(entry.Position{Index: index + 1, Term: past.NextEraFirstTerm}, mem, func(tx kv.Writer) error {
		if r.Shard != ident.CircleShard && (catalog.View{Reader: tx}).Level() >= 2 {
			past.AppendToState(tx)
		}
		if intent.NewCircleRosterChange != nil {
			return b.applyNewCircle(tx, index+1, intent)
		}
		if intent.Command == nil {
			return nil
		}
		c, err := circlestate.DecodeCommand(intent.Command)
		if err != nil {
			return err
		}
		out, err := b.Applier.CircleStateMachine.Apply(tx, index+1, c)
		if err == nil && out.Code != circlestate.Done {
			err = fmt.Errorf("takeover refused: %s", out.Code)
		}
		return err
	})
}

// RandomReplicaID returns a random replica ID, at least next, for a replica that continues as the
// only voter of its raft group. Both sides of a partition may do this without knowing of each
// other, and they must not pick the same ID.
func RandomReplicaID(next ident.ReplicaID) ident.ReplicaID {
	return next + ident.ReplicaID(rand.Uint64N(1<<40))
}

// DryRunTakeover simulates, without changing anything, the roster change that sign returns. That
// change either continues the circle without its lost boxes (a takeover) or starts a separate
// circle for this box. The method returns the [EraIntent] that would carry out the change, and the
// index of the last log entry that the simulation took into account.
func (b Recoverer) DryRunTakeover(rep *replicadir.Replica, sign func(circlestate.View) (roster.Change, error)) (intent EraIntent, last uint64, err error) {
	if last, err = rep.Log.LastIndex(); err != nil {
		return intent, 0, err
	}
	err = rep.State.ViewWithIndex(func(r kv.Reader, applied uint64) error {
		layer := kv.NewLayer(r)
		err := rep.ForEachUnappliedEntry(func(e *pb.Entry) error { return b.dryRunEntry(layer, applied, e) })
		if err != nil {
			return err
		}
		change, err := sign(b.Applier.CircleStateMachine.View(layer))
		if err != nil {
			return err
		}
		v := b.Applier.CircleStateMachine.View(layer)
		p, _ := v.Placement(ident.CircleShard)
		intent = EraIntent{OldReplicaID: rep.ID, NewReplicaID: RandomReplicaID(p.NextReplicaID), Era: v.Roster().Era() + 1}
		if change.Kind == roster.KindBreakaway {
			intent.NewCircleRosterChange = roster.Encode(change)
			return b.applyNewCircle(layer, last+1, intent)
		}
		c := circlestate.Command{Proposer: b.Box, Time: b.Now().UnixMilli(), Takeover: &circlestate.Takeover{Change: change, Replica: intent.NewReplicaID}}
		crand.Read(c.ID[:])
		if intent.Command, err = circlestate.EncodeCommand(c); err != nil {
			return err
		}
		out, err := b.Applier.CircleStateMachine.Apply(layer, last+1, c)
		if err == nil && out.Code != circlestate.Done {
			err = fmt.Errorf("takeover refused: %s", out.Code)
		}
		return err
	})
	return intent, last, err
}

// applyNewCircle applies the roster change by which the box starts a circle of its own.
func (b Recoverer) applyNewCircle(tx kv.Writer, index uint64, intent EraIntent) error {
	change, err := roster.Decode(intent.NewCircleRosterChange)
	if err != nil {
		return err
	}
	return b.Applier.CircleStateMachine.RefoundAsSeparateCircle(tx, index, change, intent.NewReplicaID)
}

// dryRunEntry applies the command in a log entry to layer. It skips entries that are already
// applied or hold no command.
func (b Recoverer) dryRunEntry(layer *kv.Layer, applied uint64, e *pb.Entry) error {
	if e.GetIndex() <= applied || e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
		return nil
	}
	body, err := entry.Decode(e.GetData())
	if err != nil {
		return err
	}
	c, err := circlestate.DecodeCommand(body.Body)
	if err != nil {
		return err
	}
	_, err = b.Applier.CircleStateMachine.Apply(layer, e.GetIndex(), c)
	return err
}

// readEraIntent returns the saved [EraIntent] of a shard, or nil if there is none or it is
// unreadable.
func (b Recoverer) readEraIntent(shard ident.ShardID) *EraIntent {
	var intent EraIntent
	data, err := atomicfile.ReadWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent), maxEraIntentSize)
	if err == nil {
		err = wire.Unmarshal(data, &intent)
	}
	if err == nil {
		return &intent
	}
	if !errors.Is(err, fs.ErrNotExist) {
		b.Logger.Warn("cannot read era intent file", "shard", shard, "err", err) // inferEraIntent can reconstruct the intent from the replica's state
	}
	return nil
}

// resumeEraTransition completes the operation in the shard's saved [EraIntent], if a power cut
// interrupted it. It runs before the replica is opened, and returns the replica's ID after that
// operation.
func (b Recoverer) resumeEraTransition(shard ident.ShardID, id ident.ReplicaID) (_ ident.ReplicaID, err error) {
	intent := b.readEraIntent(shard)
	if intent == nil || intent.OldReplicaID != id { // no change of replica ID is pending, so only a leftover intent file remains to be removed
		return id, atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent))
	}
	r := b.Replica(shard, id)
	err = r.OpenWithoutRepair()
	if errors.Is(err, kv.ErrDamaged) { // abandon the restart as sole voter, which needs an intact state; Open restores the state later
		return id, atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent))
	}
	if err != nil {
		return 0, err
	}
	return intent.NewReplicaID, replicadir.RunSteps(b.BeginEraSteps(r, *intent))
}

// inferEraIntent reconstructs a lost [EraIntent] file, which records that a replica is about to
// continue as the only voter, from the replica's state. The bool result reports whether that
// transition is half done: the state already has this box as its only voter under a new replica ID,
// while the file name still has the old ID.
func (b Recoverer) inferEraIntent(r *replicadir.Replica) (EraIntent, bool) {
	m := r.Membership()
	id := m.ReplicaOnBox(b.Box)
	return EraIntent{OldReplicaID: r.ID, NewReplicaID: id, Era: m.Era}, m.Era > 0 && id > r.ID && m.IsSoleVoter(id)
}
