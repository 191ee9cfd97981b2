package confstate

import (
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// maxPast is how many eras a state remembers.
const maxPast = 16

// keyPast is of level 2.
var keyPast = []byte{0x01, 'p'}

// Past is an era that has ended, as far as the next one goes on from it.
type Past struct {
	Era   uint64 `cbor:"1,keyasint,omitempty"`
	Term  uint64 `cbor:"2,keyasint"` // of its last entry
	Index uint64 `cbor:"3,keyasint"`
	Next  uint64 `cbor:"4,keyasint"` // the first term of the era that followed
}

// PastOf returns the eras that a state remembers, the oldest first; none where that cannot be read.
func PastOf(r kv.Reader) (past []Past) {
	if b := r.Get(keyPast); b == nil || wire.Unmarshal(b, &past) != nil {
		return nil
	}
	return past
}

// Write has a state remember the era.
func (p Past) Write(tx kv.Writer) {
	past := append(PastOf(tx), p)
	tx.Put(keyPast, wire.MustMarshal(past[max(0, len(past)-maxPast):]))
}
