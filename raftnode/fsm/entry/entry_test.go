package entry

import (
	"bytes"
	"errors"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/confstate"
)

func FuzzDecodeEntry(f *testing.F) {
	f.Add(Entry{Kind: KindWrite, Body: []byte{1}, ChunkHolders: []ident.ReplicaID{1, 2}}.Encode())
	f.Add(Entry{Kind: 99}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := Decode(b)
		if err != nil {
			return
		}
		if len(e.ChunkHolders) > confstate.MaxReplicas {
			t.Fatal("over the limit")
		}
		again, err := Decode(e.Encode())
		if err != nil || again.Kind != e.Kind || !bytes.Equal(again.Body, e.Body) {
			t.Fatalf("does not come back: %v", err)
		}
	})
}

func TestDecode_RejectsOversizedEntries(t *testing.T) {
	if _, err := Decode(make([]byte, MaxSize+1)); !errors.Is(err, wire.ErrTooLarge) {
		t.Errorf("an entry over the limit: %v", err)
	}
	many := Entry{Kind: KindWrite, ChunkHolders: make([]ident.ReplicaID, confstate.MaxReplicas+1)}
	if _, err := Decode(many.Encode()); !errors.Is(err, wire.ErrTooLarge) {
		t.Errorf("an entry with too many holders: %v", err)
	}
}
