package circlestate

import (
	"encoding/binary"
	"fmt"
	"iter"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// View reads the directory. What it returns is the caller's own. A record that
// cannot be decoded counts as missing and is told by Err.
type View struct {
	r        kv.Reader
	rosters  *rosterCache
	firstErr *error
}

// Err returns ErrCorruptRecord with the first record that could not be read, nil when
// there was none.
func (v View) Err() error { return *v.firstErr }

func (v View) reportCorruption(key []byte, err error) {
	if *v.firstErr == nil {
		*v.firstErr = fmt.Errorf("%w %x: %v", ErrCorruptRecord, key, err)
	}
}

func (v View) has(key []byte) bool { return v.r.Get(key) != nil }

func (v View) countKeys(prefix []byte) (n int) {
	for range v.r.Scan(prefix, nil) {
		n++
	}
	return n
}

func (v View) get(key []byte, record any) bool {
	b := v.r.Get(key)
	if b == nil {
		return false
	}
	return v.decode(key, b, record)
}

func (v View) decode(key, b []byte, record any) bool {
	if err := wire.Unmarshal(b, record); err != nil {
		v.reportCorruption(key, err)
		return false
	}
	return true
}

func (v View) readMeta() (m stateMeta) {
	v.get(metaKey(), &m)
	return m
}

func scanTable[T any](v View, table byte) iter.Seq2[[]byte, T] {
	return func(yield func([]byte, T) bool) {
		for key, b := range v.r.Scan([]byte{table}, nil) {
			var record T
			if v.decode(key, b, &record) && !yield(key[1:], record) {
				return
			}
		}
	}
}

func allRecords[T any](v View, table byte) (list []T) {
	for _, record := range scanTable[T](v, table) {
		list = append(list, record)
	}
	return list
}

// Roster returns who belongs to the circle, nil before it is founded.
func (v View) Roster() *roster.State {
	s, err := v.rosters.load(v, v.readMeta().RosterLen)
	if err != nil {
		v.reportCorruption([]byte{tableRoster}, err)
	}
	return s
}

// RosterChanges returns the chain from position from (zero is the first change), at
// most limit changes.
func (v View) RosterChanges(from uint64, limit int) (list []roster.Change) {
	for key, b := range v.r.Scan([]byte{tableRoster}, rosterKey(from)) {
		var row rosterRow
		if len(list) == limit || !v.decode(key, b, &row) {
			break
		}
		list = append(list, row.Change)
	}
	return list
}

// Account returns an account by its ID, also a removed one.
func (v View) Account(id ident.AccountID) (Account, bool) {
	var a Account
	ok := v.get(accountKey(id), &a)
	return a, ok
}

// AccountByName returns the account with that login name; none is removed.
func (v View) AccountByName(name string) (Account, bool) {
	id := v.r.Get(accountNameKey(name))
	if id == nil {
		return Account{}, false
	}
	return v.Account(ident.AccountID(id))
}

// Accounts returns all accounts, also removed ones, ordered by ID.
func (v View) Accounts() []Account { return allRecords[Account](v, tableAccounts) }

// Space returns a space by its shard.
func (v View) Space(id ident.ShardID) (Space, bool) {
	var s Space
	ok := v.get(spaceKey(id), &s)
	return s, ok
}

// SpaceByName returns the space with that name.
func (v View) SpaceByName(name string) (Space, bool) {
	b := v.r.Get(spaceNameKey(name))
	if len(b) != 8 {
		return Space{}, false
	}
	return v.Space(ident.ShardID(binary.BigEndian.Uint64(b)))
}

// Spaces returns all spaces, ordered by shard.
func (v View) Spaces() []Space { return allRecords[Space](v, tableSpaces) }

// Placement returns which boxes hold a shard.
func (v View) Placement(id ident.ShardID) (Placement, bool) {
	var p Placement
	ok := v.get(placementKey(id), &p)
	return p, ok
}

// Placements yields the placement of every shard, the circle shard first.
func (v View) Placements() iter.Seq2[ident.ShardID, Placement] {
	return func(yield func(ident.ShardID, Placement) bool) {
		for key, p := range scanTable[Placement](v, tablePlacements) {
			if len(key) == 8 && !yield(ident.ShardID(binary.BigEndian.Uint64(key)), p) {
				return
			}
		}
	}
}

// BoxSettings returns what the keeper of a box decided, zero when nothing was.
func (v View) BoxSettings(box ident.BoxID) BoxSettings {
	var s BoxSettings
	v.get(boxSettingsKey(box), &s)
	return s
}

// Petitions returns the changes that wait for signatures.
func (v View) Petitions() []Petition { return allRecords[Petition](v, tablePetitions) }

// Invite returns an open invite by the hash of its secret; the caller judges Expires.
func (v View) Invite(hash [32]byte) (Invite, bool) {
	var i Invite
	ok := v.get(inviteKey(hash), &i)
	return i, ok
}

// Invites returns all open invites.
func (v View) Invites() []Invite { return allRecords[Invite](v, tableInvites) }

// Events returns the newest rows, at most limit, the newest first.
func (v View) Events(limit int) (list []Event) {
	for n := v.readMeta().NextEvent; n > 0 && len(list) < limit; n-- {
		var e Event
		if !v.get(eventKey(n-1), &e) {
			break
		}
		list = append(list, e)
	}
	return list
}

// StoredLevel returns the level of stored and sent formats that every active box can
// read; zero is the level of the first release.
func (v View) StoredLevel() uint64 { return v.readMeta().FormatLevel }

// Outcome returns what became of a command, if it is among the last MaxRememberedCommands.
func (v View) Outcome(id [16]byte) (Outcome, bool) {
	var r outcomeRow
	ok := v.get(outcomeKey(id), &r)
	return r.Outcome, ok
}
