package confstate

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// Table 0x01 of a shard's state is reserved for raftnode. It stores the membership that is in
// effect at the applied index. Snapshots include it like the rest of the state.
var (
	keyConfState = []byte{0x01, 'c'}
	keyMembers   = []byte{0x01, 'm'}
	keyEra       = []byte{0x01, 'e'}
)

// ReadMembership loads the membership from a shard's state. If none is stored, the result has no members.
func ReadMembership(r kv.Reader) (Membership, error) {
	m := EmptyMembership()
	if err := proto.Unmarshal(r.Get(keyConfState), m.RaftConf); err != nil {
		return m, fmt.Errorf("members: %w", err)
	}
	if b := r.Get(keyMembers); b != nil {
		if err := wire.Unmarshal(b, &m.BoxByReplica); err != nil {
			return m, fmt.Errorf("members: %w", err)
		}
	}
	if b := r.Get(keyEra); len(b) == 8 {
		m.Era = binary.BigEndian.Uint64(b)
	}
	return m, nil
}

// Write stores the membership in a shard's state. The encoding is deterministic, so every box
// writes the same bytes.
func (m Membership) Write(tx kv.Writer) error {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m.RaftConf)
	if err != nil {
		return fmt.Errorf("members: %w", err)
	}
	tx.Put(keyConfState, b)
	tx.Put(keyMembers, wire.MustMarshal(m.BoxByReplica))
	if m.Era > 0 {
		tx.Put(keyEra, binary.BigEndian.AppendUint64(nil, m.Era))
	}
	return nil
}
