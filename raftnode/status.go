package raftnode

import (
	"redhen/provision/ident"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/maintenance/scrub"
)

// Status is what one box knows of itself at one moment.
type Status struct {
	Box         ident.BoxID       `cbor:"1,keyasint"`
	Time        int64             `cbor:"2,keyasint"`
	Boxes       []BoxStatus       `cbor:"3,keyasint,omitempty"` // the others, sorted
	Shards      []ShardStatus     `cbor:"4,keyasint,omitempty"` // sorted; those with a replica or unsettled writes here
	ChunkCount  int               `cbor:"5,keyasint,omitempty"` // number of them here
	ChunkBytes  int64             `cbor:"6,keyasint,omitempty"` // of them
	Maintenance MaintenanceStatus `cbor:"7,keyasint"`
	Quota       QuotaStatus       `cbor:"8,keyasint,omitzero"` // sent from level 2 on
}

// BoxStatus is how another box is seen from here.
type BoxStatus struct {
	Box         ident.BoxID `cbor:"1,keyasint"`
	Online      bool        `cbor:"2,keyasint,omitempty"`
	OnlineSince int64       `cbor:"3,keyasint,omitempty"` // heard without a break since, milliseconds; zero when silent
	LastSeen    int64       `cbor:"4,keyasint,omitempty"` // last heard; zero when not since the start
	RTT         int64       `cbor:"5,keyasint,omitempty"` // round trip of the last beat in microseconds
}

// ShardStatus is how one shard is seen from here.
type ShardStatus struct {
	Shard             ident.ShardID   `cbor:"1,keyasint"`
	Replica           ident.ReplicaID `cbor:"2,keyasint,omitempty"` // here; zero: none
	Leader            ident.BoxID     `cbor:"3,keyasint,omitempty"`
	IsLeader          bool            `cbor:"4,keyasint,omitempty"`
	Asleep            bool            `cbor:"5,keyasint,omitempty"`
	Term              uint64          `cbor:"6,keyasint,omitempty"`
	Applied           uint64          `cbor:"7,keyasint,omitempty"`
	Partitioned       bool            `cbor:"8,keyasint,omitempty"`
	MissingChunks     bool            `cbor:"9,keyasint,omitempty"`  // chunks are missing here
	PendingWrites     int             `cbor:"10,keyasint,omitempty"` // writes accepted here that are not settled
	JournaledWrites   int             `cbor:"11,keyasint,omitempty"` // of them, those answered as kept here
	Members           []MemberStatus  `cbor:"12,keyasint,omitempty"`
	FailureReason     string          `cbor:"13,keyasint,omitempty"` // why the replica here stopped
	HousekeepingError string          `cbor:"14,keyasint,omitempty"` // what goes wrong in its housekeeping
	Repairs           int             `cbor:"15,keyasint,omitempty"` // damage made good since the start: chunks and what follows

	// Of Mended: a state file that was fetched again, and a lost log that cost the replica its number.
	StateRepairs int `cbor:"16,keyasint,omitempty"`
	LogRepairs   int `cbor:"17,keyasint,omitempty"`

	SalvagedLogs    int    `cbor:"18,keyasint,omitempty"` // of Renumbered: nobody else had what the log said, and a part of it may be lost
	QuarantinedFile string `cbor:"19,keyasint,omitempty"` // a journal that was damaged, and is kept under this name

	// Known at the box itself alone.
	JournalRepaired bool     `cbor:"-"` // a copy of the journal was damaged, and the other one had everything
	UnsentNames     []string `cbor:"-"` // see outbox.Status.FileNames

	Rollback     RollbackStatus  `cbor:"30,keyasint,omitzero"`  // sent from level 2 on
	LimitReached quota.LimitKind `cbor:"31,keyasint,omitempty"` // what leaves no room here for one more chunk of it; from level 2 on
}

// MemberStatus is one replica of a shard. What it has is known at the leader only.
type MemberStatus struct {
	Replica       ident.ReplicaID `cbor:"1,keyasint"`
	Box           ident.BoxID     `cbor:"2,keyasint"`
	Voter         bool            `cbor:"3,keyasint,omitempty"`
	Online        bool            `cbor:"4,keyasint,omitempty"`
	EntriesBehind uint64          `cbor:"5,keyasint,omitempty"` // entries
	MissingChunks bool            `cbor:"6,keyasint,omitempty"`
	ProgressKnown bool            `cbor:"7,keyasint,omitempty"` // Behind and Owes are known here, and its state was compared
}

// IsComplete reports whether the member has every entry and every chunk.
func (m MemberStatus) IsComplete() bool {
	return m.ProgressKnown && m.EntriesBehind == 0 && !m.MissingChunks
}

// RollbackStatus says what a disk that forgot, here or elsewhere, has done to one replica since the start.
type RollbackStatus struct {
	RolledBack        bool `cbor:"1,keyasint,omitempty"` // it began with less than it once had
	StillBehind       bool `cbor:"2,keyasint,omitempty"` // and has not caught up
	Unrecoverable     bool `cbor:"3,keyasint,omitempty"` // and no other box has the rest
	Diverged          bool `cbor:"4,keyasint,omitempty"` // its state was not that of the others
	HasUnmergedBranch bool `cbor:"5,keyasint,omitempty"` // and what only it has is not home yet
}

// MaintenanceStatus is what the upkeep of this box came to.
type MaintenanceStatus struct {
	Scrub           scrub.Status `cbor:"1,keyasint"`
	PendingGarbage  int          `cbor:"2,keyasint,omitempty"` // chunks that nothing seems to need, and that still wait
	RemovedChunks   int          `cbor:"3,keyasint,omitempty"` // since the start
	GCBlockedReason string       `cbor:"4,keyasint,omitempty"` // why nothing may be removed; empty: it may
}
