// Package entry is what stands in the log of a shard, and what it does to a state: a write to the catalog of a space, or
// a command to the directory of the circle.
package entry

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
)

// Kind says which state machine an entry is for. The numbers are on disk: never reused.
type Kind uint8

// The kinds.
const (
	KindWrite   Kind = 1 // catalog.Write, of a space
	KindCommand Kind = 2 // directory.Command, of the circle shard
)

// MaxSize is the largest entry in bytes: a write with its inline content, its
// properties and its chunk list.
const MaxSize = 1 << 20

// Entry is what stands in the log of a shard, behind raft's own header.
type Entry struct {
	Kind         Kind              `cbor:"1,keyasint"`
	Body         []byte            `cbor:"2,keyasint"`
	ChunkHolders []ident.ReplicaID `cbor:"3,keyasint,omitempty"` // replicas that hold every chunk of the write, synced
}

// Encode returns the bytes for the log.
func (e Entry) Encode() []byte { return wire.MustMarshal(e) }

// Decode reads them, within the limits.
func Decode(b []byte) (Entry, error) {
	var e Entry
	if len(b) > MaxSize {
		return e, fmt.Errorf("entry of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err := wire.Unmarshal(b, &e); err != nil {
		return e, fmt.Errorf("entry: %w", err)
	}
	if len(e.ChunkHolders) > confstate.MaxReplicas {
		return e, fmt.Errorf("entry with %d holders: %w", len(e.ChunkHolders), wire.ErrTooLarge)
	}
	return e, nil
}

// ExtractWrite returns the write of an entry. It is false for any other entry, also for one that cannot be read.
func ExtractWrite(e *pb.Entry) (catalog.Write, bool) {
	body, err := Decode(e.GetData())
	if e.GetType() != pb.EntryNormal || err != nil || body.Kind != KindWrite {
		return catalog.Write{}, false
	}
	w, err := catalog.DecodeWrite(body.Body)
	return w, err == nil
}

// ExtractStandaloneWrites returns the write of an entry, if it is one, to be offered outside its log. What it built on may be lost: it waits for nothing.
func ExtractStandaloneWrites(e *pb.Entry) []catalog.Write {
	w, ok := ExtractWrite(e)
	if !ok {
		return nil
	}
	w.DependsOn, w.DedupFloor = nil, 0
	return []catalog.Write{w}
}
