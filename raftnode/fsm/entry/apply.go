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
	Kept    int // houses that are sure to have it
}

// WriteKey is the Key of a write.
func WriteKey(id catalog.WriteID) string { return "w" + id.String() }

// CommandKey is the Key of a command.
func CommandKey(id [16]byte) string { return "c" + hex.EncodeToString(id[:]) }

// Again reports whether the entry must be proposed again: it changed nothing and
// did not use its ID up.
func (r Result) Again() bool {
	return r.Write.Status == catalog.Unresolved || r.Write.Status == catalog.NoHolders
}

// Decided reports whether the entry took its place in the state.
func (r Result) Decided() bool { return !r.Again() && r.Write.Status != catalog.Stale }

// Applier applies entries to states.
type Applier struct {
	Directory *circlestate.Machine
	HouseOf   func(ident.BoxID) ident.HouseID
	// OnWrite, unless nil, is told of each write before any reader sees what it did; holders have its chunks.
	OnWrite func(v catalog.View, index uint64, w *catalog.Write, res Result, holders []ident.BoxID)
}

// Apply applies the entry at an index to the state of a shard with these members. An error means that
// this program does not understand it: the shard must stop.
func (a Applier) Apply(tx kv.Writer, shard ident.ShardID, m *confstate.Set, index uint64, e Entry) (Result, error) {
	switch {
	case e.Kind == Write && shard != ident.CircleShard:
		return a.write(tx, m, index, e)
	case e.Kind == Command && shard == ident.CircleShard:
		c, err := circlestate.DecodeCommand(e.Body)
		if err != nil {
			return Result{}, err
		}
		out, err := a.Directory.Apply(tx, index, c)
		return Result{Key: CommandKey(c.ID), Command: out, Kept: m.KeptIn(a.HouseOf)}, err
	}
	return Result{}, fmt.Errorf("entry of kind %d: this version of redhen does not know it", e.Kind)
}

func (a Applier) write(tx kv.Writer, m *confstate.Set, index uint64, e Entry) (Result, error) {
	w, err := catalog.DecodeWrite(e.Body)
	if err != nil {
		return Result{}, err
	}
	// mutant: one replica switches one entry too late
	out, err := catalog.Apply(tx, index, w, func() bool { return m.Majority(e.Holders) })
	if err != nil {
		return Result{}, err
	}
	res := Result{Key: WriteKey(w.ID), Write: out, Kept: m.KeptIn(a.HouseOf)}
	// A write that is offered again may have been decided when fewer replicas voted, and
	// those that vote since may lack its bytes still: then one house is all it is sure of.
	if c := w.Op.Content; out.Index != index && c != nil && len(c.Chunks) > 0 && !m.Majority(e.Holders) {
		res.Kept = min(res.Kept, 1)
	}
	if a.OnWrite != nil {
		a.OnWrite(catalog.View{Reader: tx}, index, &w, res, m.BoxesOf(e.Holders))
	}
	return res, nil
}
