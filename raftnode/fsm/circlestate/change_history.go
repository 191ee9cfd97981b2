package circlestate

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"redhen/provision/ident"
)

// maxHistoryLen is how many changes of one matter are remembered.
const maxHistoryLen = 32

// ChangeHistory holds marks of the last changes of one matter, such as what one person may do in
// one space, the oldest first. By it two sides of a circle that parted know, without a
// clock, which has seen what the other did.
type ChangeHistory []uint64

// BranchHistory is in a command that Branch made, and in no other.
type BranchHistory struct {
	// IfLastChange is the last mark that the circle had; after any other the outcome is Changed.
	IfLastChange uint64 `cbor:"1,keyasint,omitempty"`
	// Changes is that of the branch. The circle has seen those changes from then on.
	Changes ChangeHistory `cbor:"2,keyasint,omitempty"`
}

func (b *BranchHistory) check() error {
	if b != nil && len(b.Changes) > maxHistoryLen {
		return errOutOfBounds
	}
	return nil
}

// The matters of a space that have a trail. It stays when the member or the link is gone.
const (
	settingSoftDelete = 'e'
	settingLink       = 'l' // and the hash
	settingMember     = 'm' // and the account
	settingOwner      = 'o'
	settingSite       = 's'
)

func historyKey(space ident.ShardID, setting byte, subject string) []byte {
	return append(append(numberKey(tableChangeHistories, uint64(space)), setting), subject...)
}

func (v View) changeHistory(key []byte) (t ChangeHistory) {
	v.get(key, &t)
	return t
}

// last is zero where nothing was ever changed.
func (t ChangeHistory) last() uint64 {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1]
}

// recordChange adds this command to a trail. Only what was brought can be refused.
func (t *txn) recordChange(key []byte, b *BranchHistory) ResultCode {
	history := t.changeHistory(key)
	if b != nil {
		if b.IfLastChange != history.last() {
			return VersionConflict
		}
		history = slices.DeleteFunc(history, func(m uint64) bool { return slices.Contains(b.Changes, m) })
		history = append(history, b.Changes...)
	}
	sum := sha256.Sum256(t.cmd.ID[:])
	history = append(history, binary.BigEndian.Uint64(sum[:]))
	t.put(key, history[max(0, len(history)-maxHistoryLen):])
	return Done
}

// hasSeen reports whether the last change of another trail is known to this one.
func (t ChangeHistory) hasSeen(o ChangeHistory) bool {
	return len(o) == 0 || slices.Contains(t, o.last())
}

// historySubjects returns the members or the links that a space has or had.
func (v View) historySubjects(space ident.ShardID, setting byte) (list []string) {
	prefix := historyKey(space, setting, "")
	for key := range v.r.Scan(prefix, nil) {
		list = append(list, string(key[len(prefix):]))
	}
	return list
}
