package watermark

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// maxReportsPerBox bounds the rows of one box, with those of replicas that were given up.
const maxReportsPerBox = 2 * circlestate.MaxSpaces

// Update is what is new about the sender's replicas.
type Update struct {
	ReceiverBootID     uint64          `cbor:"1,keyasint"`           // the receiver's Boot
	AckedSeq           uint64          `cbor:"2,keyasint,omitempty"` // the receiver's last Seq
	Seq                uint64          `cbor:"3,keyasint,omitempty"` // grows with every change; 0: there are no news
	IsFullSync         bool            `cbor:"4,keyasint,omitempty"` // Rows are all that the sender has
	Reports            []ReplicaReport `cbor:"5,keyasint,omitempty"`
	ReceiverWatermarks []Watermark     `cbor:"6,keyasint,omitempty"` // with All: what the receiver told before its start
	Capacity           *BoxCapacity    `cbor:"7,keyasint,omitempty"` // where it is new
}

// ReplicaReport is one replica.
type ReplicaReport struct {
	Watermark   Watermark `cbor:"1,keyasint"`
	Bytes       int64     `cbor:"2,keyasint,omitempty"` // of its space
	SharedBytes int64     `cbor:"3,keyasint,omitempty"` // see Size
}

// Watermark says that a replica has a committed entry on its disk.
type Watermark struct {
	Shard    ident.ShardID   `cbor:"1,keyasint"`
	Replica  ident.ReplicaID `cbor:"2,keyasint,omitempty"` // 0: the box has given the shard up
	Position entry.Position  `cbor:"3,keyasint"`
	BootID   uint64          `cbor:"4,keyasint,omitempty"` // in which it was told first; stored, not sent
}

// Size is about how many bytes it takes, 0 for nil.
func (t *Update) Size() int {
	if t == nil {
		return 0
	}
	size := 64 * (1 + len(t.Reports) + len(t.ReceiverWatermarks))
	if t.Capacity != nil {
		size += 48 + 20*len(t.Capacity.AccountsAtQuota)
	}
	return size
}
