package raftnode

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/network/watermark"
)

// Limits of one frame between two boxes.
const (
	maxFrameBytes    = 1 << 20 // bytes
	maxFrameMessages = 4096
)

// frame is what one box sends another in one go: the raft messages of all their
// common shards, and at most one beat.
type frame struct {
	Raft              []raftMessage     `cbor:"1,keyasint,omitempty"`
	Sleep             []sleepMessage    `cbor:"2,keyasint,omitempty"`
	Heartbeat         *heartbeat        `cbor:"3,keyasint,omitempty"`
	Wake              []wakeRequest     `cbor:"4,keyasint,omitempty"`
	SnapshotFailures  []snapshotFailure `cbor:"5,keyasint,omitempty"`
	ProgressRequests  []progressRequest `cbor:"6,keyasint,omitempty"`
	ProgressReports   []progressReport  `cbor:"7,keyasint,omitempty"`
	MembershipQueries []membershipQuery `cbor:"8,keyasint,omitempty"`
	RemovalNotices    []removalNotice   `cbor:"9,keyasint,omitempty"`
}

// raftMessage is one message of a shard's raft group.
type raftMessage struct {
	Shard   ident.ShardID `cbor:"1,keyasint"`
	Message []byte        `cbor:"2,keyasint"` // raftpb.Message
}

// sleepMessage is a leader's word that its group may stop ticking: everybody has
// everything. A follower that differs in any number stays awake.
type sleepMessage struct {
	Shard  ident.ShardID   `cbor:"1,keyasint"`
	To     ident.ReplicaID `cbor:"2,keyasint"`
	Leader ident.ReplicaID `cbor:"3,keyasint"`
	Term   uint64          `cbor:"4,keyasint"`
	Index  uint64          `cbor:"5,keyasint"` // last and committed
}

// wakeRequest asks the leader's box to wake a shard.
type wakeRequest struct {
	Shard ident.ShardID `cbor:"1,keyasint"`
}

// snapshotFailure tells a leader that a snapshot did not arrive.
type snapshotFailure struct {
	Shard ident.ShardID   `cbor:"1,keyasint"`
	From  ident.ReplicaID `cbor:"2,keyasint"`
}

// progressRequest is a leader's question whether a replica has every chunk. A replica
// of which that is not known counts as one that misses some.
type progressRequest struct {
	Shard ident.ShardID   `cbor:"1,keyasint"`
	To    ident.ReplicaID `cbor:"2,keyasint"`

	// From level 2 on.
	WantChecksum     bool          `cbor:"3,keyasint,omitempty"` // the sum of its state is asked for, too
	ExpectedChecksum stateChecksum `cbor:"4,keyasint,omitzero"`  // the leader's, where the replica told another
}

// stateChecksum is the sum of a state after an entry; see kv.Store.ChecksumSumAt.
type stateChecksum struct {
	Index uint64 `cbor:"1,keyasint"`
	Sum   uint64 `cbor:"2,keyasint"`
}

// progressReport answers it, and comes unasked when it changes: every chunk of every
// entry up to CompleteTo is here.
type progressReport struct {
	Shard             ident.ShardID   `cbor:"1,keyasint"`
	From              ident.ReplicaID `cbor:"2,keyasint"`
	CompleteTo        uint64          `cbor:"3,keyasint,omitempty"` // Applied when nothing is missing
	Applied           uint64          `cbor:"4,keyasint,omitempty"`
	ReceivingSnapshot bool            `cbor:"5,keyasint,omitempty"` // a snapshot is on its way here, or being put in place
	Checksum          stateChecksum   `cbor:"6,keyasint,omitzero"`  // if it was asked for
}

// membershipQuery is the question of a replica that the placement does not name any
// more whether its shard still counts it. Raft itself never tells a removed replica.
type membershipQuery struct {
	Shard       ident.ShardID   `cbor:"1,keyasint"`
	From        ident.ReplicaID `cbor:"2,keyasint"`
	Applied     uint64          `cbor:"3,keyasint,omitempty"`
	TrustLeader bool            `cbor:"4,keyasint,omitempty"` // from level 2 on: the leader's word will do, whatever it has applied
}

// removalNotice answers it: a membership that was committed does not count the replica.
type removalNotice struct {
	Shard ident.ShardID   `cbor:"1,keyasint"`
	To    ident.ReplicaID `cbor:"2,keyasint"`
}

// heartbeat says that a box lives; one per pair of boxes and interval.
type heartbeat struct {
	BootID      uint64 `cbor:"1,keyasint"`           // drawn at every start
	SleepDigest uint64 `cbor:"2,keyasint"`           // of the sleeping shards that the sender leads, with their terms
	SentAt      int64  `cbor:"3,keyasint"`           // the sender's clock in nanoseconds, echoed
	Echo        int64  `cbor:"4,keyasint,omitempty"` // the receiver's last Sent
	EchoDelay   int64  `cbor:"5,keyasint,omitempty"` // nanoseconds between its arrival and this beat

	// Only in a circle of level 2: a box of level 1 refuses the whole frame.
	Watermarks *watermark.Update `cbor:"6,keyasint,omitempty"`
}

func (f frame) isEmpty() bool {
	return f.Heartbeat == nil && f.maxListLen() == 0
}

// maxListLen is the length of the longest list.
func (f frame) maxListLen() int {
	return max(len(f.Raft), len(f.Sleep), len(f.Wake), len(f.SnapshotFailures), len(f.ProgressRequests), len(f.ProgressReports), len(f.MembershipQueries), len(f.RemovalNotices))
}

func encodeFrame(f *frame) []byte { return wire.MustMarshal(*f) }

func decodeFrame(b []byte) (frame, error) {
	var f frame
	if len(b) > maxFrameBytes {
		return f, fmt.Errorf("frame of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err := wire.Unmarshal(b, &f); err != nil {
		return f, fmt.Errorf("frame: %w", err)
	}
	if f.maxListLen() > maxFrameMessages {
		return f, fmt.Errorf("frame: %w", wire.ErrTooLarge)
	}
	return f, nil
}

func decodeRaft(b []byte) (*pb.Message, error) {
	m := &pb.Message{}
	if err := proto.Unmarshal(b, m); err != nil {
		return nil, fmt.Errorf("raft message: %w", err)
	}
	return m, nil
}
