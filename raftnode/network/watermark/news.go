package watermark

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// maxRows bounds the rows of one box, with those of replicas that were given up.
const maxRows = 2 * circlestate.MaxSpaces

// News is what is new about the sender's replicas.
type News struct {
	For   uint64  `cbor:"1,keyasint"`           // the receiver's Boot
	Got   uint64  `cbor:"2,keyasint,omitempty"` // the receiver's last Seq
	Seq   uint64  `cbor:"3,keyasint,omitempty"` // grows with every change; 0: there are no news
	All   bool    `cbor:"4,keyasint,omitempty"` // Rows are all that the sender has
	Rows  []Row   `cbor:"5,keyasint,omitempty"`
	Yours []Count `cbor:"6,keyasint,omitempty"` // with All: what the receiver told before its start
	Room  *Room   `cbor:"7,keyasint,omitempty"` // where it is new
}

// Row is one replica.
type Row struct {
	Count  Count `cbor:"1,keyasint"`
	Bytes  int64 `cbor:"2,keyasint,omitempty"` // of its space
	Shared int64 `cbor:"3,keyasint,omitempty"` // see Size
}

// Count says that a replica has a committed entry on its disk.
type Count struct {
	Shard   ident.ShardID   `cbor:"1,keyasint"`
	Replica ident.ReplicaID `cbor:"2,keyasint,omitempty"` // 0: the box has given the shard up
	At      entry.Position  `cbor:"3,keyasint"`
	Boot    uint64          `cbor:"4,keyasint,omitempty"` // in which it was told first; stored, not sent
}

// Size is about how many bytes it takes, 0 for nil.
func (t *News) Size() int {
	if t == nil {
		return 0
	}
	size := 64 * (1 + len(t.Rows) + len(t.Yours))
	if t.Room != nil {
		size += 48 + 20*len(t.Room.Full)
	}
	return size
}
