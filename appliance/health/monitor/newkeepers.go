package monitor

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// NewKeeper is a person who has become able to read a user's files.
type NewKeeper struct {
	Account ident.AccountID
	House   string
	Since   time.Time
	Box     ident.BoxID
	// MergedBoxes lists the joining boxes of the merge that brought the keeper and the user into one
	// circle. It is nil if no merge did.
	MergedBoxes []ident.BoxID
}

// NewKeepers returns the other people who have become keepers after the given time, while reader
// had an account. A keeper who adds or replaces a box is not new.
func (m *Monitor) NewKeepers(reader ident.AccountID, after time.Time) (list []NewKeeper, err error) {
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		user, _ := v.Account(reader)
		members, changedAt := v.Roster(), keeperChanges(v, user, max(after.UnixMilli(), user.CreatedAt))
		skip := map[ident.AccountID]bool{reader: true}
		for _, b := range members.AllBoxes() {
			if changedAt[b.ID] == 0 && b.Status != roster.StatusRetired && b.Status != roster.StatusSplitOff {
				skip[b.KeeperID] = true
			}
		}
		for _, b := range members.ActiveBoxes() {
			if house, _ := members.House(b.House); !skip[b.KeeperID] && !b.IsUnclaimedGift {
				skip[b.KeeperID] = true
				list = append(list, NewKeeper{
					Account:     b.KeeperID,
					House:       house.Name,
					Since:       time.UnixMilli(changedAt[b.ID]),
					Box:         b.ID,
					MergedBoxes: boxesMergedAt(v, changedAt[b.ID]),
				})
			}
		}
		return nil
	})
	slices.SortStableFunc(list, func(a, b NewKeeper) int { return a.Since.Compare(b.Since) })
	return list, err
}

// boxesMergedAt returns the joining boxes of the merge at a time in Unix milliseconds, or nil if
// there was none.
func boxesMergedAt(v circlestate.View, at int64) []ident.BoxID {
	for _, merge := range v.CompletedMerges() {
		if merge.MergedAt == at {
			return merge.JoinedBoxes
		}
	}
	return nil
}

// keeperChanges returns when each active box last joined the user's circle or got another keeper,
// for the boxes that did so after the given time. Times are in Unix milliseconds.
func keeperChanges(v circlestate.View, user circlestate.Account, after int64) map[ident.BoxID]int64 {
	changedAt, boxes := map[ident.BoxID]int64{}, v.Roster().ActiveBoxes()
	isChange := func(e circlestate.Event) bool {
		return e.Time > after && slices.Contains([]string{"box-admitted", "box-kept", "box-handed-on", "box-inherited"}, e.Type)
	}
	for _, e := range v.EventsWhere(isChange) {
		for _, b := range boxes {
			if b.Name == e.Attrs["box"] || slices.Contains(b.FormerNames, e.Attrs["box"]) {
				changedAt[b.ID] = max(changedAt[b.ID], e.Time)
			}
		}
	}
	for _, merge := range v.CompletedMerges() {
		if merge.MergedAt <= after || !slices.Contains(merge.JoinedBoxes, homeBox(v, user)) {
			continue
		}
		for _, b := range boxes { // the user came with the merge, so the boxes that were here are new
			if !slices.Contains(merge.JoinedBoxes, b.ID) {
				changedAt[b.ID] = max(changedAt[b.ID], merge.MergedAt)
			} else if changedAt[b.ID] <= merge.MergedAt {
				delete(changedAt, b.ID)
			}
		}
	}
	return changedAt
}

// homeBox returns a box of the user, or else of the keeper who invited the user. It stands for the
// user's circle before a merge, which no record names. It is empty if there is no such box.
func homeBox(v circlestate.View, user circlestate.Account) ident.BoxID {
	boxes := slices.Concat(v.Roster().ActiveBoxes(), v.Roster().AllBoxes())
	for range circlestate.MaxAccounts { // a merge after a split could make the invitations circular
		if i := slices.IndexFunc(boxes, func(b roster.Box) bool { return b.KeeperID == user.ID }); i >= 0 {
			return boxes[i].ID
		}
		if user, _ = v.Account(user.InvitedBy); user.ID == "" {
			break
		}
	}
	return ""
}
