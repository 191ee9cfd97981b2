// Package entry defines the payload of a Raft log entry and applies it to the state of a shard (one
// Raft group). An entry is either a write to the catalog (the file index) of a space, or a command
// for the circle state (the cluster's shared configuration).
package entry

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
)

// Kind identifies the state machine that an entry is for. The values are stored on disk and must
// never be reused.
type Kind uint8

// The kinds of entries.
const (
	KindWrite   Kind = 1 // a [catalog.Write] for a space
	KindCommand Kind = 2 // a [circlestate.Command] for the circle shard
)

// MaxSize is the maximum size of an encoded entry in bytes. It must fit a write with its inline
// content, its properties and its chunk list.
const MaxSize = 1 << 20

// Entry is the payload of an entry in a shard's log. It follows Raft's own header.
type Entry struct {
	Kind         Kind              `cbor:"1,keyasint"`
	Body         []byte            `cbor:"2,keyasint"`
	ChunkHolders []ident.ReplicaID `cbor:"3,keyasint,omitempty"` // replicas that have synced every chunk of the write to disk
}

// Encode returns the encoding of the entry that is stored in the log.
func (e Entry) Encode() []byte { return wire.MustMarshal(e) }

// Decode parses an encoded entry. It rejects an entry that is too large or lists too many replicas
// in ChunkHolders.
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

// ExtractWrite returns the write in a Raft log entry. It returns false if the entry is not a write
// or cannot be decoded.
func ExtractWrite(e *pb.Entry) (catalog.Write, bool) {
	body, err := Decode(e.GetData())
	if e.GetType() != pb.EntryNormal || err != nil || body.Kind != KindWrite {
		return catalog.Write{}, false
	}
	w, err := catalog.DecodeWrite(body.Body)
	return w, err == nil
}

// ExtractStandaloneWrites extracts the write from a Raft log entry so that it can be proposed
// outside the log that it came from. The writes that it depended on may be lost, so the result has
// no dependencies and no [catalog.Write.DedupFloor]. The result is nil if the entry is not a write.
func ExtractStandaloneWrites(e *pb.Entry) []catalog.Write {
	w, ok := ExtractWrite(e)
	if !ok {
		return nil
	}
	w.DependsOn, w.DedupFloor = nil, 0
	return []catalog.Write{w}
}
