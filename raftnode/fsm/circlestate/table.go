package circlestate

import (
	"encoding/binary"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// The tables of the circle shard by the first byte of their keys (0x40–0x7f are
// the directory's). Numbers in keys are big-endian, so that they sort.
const (
	tableMeta         = 0x40
	tableRoster       = 0x41 // position → rosterRow
	tableAccounts     = 0x42 // account ID → Account
	tableAccountNames = 0x43 // name → account ID
	tableSpaces       = 0x44 // shard → Space
	tableSpaceNames   = 0x45 // name → shard
	tablePlacements   = 0x46 // shard → Placement
	tableBoxSettings  = 0x47 // box ID → BoxSettings
	tableInvites      = 0x48 // hash → Invite
	tablePetitions    = 0x49 // SHA-256 of the change's body → Petition
	tableEvents       = 0x4a // number → Entry
	tableOutcomes     = 0x4b // command ID → remembered
	tableCommandOrder = 0x4c // number → command ID
	tableSealedValues = 0x58 // name → Sealed
	tableLeases       = 0x59 // name → Lease
	tableSealedTotals = 0x5a // sealedTotals

	// From level 2 on.
	tablePendingKeys     = 0x57 // account ID → PendingKeeperKey
	tableLinks           = 0x4d // shard, hash → Link
	tableLinkHashes      = 0x4e // hash → shard
	tableDomains         = 0x4f // domain → shard
	tableChangeHistories = 0x50 // shard, matter → Trail
	tablePurgedSpaces    = 0x51 // shard → shard
	tableCircleSplits    = 0x60 // number of the change → Parting
	tableSideChoices     = 0x61 // account ID → Side
	tablePendingMerge    = 0x70 // Engagement
	tableCompletedMerges = 0x71 // number → Marriage

	// From level 3 on.
	tableCredentialOrigins = 0x72 // kind, account ID, ID → Origin
)

// stateMeta counts what the tables hold.
type stateMeta struct {
	// RosterLen is the length of the chain.
	RosterLen uint64 `cbor:"1,keyasint,omitempty"`
	// NextEvent and Commands number the next rows.
	NextEvent    uint64 `cbor:"2,keyasint,omitempty"`
	NextCommand  uint64 `cbor:"3,keyasint,omitempty"`
	AccountCount uint64 `cbor:"4,keyasint,omitempty"` // not removed
	SpaceCount   uint64 `cbor:"5,keyasint,omitempty"`
	InviteCount  uint64 `cbor:"6,keyasint,omitempty"`
	// PetitionCount counts open ones.
	PetitionCount uint64 `cbor:"7,keyasint,omitempty"`
	// FormatLevel is the level that every active box can read. It never falls.
	FormatLevel uint64 `cbor:"8,keyasint,omitempty"`
}

// rosterRow holds a change and the head of the chain after it, so that a longer
// chain is known to extend one that was verified before.
type rosterRow struct {
	Change roster.Change `cbor:"1,keyasint"`
	Head   [32]byte      `cbor:"2,keyasint"`
}

type outcomeRow struct {
	Outcome Outcome `cbor:"1,keyasint"`
}

func metaKey() []byte                       { return []byte{tableMeta} }
func rosterKey(n uint64) []byte             { return numberKey(tableRoster, n) }
func accountKey(id ident.AccountID) []byte  { return textKey(tableAccounts, string(id)) }
func accountNameKey(name string) []byte     { return textKey(tableAccountNames, name) }
func spaceKey(id ident.ShardID) []byte      { return numberKey(tableSpaces, uint64(id)) }
func spaceNameKey(name string) []byte       { return textKey(tableSpaceNames, name) }
func placementKey(id ident.ShardID) []byte  { return numberKey(tablePlacements, uint64(id)) }
func boxSettingsKey(id ident.BoxID) []byte  { return textKey(tableBoxSettings, string(id)) }
func inviteKey(hash [32]byte) []byte        { return append([]byte{tableInvites}, hash[:]...) }
func petitionKey(hash [32]byte) []byte      { return append([]byte{tablePetitions}, hash[:]...) }
func eventKey(n uint64) []byte              { return numberKey(tableEvents, n) }
func outcomeKey(id [16]byte) []byte         { return append([]byte{tableOutcomes}, id[:]...) }
func commandOrderKey(n uint64) []byte       { return numberKey(tableCommandOrder, n) }
func textKey(table byte, s string) []byte   { return append([]byte{table}, s...) }
func numberKey(table byte, n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{table}, n) }

func encode(record any) []byte { return wire.MustMarshal(record) }
