package catalog

import (
	"encoding/binary"

	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// The tables of a space by the first byte of their keys (0x10–0x3f are the
// catalog's). Numbers in keys are big-endian, so that they sort.
const (
	tableMeta        = 0x10 // → meta
	tableLocations   = 0x11 // node → node
	tableNames       = 0x12 // directory, folded name → Entry without content
	tableContents    = 0x13 // node → manifest.Content; none for an empty file
	tableVersions    = 0x14 // node, number → Version that was replaced
	tableTrash       = 0x15 // inverted time, node → Removed; the latest first
	tableExpiry      = 0x16 // time, key in another table → nothing
	tableOutcomes    = 0x17 // incarnation of a box, number → Outcome
	tableDedupFloors = 0x18 // incarnation of a box → number
	tableRedirects   = 0x19 // write → landing
	tableNodeAliases = 0x1a // node that a write would have made → node used instead
	tableLocks       = 0x1b // node → Lock
	tableLockTokens  = 0x1c // token → node
	tablePurgeQueue  = 0x1d // node whose entries or versions are being purged → nothing
	tableDigests     = 0x1e // directory → Digest
	tableRenumbered  = 0x1f // node that got a number at the switch → nothing, for 30 days
	tableArrivals    = 0x20 // directory → arrivals
)

// catalogMeta counts what the tables hold.
type catalogMeta struct {
	Time      int64 `cbor:"1,keyasint,omitempty"` // Clock.Time
	Stats     Stats `cbor:"2,keyasint,omitzero"`
	LockCount int64 `cbor:"3,keyasint,omitempty"` // rows of tableLocks, expired ones too
	// NextExpiry is when something expires at the earliest; 0: nothing will.
	NextExpiry    int64 `cbor:"4,keyasint,omitempty"`
	PurgeQueueLen int64 `cbor:"5,keyasint,omitempty"` // rows of tablePurgeQueue

	// All that follows is zero at level 1.
	Level          uint64 `cbor:"6,keyasint,omitempty"`
	Date           int64  `cbor:"7,keyasint,omitempty"`  // Clock.Date
	DigestSeed     Digest `cbor:"8,keyasint,omitzero"`   // of the digests that have no row
	ConvertCursor  []byte `cbor:"9,keyasint,omitempty"`  // the key of tableNames at which the conversion goes on; nil: it is done
	ConvertedNames int64  `cbor:"10,keyasint,omitempty"` // FormatState.ConvertedNames
}

// nodeLocation says where a node is.
type nodeLocation struct {
	Dir   NodeID `cbor:"1,keyasint,omitzero"`
	Name  string `cbor:"2,keyasint,omitempty"`
	IsDir bool   `cbor:"3,keyasint,omitempty"`
	// RemovedAt is the time in tableTrash; 0: it stands in tableNames. Then what is
	// in it still hangs under it.
	RemovedAt int64 `cbor:"4,keyasint,omitempty"`
}

func metaKey() []byte                  { return []byte{tableMeta} }
func locationKey(n NodeID) []byte      { return nodeIDKey(tableLocations, n, 0) }
func contentKey(n NodeID) []byte       { return nodeIDKey(tableContents, n, 0) }
func aliasKey(n NodeID) []byte         { return nodeIDKey(tableNodeAliases, n, 0) }
func lockKey(n NodeID) []byte          { return nodeIDKey(tableLocks, n, 0) }
func digestKey(n NodeID) []byte        { return nodeIDKey(tableDigests, n, 0) }
func purgeQueueKey(n NodeID) []byte    { return nodeIDKey(tablePurgeQueue, n, 0) }
func versionsPrefix(n NodeID) []byte   { return nodeIDKey(tableVersions, n, 4) }
func lockTokenKey(token string) []byte { return append([]byte{tableLockTokens}, token...) }

func nodeIDKey(table byte, n NodeID, extraCap int) []byte {
	return append(append(make([]byte, 0, 17+extraCap), table), n[:]...)
}

func versionKey(n NodeID, number uint32) []byte {
	return binary.BigEndian.AppendUint32(versionsPrefix(n), number)
}

func nameKey(dir NodeID, folded string) []byte {
	return append(nodeIDKey(tableNames, dir, len(folded)), folded...)
}

func trashKey(at int64, n NodeID) []byte {
	b := append(make([]byte, 0, 25), tableTrash)
	return append(binary.BigEndian.AppendUint64(b, ^uint64(at)), n[:]...)
}

func expiryKey(at int64, key []byte) []byte {
	b := append(make([]byte, 0, 9+len(key)), tableExpiry)
	return append(binary.BigEndian.AppendUint64(b, uint64(at)), key...)
}

// writeKey has the box behind its length, so that no incarnation is the prefix of another.
func writeKey(table byte, id WriteID) []byte {
	return binary.BigEndian.AppendUint64(incarnationKey(table, id), id.Seq)
}

func incarnationKey(table byte, id WriteID) []byte {
	b := append(make([]byte, 0, 18+len(id.Box)), table, byte(len(id.Box)))
	return binary.BigEndian.AppendUint64(append(b, id.Box...), id.Incarnation)
}

func encode(record any) []byte { return wire.MustMarshal(record) }

func decode(key, b []byte, record any) {
	if err := wire.Unmarshal(b, record); err != nil {
		kv.PanicInvalidRecord("catalog record %x: %v", key, err)
	}
}
