package circlestate

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"redhen/provision/ident"
)

// maxHistoryLen is how many changes of one setting are remembered.
const maxHistoryLen = 32

// ChangeHistory holds the IDs of the latest changes to one setting, such as one user's permission
// in one space, oldest first. It lets two diverged sides of a circle determine, without a clock,
// which side has seen the other's changes.
type ChangeHistory []uint64

// BranchHistory carries the change history that a diverged copy of the circle state has for one
// setting. It is set only in commands that [BranchMergeCommands] generates to merge that copy back.
type BranchHistory struct {
	// IfLastChangeID is the ID of the last change to the setting that the circle had when the
	// command was generated. If the setting has changed since, the command fails with
	// VersionConflict.
	IfLastChangeID uint64 `cbor:"1,keyasint,omitempty"`
	// ChangeIDs lists the latest changes to the setting in the diverged circle state. Once the
	// command is applied, the circle counts those changes as seen.
	ChangeIDs ChangeHistory `cbor:"2,keyasint,omitempty"`
}

func (b *BranchHistory) check() error {
	if b != nil && len(b.ChangeIDs) > maxHistoryLen {
		return errOutOfBounds
	}
	return nil
}

// The settings of a space that have a change history. A history is kept after its member or share
// link is removed.
const (
	settingBucket     = 'b'
	settingSoftDelete = 'e'
	settingLink       = 'l' // followed by the link's hash
	settingMember     = 'm' // followed by the account ID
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

// lastChangeID returns the ID of the latest change, or zero if the setting was never changed.
func (h ChangeHistory) lastChangeID() uint64 {
	if len(h) == 0 {
		return 0
	}
	return h[len(h)-1]
}

// recordChange appends the current command to the change history of one setting, which is stored
// under key. The argument b is nil unless the command merges a change from a diverged circle state.
// In that case recordChange fails if the setting has changed since the command was generated.
// Otherwise it always succeeds.
func (t *txn) recordChange(key []byte, b *BranchHistory) ResultCode {
	history := t.changeHistory(key)
	if b != nil {
		if b.IfLastChangeID != history.lastChangeID() {
			return VersionConflict
		}
		history = slices.DeleteFunc(history, func(m uint64) bool { return slices.Contains(b.ChangeIDs, m) })
		history = append(history, b.ChangeIDs...)
	}
	t.appendChange(key, history)
	return Done
}

// appendChange stores history under key, followed by the current command.
func (t *txn) appendChange(key []byte, history ChangeHistory) {
	history = append(history, changeID(t.cmd.ID))
	t.put(key, history[max(0, len(history)-maxHistoryLen):])
}

func changeID(commandID [16]byte) uint64 {
	sum := sha256.Sum256(commandID[:])
	return binary.BigEndian.Uint64(sum[:])
}

// splitChangeID returns the ID under which [StateMachine.RefoundAsSeparateCircle] records that it
// dropped a share link. That operation is not a command, so its command ID is zero.
func splitChangeID() uint64 { return changeID([16]byte{}) }

// hasSeen reports whether the history h contains the last change in the history o, which means that
// the circle state with h already knows the changes in o.
func (h ChangeHistory) hasSeen(o ChangeHistory) bool {
	return len(o) == 0 || slices.Contains(h, o.lastChangeID())
}

// countUnseenBy returns the number of changes in h after the last one that the history o has too.
func (h ChangeHistory) countUnseenBy(o ChangeHistory) (n int) {
	for _, id := range slices.Backward(h) {
		if slices.Contains(o, id) {
			break
		}
		n++
	}
	return n
}

// membersOrLinksWithHistory returns the account IDs (if setting is settingMember) or share link
// hashes (if it is settingLink) that have a change history in a space. The result includes removed
// members and deleted links.
func (v View) membersOrLinksWithHistory(space ident.ShardID, setting byte) (list []string) {
	prefix := historyKey(space, setting, "")
	for key := range v.r.Scan(prefix, nil) {
		list = append(list, string(key[len(prefix):]))
	}
	return list
}
