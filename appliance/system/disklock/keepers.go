package disklock

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/board/disk/fscrypt"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// maxPasswordSlots limits how many keepers' passwords open one box. A wrong password costs a slow
// key derivation for every slot; see BenchmarkKeySlots_WrongPassword.
const maxPasswordSlots = 10

// keeperBoxes returns the boxes whose keepers may open the box me, sorted by house. The other houses
// come first, starting with the one after its own. In a circle with more keepers than slots, each
// house therefore opens different boxes.
func keeperBoxes(r *roster.State, me roster.Box) []roster.Box {
	boxes := slices.DeleteFunc(r.AllBoxes(), func(b roster.Box) bool {
		if me.Status.IsLockedOut() { // only the boxes that left in the same split are on its side
			return b.Status != me.Status || b.StatusRevision != me.StatusRevision
		}
		return b.Status != roster.StatusActive
	})
	slices.SortStableFunc(boxes, func(a, b roster.Box) int { return strings.Compare(string(a.House), string(b.House)) })
	next := max(0, slices.IndexFunc(boxes, func(b roster.Box) bool { return b.House > me.House }))
	return slices.Concat(boxes[next:], boxes[:next])
}

// chooseKeepers returns the keepers who get a key slot on the box me, in the order in which their
// slots are tried: its own keeper, the keeper who turned encryption on, one keeper of each other
// house, and then the rest. It leaves out former keepers and those without a password.
func chooseKeepers(r *roster.State, me roster.Box, enabledBy ident.AccountID, hasPassword func(ident.AccountID) bool) (ids []ident.AccountID) {
	add := func(id ident.AccountID) bool {
		ok := len(ids) < maxPasswordSlots && !slices.Contains(ids, id) && hasPassword(id)
		if ok {
			ids = append(ids, id)
		}
		return ok
	}
	add(me.KeeperID)
	boxes := keeperBoxes(r, me)
	if slices.ContainsFunc(boxes, func(b roster.Box) bool { return b.KeeperID == enabledBy }) {
		add(enabledBy)
	}
	hasSlot := map[ident.HouseID]bool{me.House: true}
	for _, b := range boxes {
		// mutant: reserve no key slot for another house
		hasSlot[b.House] = hasSlot[b.House] || add(b.KeeperID)
	}
	for _, b := range slices.Backward(boxes) { // the box's own house comes first
		add(b.KeeperID)
	}
	return ids
}

// keeperAccounts returns the accounts of [chooseKeepers]. It returns false if the circle state is
// unreadable, or lags so far behind the roster that it lacks the box's own keeper.
func (m *Manager) keeperAccounts(r *roster.State, me roster.Box) (keepers []circlestate.Account, ok bool) {
	err := m.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		hasPassword := func(id ident.AccountID) bool {
			a, _ := v.Account(id)
			return len(a.PasswordRecord) > 0
		}
		for _, id := range chooseKeepers(r, me, m.settings.Load().EnabledBy, hasPassword) {
			a, _ := v.Account(id)
			keepers = append(keepers, a)
		}
		_, ok = v.Account(me.KeeperID)
		return v.Err()
	})
	return keepers, ok && err == nil
}

// slotNames is the content of [statedir.KeySlotNamesFile]. The names are not in the key slots,
// because after a rollback an older release would reject that file and could not be unlocked.
type slotNames struct {
	SlotsHash [32]byte `cbor:"1,keyasint"` // identifies the password slots that the names describe
	Names     []string `cbor:"2,keyasint,omitempty"`
}

func (k keySlots) passwordsHash() [32]byte { return sha256.Sum256(wire.MustMarshal(k.Passwords)) }

// setKeepers replaces the password slots with one for each keeper, and returns whose they are.
func (k *keySlots) setKeepers(ctx context.Context, h *account.Hasher, key fscrypt.Key, keepers []circlestate.Account) (names slotNames, err error) {
	var records [][]byte
	for _, a := range keepers {
		records = append(records, a.PasswordRecord)
	}
	if err := k.setPasswords(ctx, h, key, records); err != nil {
		return names, err
	}
	for _, a := range keepers {
		if _, ok := findSlot(key, a.PasswordRecord, k.Passwords...); ok {
			names.Names = append(names.Names, account.FullName(a))
		}
	}
	names.SlotsHash = k.passwordsHash()
	return names, nil
}

// KeeperNames returns the names of the keepers whose passwords open the box in a state directory,
// which may be locked. It returns nil if they are unknown, for example because an older release has
// written the key slots.
func KeeperNames(stateDir string) []string {
	names := load[slotNames](stateDir, statedir.KeySlotNamesFile)
	if names.SlotsHash != load[keySlots](stateDir, statedir.KeySlotsFile).passwordsHash() {
		return nil
	}
	return names.Names
}
