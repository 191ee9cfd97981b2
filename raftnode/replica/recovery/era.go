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

// A shard that lost most of its voters for good begins a new era: one replica that is
// left becomes the only voter, under a new number, with all that stands in its log.
// What was committed is there if the replica is the most advanced of those left; what
// was not may be there, too, and counts from now on.
//
// Old and new era never mix: a replica of the old one is addressed by a number that
// nobody in the new one has, and the other way round.

// EraIntent says durably that a replica is about to begin an era, so that a power cut
// in the middle does not end it there.
type EraIntent struct {
	OldID         ident.ReplicaID `cbor:"1,keyasint"`
	NewID         ident.ReplicaID `cbor:"2,keyasint"`
	Era           uint64          `cbor:"3,keyasint"`
	Command       []byte          `cbor:"4,keyasint,omitempty"` // directory.Command that the era begins with, in the circle shard
	RefoundChange []byte          `cbor:"5,keyasint,omitempty"` // in its place: the roster.Change by which the box begins a circle of its own
}

// maxEraIntentSize bounds the file in bytes.
const maxEraIntentSize = circlestate.MaxCommandSize + 1<<10

// SaveEraIntent comes before EraSteps.
func (b Recoverer) SaveEraIntent(shard ident.ShardID, intent EraIntent) error {
	return atomicfile.WriteWithBackup(b.ShardPath(shard, statedir.SuffixPendingEra), wire.MustMarshal(intent))
}

// EraSteps make the state of a replica that of the era, and move it to its new number.
func (b Recoverer) EraSteps(r *replicadir.Replica, intent EraIntent) (steps []func() error) {
	switch {
	case r.Members().Era < intent.Era:
		// mutant: takeover without the log's tail
		steps = append(steps, r.ApplyLogTail)
		steps = append(steps, func() error { return b.enterEra(r, intent) }, r.State.Flush)
		steps = append(steps, r.ChangeIDSteps(intent.NewID, 0)...)
	case r.LogContinuesState(): // the log is that of the era already, and has what was answered in it: only names are missing
		steps = append(steps, r.State.Close)
		steps = append(steps, r.RenameSteps(intent.NewID)...)
	default:
		steps = r.ChangeIDSteps(intent.NewID, 0)
	}
	return append(steps, func() error { return atomicfile.RemoveWithBackup(b.ShardPath(r.Shard, statedir.SuffixPendingEra)) })
}

// enterEra applies the first entry of an era, which stands in no log: the state
// begins with it.
func (b Recoverer) enterEra(r *replicadir.Replica, intent EraIntent) error {
	hs, _, err := r.Log.InitialState()
	if err != nil {
		return err
	}
	index, term := r.State.Applied()
	mem := confstate.SingleVoter(intent.NewID, b.Box, intent.Era)
	// No term of one side is one of another that began an era from the same log.
	termOffset := 1 + uint64(intent.NewID)%(1<<24)
	past := confstate.EndedEra{Era: r.Members().Era, LastTerm: term, LastIndex: index, NextEraFirstTerm: max(term, hs.GetTerm()) + termOffset}
	return r.ForceApply(entry.Position{Index: index + 1, Term: past.NextEraFirstTerm}, mem, func(tx kv.Writer) error {
		if r.Shard != ident.CircleShard && (catalog.View{Reader: tx}).Level() >= 2 {
			past.AppendToState(tx)
		}
		if intent.RefoundChange != nil {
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

// RandomReplicaID draws a number for the replica with which an era begins. Two sides
// that know nothing of each other and both begin one must not draw the same.
func RandomReplicaID(next ident.ReplicaID) ident.ReplicaID {
	return next + ident.ReplicaID(rand.Uint64N(1<<40))
}

// DryRunTakeover finds out what the takeover, or the refounding, leads to, before anything is changed, and up
// to which entry of the log that holds.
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
		intent = EraIntent{OldID: rep.ID, NewID: RandomReplicaID(p.NextReplicaID), Era: v.Roster().Era() + 1}
		if change.Kind == roster.KindBreakaway {
			intent.RefoundChange = roster.Encode(change)
			return b.applyNewCircle(layer, last+1, intent)
		}
		c := circlestate.Command{Proposer: b.Box, Time: b.Now().UnixMilli(), Takeover: &circlestate.Takeover{Change: change, Replica: intent.NewID}}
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

func (b Recoverer) applyNewCircle(tx kv.Writer, index uint64, intent EraIntent) error {
	change, err := roster.Decode(intent.RefoundChange)
	if err != nil {
		return err
	}
	return b.Applier.CircleStateMachine.Refound(tx, index, change, intent.NewID)
}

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

// readEraIntent returns the note that stands for a shard, nil when none does or it cannot be read.
func (b Recoverer) readEraIntent(shard ident.ShardID) *EraIntent {
	var intent EraIntent
	data, err := atomicfile.ReadWithBackup(b.ShardPath(shard, statedir.SuffixPendingEra), maxEraIntentSize)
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

// resumeEraTransition goes on with what a power cut ended, before the replica is opened. It
// returns the number that the replica now has.
func (b Recoverer) resumeEraTransition(shard ident.ShardID, id ident.ReplicaID) (_ ident.ReplicaID, err error) {
	intent := b.readEraIntent(shard)
	if intent == nil || intent.OldID != id { // all that was left to do was to remove the note
		return id, atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEra))
	}
	r := b.Replica(shard, id)
	err = r.OpenWithoutRepair()
	if errors.Is(err, kv.ErrDamaged) { // without a state none begins; Open sees to it, and the box starts
		return id, atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEra))
	}
	if err != nil {
		return 0, err
	}
	return intent.NewID, replicadir.RunSteps(b.EraSteps(r, *intent))
}

// inferEraIntent returns the note of an era which the state has entered while its name is still that of before.
func (b Recoverer) inferEraIntent(r *replicadir.Replica) (EraIntent, bool) {
	m := r.Members()
	id := m.ReplicaOnBox(b.Box)
	return EraIntent{OldID: r.ID, NewID: id, Era: m.Era}, m.Era > 0 && id > r.ID && m.IsSoleVoter(id)
}
