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

// EraIntent is saved to disk before a replica begins a new era, so that the transition can be
// resumed after a power cut.
type EraIntent struct {
	OldReplicaID          ident.ReplicaID `cbor:"1,keyasint"`
	NewReplicaID          ident.ReplicaID `cbor:"2,keyasint"`
	Era                   uint64          `cbor:"3,keyasint"`
	Command               []byte          `cbor:"4,keyasint,omitempty"` // circle shard only: the era's first circlestate.Command
	NewCircleRosterChange []byte          `cbor:"5,keyasint,omitempty"` // instead of Command: the roster.Change that starts the box's own circle
}

// maxEraIntentSize is the maximum size in bytes of the file that stores an [EraIntent].
const maxEraIntentSize = circlestate.MaxCommandSize + 1<<10

// SaveEraIntent durably records that a replica is about to begin an era. It must be called before
// the steps from [Recoverer.BeginEraSteps] are run.
func (b Recoverer) SaveEraIntent(shard ident.ShardID, intent EraIntent) error {
	return atomicfile.WriteWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent), wire.MustMarshal(intent))
}

// BeginEraSteps returns the steps that move a replica's state into the new era and give the replica its
// new ID.
func (b Recoverer) BeginEraSteps(r *replicadir.Replica, intent EraIntent) (steps []func() error) {
	switch {
	case r.Membership().Era < intent.Era:
		// mutant: takeover without the log's tail
		steps = append(steps, r.ApplyLogTail)
		steps = append(steps, func() error { return b.enterEra(r, intent) }, r.State.Flush)
		steps = append(steps, r.ChangeIDSteps(intent.NewReplicaID, 0)...)
	case r.LogContinuesState(): // the log is already the new era's and has acknowledged writes: only rename
		steps = append(steps, r.State.Close)
		steps = append(steps, r.RenameSteps(intent.NewReplicaID)...)
	default:
		steps = r.ChangeIDSteps(intent.NewReplicaID, 0)
	}
	return append(steps, func() error {
		return atomicfile.RemoveWithBackup(b.ShardPath(r.Shard, statedir.SuffixPendingEraIntent))
	})
}

// enterEra applies the first entry of a new era directly to the state. No raft log contains this
// entry.
func (b Recoverer) enterEra(r *replicadir.Replica, intent EraIntent) error {
	hs, _, err := r.Log.InitialState()
	if err != nil {
		return err
	}
	index, term := r.State.AppliedPosition()
	mem := confstate.SingleVoter(intent.NewReplicaID, b.Box, intent.Era)
	// Derive the term from the random replica ID, so that two sides that begin an era from the same
	// log do not use the same terms.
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

// RandomReplicaID returns a random replica ID, at least next, for the replica that begins an era.
// Two sides may each begin an era without knowing of each other, and they must not pick the same
// ID.
func RandomReplicaID(next ident.ReplicaID) ident.ReplicaID {
	return next + ident.ReplicaID(rand.Uint64N(1<<40))
}

// DryRunTakeover simulates a takeover, or the start of the box's own circle, without changing
// anything. It returns the resulting [EraIntent], and the index of the last log entry that the
// simulation took into account.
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
		b.Logger.Warn("note of an era unreadable", "shard", shard, "err", err) // see inferEraIntent
	}
	return nil
}

// resumeEraTransition completes an era transition that a power cut interrupted. It runs before the
// replica is opened, and returns the replica's ID after the transition.
func (b Recoverer) resumeEraTransition(shard ident.ShardID, id ident.ReplicaID) (_ ident.ReplicaID, err error) {
	intent := b.readEraIntent(shard)
	if intent == nil || intent.OldReplicaID != id { // only the removal of the intent file remained
		return id, atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent))
	}
	r := b.Replica(shard, id)
	err = r.OpenWithoutRepair()
	if errors.Is(err, kv.ErrDamaged) { // no era can begin without a state; Open restores it later
		return id, atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent))
	}
	if err != nil {
		return 0, err
	}
	return intent.NewReplicaID, replicadir.RunSteps(b.BeginEraSteps(r, *intent))
}

// inferEraIntent reconstructs a lost [EraIntent] from the replica's state. It returns true if the
// state has entered a new era while its file name still has the old replica ID.
func (b Recoverer) inferEraIntent(r *replicadir.Replica) (EraIntent, bool) {
	m := r.Membership()
	id := m.ReplicaOnBox(b.Box)
	return EraIntent{OldReplicaID: r.ID, NewReplicaID: id, Era: m.Era}, m.Era > 0 && id > r.ID && m.IsSoleVoter(id)
}
