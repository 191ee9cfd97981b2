package entry

import (
	"encoding/hex"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
)

// Result is the outcome of applying one entry.
type Result struct {
	// Key identifies the write or command within its shard.
	Key               string
	WriteOutcome      catalog.Outcome
	CommandOutcome    circlestate.Outcome
	DurableHouseCount int // number of houses that are guaranteed to store the entry
}

// WriteResultKey returns the [Result] key of a write.
func WriteResultKey(id catalog.WriteID) string { return "w" + id.String() }

// CommandResultKey returns the [Result] key of a command.
func CommandResultKey(id [16]byte) string { return "c" + hex.EncodeToString(id[:]) }

// NeedsRetry reports whether the entry must be proposed again. That is the case for a write that
// changed nothing and whose ID was not recorded as applied, because a write that it depends on is
// still pending or too few replicas have its chunks.
func (r Result) NeedsRetry() bool {
	return r.WriteOutcome.Status == catalog.DependencyPending || r.WriteOutcome.Status == catalog.TooFewHolders
}

// IsCommitted reports whether the state records an outcome for the entry. It is false if the entry
// must be proposed again, or if it is a duplicate whose original outcome has been forgotten.
func (r Result) IsCommitted() bool {
	return !r.NeedsRetry() && r.WriteOutcome.Status != catalog.StaleDuplicate
}

// Applier applies committed log entries to the state of a shard.
type Applier struct {
	CircleStateMachine *circlestate.StateMachine
	HouseOf            func(ident.BoxID) ident.HouseID
	// ChangeLog records the names that writes change. It may be nil.
	ChangeLog *catalog.ChangeLog
	// OnWrite, if not nil, is called for each write before its effect is visible to any reader. The
	// holders are the boxes that store the write's chunks.
	OnWrite func(v catalog.View, index uint64, w *catalog.Write, res Result, holders []ident.BoxID)
}

// ErrUnknownKind means that an entry is of a kind that only a newer release knows.
var ErrUnknownKind = errors.New("this version of redhen does not know it")

// Apply applies the entry at index to the state of a shard whose membership is m. An error means
// that this version of the program does not understand the entry, and the shard must stop.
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
		return Result{Key: CommandResultKey(c.ID), CommandOutcome: out, DurableHouseCount: m.MinHousesInQuorum(a.HouseOf)}, err
	}
	return Result{}, fmt.Errorf("entry of kind %d: %w", e.Kind, ErrUnknownKind)
}

func (a Applier) applyWrite(tx kv.Writer, m *confstate.Membership, index uint64, e Entry) (Result, error) {
	w, err := catalog.DecodeWrite(e.Body)
	if err != nil {
		return Result{}, err
	}
	// mutant: switch the format level one entry late on one replica
	out, err := a.ChangeLog.Apply(tx, index, w, func() bool { return m.IsMajority(e.ChunkHolders) })
	if err != nil {
		return Result{}, err
	}
	res := Result{Key: WriteResultKey(w.ID), WriteOutcome: out, DurableHouseCount: m.MinHousesInQuorum(a.HouseOf)}
	// A duplicate of a write may have been committed originally when the shard had fewer voters,
	// and the voters added since then may still lack its chunks. Unless a majority of the current
	// voters has the chunks, the write is therefore reported as durable in at most one house.
	if c := w.Op.Content; out.LogIndex != index && c != nil && len(c.Chunks) > 0 && !m.IsMajority(e.ChunkHolders) {
		res.DurableHouseCount = min(res.DurableHouseCount, 1)
	}
	if a.OnWrite != nil {
		a.OnWrite(catalog.View{Reader: tx}, index, &w, res, m.BoxesOfReplicas(e.ChunkHolders))
	}
	return res, nil
}
