package entry

import (
	"encoding/hex"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
)

// Result is what became of one entry: the key says which of its shard.
type Result struct {
	Key     string
	Write   catalog.Outcome
	Command circlestate.Outcome
	Copies  int // houses that are sure to have it
}

// WriteKey is the Key of a write.
func WriteKey(id catalog.WriteID) string { return "w" + id.String() }

// CommandKey is the Key of a command.
func CommandKey(id [16]byte) string { return "c" + hex.EncodeToString(id[:]) }

// NeedsRetry reports whether the entry must be proposed again: it changed nothing and
// did not use its ID up.
func (r Result) NeedsRetry() bool {
	return r.Write.Status == catalog.DependencyPending || r.Write.Status == catalog.TooFewHolders
}

// IsCommitted reports whether the entry took its place in the state.
func (r Result) IsCommitted() bool {
	return !r.NeedsRetry() && r.Write.Status != catalog.StaleDuplicate
}

// Applier applies entries to states.
type Applier struct {
	CircleStateMachine *circlestate.StateMachine
	HouseOf            func(ident.BoxID) ident.HouseID
	// OnWrite, unless nil, is told of each write before any reader sees what it did; holders have its chunks.
	OnWrite func(v catalog.View, index uint64, w *catalog.Write, res Result, holders []ident.BoxID)
}

// Apply applies the entry at an index to the state of a shard with these members. An error means that
// this program does not understand it: the shard must stop.
func (a Applier) Apply(tx kv.Writer, shard ident.ShardID, m *confstate.Membership, index uint64, e Entry) (Result, error) {
	switch {
	case e.Kind == KindWrite && shard != ident.CircleShard:
		return a.applyWrite(tx, m, index, e)
	case e.Kind == KindCommand && shard == ident.CircleShard:
		c, err := circlestate.DecodeCommand(e.Body)
		if err != nil {
			return Result{}, err
		}
		out, err := a.CircleStateMachine.Apply(tx, index, c)
		return Result{Key: CommandKey(c.ID), Command: out, Copies: m.MinQuorumHouses(a.HouseOf)}, err
	}
	return Result{}, fmt.Errorf("entry of kind %d: this version of redhen does not know it", e.Kind)
}

func (a Applier) applyWrite(tx kv.Writer, m *confstate.Membership, index uint64, e Entry) (Result, error) {
	w, err := catalog.DecodeWrite(e.Body)
	if err != nil {
		return Result{}, err
	}
	// mutant: one replica switches one entry too late
	out, err := catalog.Apply(tx, index, w, func() bool { return m.IsMajority(e.ChunkHolders) })
	if err != nil {
		return Result{}, err
	}
	res := Result{Key: WriteKey(w.ID), Write: out, Copies: m.MinQuorumHouses(a.HouseOf)}
	// A write that is offered again may have been decided when fewer replicas voted, and
	// those that vote since may lack its bytes still: then one house is all it is sure of.
	if c := w.Op.Content; out.Index != index && c != nil && len(c.Chunks) > 0 && !m.IsMajority(e.ChunkHolders) {
		res.Copies = min(res.Copies, 1)
	}
	if a.OnWrite != nil {
		a.OnWrite(catalog.View{Reader: tx}, index, &w, res, m.BoxesOfReplicas(e.ChunkHolders))
	}
	return res, nil
}
