// Package quota says how much of a box's disk each person may fill, and keeps count of what they have.
//
// The keeper of the box is bound by the disk alone. All others together are bound by the room that the keeper
// gives, and leave the last part of the disk free; each of them may have a bound of their own.
package quota

import (
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// Terms is what a keeper has decided. The zero value bounds nobody.
type Terms struct {
	Keeper ident.AccountID
	// Given is the bytes for all others together; zero: no bound. Unless Confirmed it holds only
	// from the moment at which they are found to have no more than that.
	Given     int64
	Confirmed bool
	// Room is the bytes for each account that has a bound.
	Room map[ident.AccountID]int64
	// Part: one byte in so many of the disk is the keeper's alone; zero: none.
	Part int64
}

// Counts reports whether the terms need to know who has what.
func (t Terms) Counts() bool { return t.Given > 0 || len(t.Room) > 0 }

func (t Terms) own(who ident.AccountID) bool { return who != "" && who == t.Keeper }

// Bound is what leaves somebody no more room. The numbers are sent.
type Bound uint8

// The bounds.
const (
	Disk        Bound = 1
	KeepersPart Bound = 2
	Given       Bound = 3
	Personal    Bound = 4
)

// ByWord reports whether the keeper can lift it with a figure.
func (b Bound) ByWord() bool { return b == Given || b == Personal }

// The errors of a disk that has room, but not for this person. Each is a chunk.ErrFull.
var (
	ErrKeepersPart = fmt.Errorf("%w but for its keeper's part", chunk.ErrFull)
	ErrGiven       = fmt.Errorf("%w as far as its keeper gives it", chunk.ErrFull)
)

func (b Bound) err(lacks int64) error {
	err := chunk.ErrFull
	if b == KeepersPart {
		err = ErrKeepersPart
	} else if b.ByWord() {
		err = ErrGiven
	}
	return fmt.Errorf("%w: %d bytes too many", err, lacks)
}

// Left is for how many more bytes somebody has room, and by which bound. It is below zero where that is exceeded.
type Left struct {
	Bytes int64
	By    Bound
	disk  int64 // is left for the keeper
}

// plenty is the room of a disk that does not tell.
const plenty = 1 << 60

// Lacks returns how many bytes must go for n more to have room.
func (l Left) Lacks(n int64) int64 { return max(0, min(n, plenty)-l.Bytes) }

// Spare returns a chunk.ErrFull when n more bytes are too many. Where the disk itself is too small, no keeper's word is blamed.
func (l Left) Spare(n int64) error {
	lacks := l.Lacks(n)
	switch {
	case lacks == 0:
		return nil
	case n > l.disk:
		return Disk.err(lacks)
	}
	return l.By.err(lacks)
}

func (l Left) within(bytes int64, by Bound) Left {
	if bytes < l.Bytes {
		return Left{bytes, by, l.disk}
	}
	return l
}
