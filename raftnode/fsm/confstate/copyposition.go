package confstate

import (
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// keyCopyPosition exists only in the copy of a state that a backup stores, never in a replica.
var keyCopyPosition = []byte{0x01, 'b'}

// CopyPosition is the Raft entry after which a state was copied for a backup.
type CopyPosition struct {
	Index uint64 `cbor:"1,keyasint"`
	Term  uint64 `cbor:"2,keyasint"`
	// PendingWrites counts the uncommitted writes that the copy includes, under the following indexes.
	PendingWrites uint64 `cbor:"3,keyasint,omitempty"`
}

// Write adds the position to the copy of a state.
func (p CopyPosition) Write(tx kv.Writer) { tx.Put(keyCopyPosition, wire.MustMarshal(p)) }

// TakeCopyPosition reads the position of a copy and removes it. It is zero if there is none.
func TakeCopyPosition(tx kv.Writer) (p CopyPosition, err error) {
	if b := tx.Get(keyCopyPosition); b != nil {
		err = wire.Unmarshal(b, &p)
	}
	tx.Delete(keyCopyPosition)
	return p, err
}

// OwnsKey reports whether a key of a shard's state is in the table of this package.
func OwnsKey(key []byte) bool { return len(key) > 0 && key[0] == keyCopyPosition[0] }
