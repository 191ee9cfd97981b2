package raftnode

import (
	"redhen/provision/ident"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/maintenance/scrub"
)

// Status is what one box knows of itself at one moment.
type Status struct {
	Box    ident.BoxID   `cbor:"1,keyasint"`
	Time   int64         `cbor:"2,keyasint"`
	Boxes  []BoxStatus   `cbor:"3,keyasint,omitempty"` // the others, sorted
	Shards []ShardStatus `cbor:"4,keyasint,omitempty"` // sorted; those with a replica or unsettled writes here
	Chunks int           `cbor:"5,keyasint,omitempty"` // number of them here
	Bytes  int64         `cbor:"6,keyasint,omitempty"` // of them
	Care   CareStatus    `cbor:"7,keyasint"`
	Room   RoomStatus    `cbor:"8,keyasint,omitzero"` // sent from level 2 on
}

// BoxStatus is how another box is seen from here.
type BoxStatus struct {
	Box   ident.BoxID `cbor:"1,keyasint"`
	Alive bool        `cbor:"2,keyasint,omitempty"`
	Since int64       `cbor:"3,keyasint,omitempty"` // heard without a break since, milliseconds; zero when silent
	Last  int64       `cbor:"4,keyasint,omitempty"` // last heard; zero when not since the start
	RTT   int64       `cbor:"5,keyasint,omitempty"` // round trip of the last beat in microseconds
}

// ShardStatus is how one shard is seen from here.
type ShardStatus struct {
	Shard     ident.ShardID   `cbor:"1,keyasint"`
	Replica   ident.ReplicaID `cbor:"2,keyasint,omitempty"` // here; zero: none
	Leader    ident.BoxID     `cbor:"3,keyasint,omitempty"`
	Leads     bool            `cbor:"4,keyasint,omitempty"`
	Asleep    bool            `cbor:"5,keyasint,omitempty"`
	Term      uint64          `cbor:"6,keyasint,omitempty"`
	Applied   uint64          `cbor:"7,keyasint,omitempty"`
	Apart     bool            `cbor:"8,keyasint,omitempty"`
	Owes      bool            `cbor:"9,keyasint,omitempty"`  // chunks are missing here
	Pending   int             `cbor:"10,keyasint,omitempty"` // writes accepted here that are not settled
	Journaled int             `cbor:"11,keyasint,omitempty"` // of them, those answered as kept here
	Members   []MemberStatus  `cbor:"12,keyasint,omitempty"`
	Failed    string          `cbor:"13,keyasint,omitempty"` // why the replica here stopped
	Trouble   string          `cbor:"14,keyasint,omitempty"` // what goes wrong in its housekeeping
	Mended    int             `cbor:"15,keyasint,omitempty"` // damage made good since the start: chunks and what follows

	// Of Mended: a state file that was fetched again, and a lost log that cost the replica its number.
	Rebuilt    int `cbor:"16,keyasint,omitempty"`
	Renumbered int `cbor:"17,keyasint,omitempty"`

	Salvaged int    `cbor:"18,keyasint,omitempty"` // of Renumbered: nobody else had what the log said, and a part of it may be lost
	Damaged  string `cbor:"19,keyasint,omitempty"` // a journal that was damaged, and is kept under this name

	// Known at the box itself alone.
	Recopied bool     `cbor:"-"` // a copy of the journal was damaged, and the other one had everything
	Unsent   []string `cbor:"-"` // see outbox.Status.Names

	Card  CardStatus  `cbor:"30,keyasint,omitzero"`  // sent from level 2 on
	Bound quota.Bound `cbor:"31,keyasint,omitempty"` // what leaves no room here for one more chunk of it; from level 2 on
}

// MemberStatus is one replica of a shard. What it has is known at the leader only.
type MemberStatus struct {
	Replica ident.ReplicaID `cbor:"1,keyasint"`
	Box     ident.BoxID     `cbor:"2,keyasint"`
	Voter   bool            `cbor:"3,keyasint,omitempty"`
	Alive   bool            `cbor:"4,keyasint,omitempty"`
	Behind  uint64          `cbor:"5,keyasint,omitempty"` // entries
	Owes    bool            `cbor:"6,keyasint,omitempty"`
	Known   bool            `cbor:"7,keyasint,omitempty"` // Behind and Owes are known here, and its state was compared
}

// Complete reports whether the member has every entry and every chunk.
func (m MemberStatus) Complete() bool { return m.Known && m.Behind == 0 && !m.Owes }

// CardStatus says what a disk that forgot, here or elsewhere, has done to one replica since the start.
type CardStatus struct {
	Forgot  bool `cbor:"1,keyasint,omitempty"` // it began with less than it once had
	Behind  bool `cbor:"2,keyasint,omitempty"` // and has not caught up
	Nowhere bool `cbor:"3,keyasint,omitempty"` // and no other box has the rest
	Parted  bool `cbor:"4,keyasint,omitempty"` // its state was not that of the others
	Branch  bool `cbor:"5,keyasint,omitempty"` // and what only it has is not home yet
}

// CareStatus is what the upkeep of this box came to.
type CareStatus struct {
	Scrub   scrub.Status `cbor:"1,keyasint"`
	Waiting int          `cbor:"2,keyasint,omitempty"` // chunks that nothing seems to need, and that still wait
	Removed int          `cbor:"3,keyasint,omitempty"` // since the start
	Blocked string       `cbor:"4,keyasint,omitempty"` // why nothing may be removed; empty: it may
}
