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

// View provides read-only queries on the circle state. Results belong to the caller. A record that
// cannot be decoded is treated as missing and is reported by [View.Err].
type View struct {
	r                  kv.Reader
	rosterCache        *rosterCache
	cache              *recordCache // nil unless the view is a [StateMachine.CachedView]
	firstCorruptionErr *error
}

// Err returns an error that wraps ErrCorruptRecord and names the first record that could not be
// decoded. It returns nil if there was none.
func (v View) Err() error { return *v.firstCorruptionErr }

func (v View) reportCorruption(key []byte, err error) {
	if *v.firstCorruptionErr == nil {
		*v.firstCorruptionErr = fmt.Errorf("%w %x: %v", ErrCorruptRecord, key, err)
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

func (v View) readMeta() stateMeta {
	m, _ := readRecord[stateMeta](v, metaKey())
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

// Roster returns the roster, which says which boxes belong to the circle. It returns nil before the
// circle is created.
func (v View) Roster() *roster.State {
	s, err := v.rosterCache.load(v, v.readMeta().RosterLen)
	if err != nil {
		v.reportCorruption([]byte{tableRoster}, err)
	}
	return s
}

// RosterChanges returns at most limit changes of the roster chain, starting at position from. The
// first change has position zero.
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

// Account returns the account with the given ID, even if it was removed.
func (v View) Account(id ident.AccountID) (Account, bool) {
	return readRecord[Account](v, accountKey(id))
}

// IsRemovedAccount returns the IsRemoved field of an account without copying its record.
func (v View) IsRemovedAccount(id ident.AccountID) bool {
	a, _ := peekRecord[Account](v, accountKey(id))
	return a.IsRemoved
}

// AccountByName returns the account with the given login name. It never returns a removed account.
func (v View) AccountByName(name string) (Account, bool) {
	id := v.r.Get(accountNameKey(name))
	if id == nil {
		return Account{}, false
	}
	return v.Account(ident.AccountID(id))
}

// Accounts returns all accounts, including removed ones, ordered by ID.
func (v View) Accounts() []Account { return readRecords[Account](v, []byte{tableAccounts}) }

// Space returns the space with the given shard ID.
func (v View) Space(id ident.ShardID) (Space, bool) {
	return readRecord[Space](v, spaceKey(id))
}

// SpaceByName returns the space with the given name.
func (v View) SpaceByName(name string) (Space, bool) {
	b := v.r.Get(spaceNameKey(name))
	if len(b) != 8 {
		return Space{}, false
	}
	return v.Space(ident.ShardID(binary.BigEndian.Uint64(b)))
}

// Spaces returns all spaces, ordered by shard ID.
func (v View) Spaces() []Space { return readRecords[Space](v, []byte{tableSpaces}) }

// SpacesWhere is like [View.Spaces], but copies only the spaces that match. matches must neither modify
// nor keep its argument.
func (v View) SpacesWhere(matches func(Space) bool) []Space {
	return readMatchingRecords(v, []byte{tableSpaces}, matches)
}

// Placement returns the placement of a shard, which lists the boxes that should hold it.
func (v View) Placement(id ident.ShardID) (Placement, bool) {
	return readRecord[Placement](v, placementKey(id))
}

// Placements yields the placement of every shard, starting with the circle shard.
func (v View) Placements() iter.Seq2[ident.ShardID, Placement] {
	return func(yield func(ident.ShardID, Placement) bool) {
		for key := range v.r.Scan([]byte{tablePlacements}, nil) {
			p, ok := readRecord[Placement](v, key)
			if ok && len(key) == 9 && !yield(ident.ShardID(binary.BigEndian.Uint64(key[1:])), p) {
				return
			}
		}
	}
}

// BoxSettings returns the settings of a box, or the zero value if none are stored.
func (v View) BoxSettings(box ident.BoxID) BoxSettings {
	s, _ := readRecord[BoxSettings](v, boxSettingsKey(box))
	return s
}

// Petitions returns the roster changes that are waiting for signatures.
func (v View) Petitions() []Petition { return allRecords[Petition](v, tablePetitions) }

// Invite returns the open invite whose secret has the given hash. The caller must check ExpiresAt.
func (v View) Invite(hash [32]byte) (Invite, bool) {
	var i Invite
	ok := v.get(inviteKey(hash), &i)
	return i, ok
}

// Invites returns all open invites.
func (v View) Invites() []Invite { return allRecords[Invite](v, tableInvites) }

// Events returns at most limit of the latest events, newest first.
func (v View) Events(limit int) (list []Event) {
	for n := v.readMeta().NextEventSeq; n > 0 && len(list) < limit; n-- {
		e, ok := readRecord[Event](v, eventKey(n-1))
		if !ok {
			break
		}
		list = append(list, e)
	}
	return list
}

// allEventsKey is the key under which the whole event log is derived.
type allEventsKey struct{}

// EventsWhere is like [View.Events] for the whole log, but copies only the events that match. matches
// must neither modify nor keep its argument.
func (v View) EventsWhere(matches func(Event) bool) (list []Event) {
	for _, e := range Derive(v, allEventsKey{}, func(v View) []Event { return v.Events(MaxEvents) }) {
		if matches(e) {
			list = append(list, e)
		}
	}
	return ownCopy(v, list)
}

// StoredFormatLevel returns the stored format level, which every active box can read in both stored and
// transmitted data. Zero stands for the level of the first release.
func (v View) StoredFormatLevel() uint64 { return v.readMeta().FormatLevel }

// CommandOutcome returns the outcome of a command if it is among the last MaxRememberedCommands.
func (v View) CommandOutcome(id [16]byte) (Outcome, bool) {
	var r outcomeRow
	ok := v.get(outcomeKey(id), &r)
	return r.Outcome, ok
}
