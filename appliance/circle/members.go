package circle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// The member list is saved in a state file in case the local circle state becomes unreadable. The
// box must then find the other boxes to fetch the state again. The file has no other effect: once
// the box has read the roster (the membership list in the circle state), the roster alone decides
// which boxes may connect.

const maxMembersFileSize = 64 << 10 // bytes

// savedMember is one entry of the saved member list.
type savedMember struct {
	Box  ident.BoxID `cbor:"1,keyasint"`
	Name string      `cbor:"2,keyasint,omitempty"`
}

// LoadSavedMembers returns the member list that was last saved in a state directory. The list is
// empty if the box has never had members.
func LoadSavedMembers(dir string) ([]p2papi.Member, error) {
	b, err := atomicfile.ReadWithBackup(filepath.Join(dir, statedir.FallbackMembersFile), maxMembersFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("members: %w", err)
	}
	var list []savedMember
	if err := wire.Unmarshal(b, &list); err != nil {
		return nil, fmt.Errorf("members: %w", err)
	}
	var members []p2papi.Member
	for _, r := range list {
		if r.Box.PublicKey() != nil && len(members) < p2papi.MaxMembers {
			members = append(members, p2papi.Member{Box: r.Box, Name: r.Name})
		}
	}
	return members, nil
}

func (c *Circle) saveMembers(members []p2papi.Member) error {
	var list []savedMember
	for _, m := range members {
		list = append(list, savedMember(m))
	}
	return atomicfile.WriteWithBackup(filepath.Join(c.cfg.Dir, statedir.FallbackMembersFile), wire.MustMarshal(list))
}

// SyncHostMembers keeps the host's member list in sync with the roster until ctx is done.
func (c *Circle) SyncHostMembers(ctx context.Context) error {
	last, err := LoadSavedMembers(c.cfg.Dir)
	if err != nil {
		c.log.Warn("cannot load saved members", "err", err)
	}
	if len(last) == 0 && c.IsCircleStateMissing() {
		last = c.cfg.FallbackMembers
	}
	// The p2p host forgets the addresses of all boxes that a list lacks. The saved list lacks the
	// former members and may be outdated, so it is used only if there is no roster.
	if len(last) > 0 && c.Roster() == nil {
		if err := c.cfg.Host.SetMembers(last); err != nil {
			return fmt.Errorf("members: %w", err)
		}
	}
	for {
		changed := c.cfg.RaftNode.CircleChanged()
		if err := c.updateHostMembers(); err != nil {
			return fmt.Errorf("members: %w", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-c.pendingRosterChanged:
		}
	}
}

// AdmitBox proposes change, the signed admission of a box to the circle. The argument level is the
// format level (data format version) that the box can read. The errors include [ErrNoQuorum] and
// [*RefusedError].
func (c *Circle) AdmitBox(ctx context.Context, change roster.Change, level uint64) error {
	_, err := c.propose(ctx, circlestate.Command{AdmitBox: &circlestate.AdmitBox{RosterChange: change, SupportedLevel: level}})
	return err
}

// SetPendingRoster records r, a verified membership list that is newer than the one in the local
// circle state. Until the local state catches up, the p2p host connects to the members of r.
func (c *Circle) SetPendingRoster(r *roster.State) {
	c.pendingRoster.Store(r)
	sleep.Wake(c.pendingRosterChanged)
}

// latestRoster returns the newest roster that this box knows, which the local circle state may not
// have yet. It returns nil if the box is not in a circle.
func (c *Circle) latestRoster() *roster.State {
	r, pending := c.Roster(), c.pendingRoster.Load()
	// The roster of a circle that this box has left counts only if the box has been admitted again.
	if r == nil || pending == nil || r.HasFormerCircle(pending.Circle()) && !pending.IsActive(c.BoxID()) {
		return r
	}
	if pending.ChangeCount() > r.ChangeCount() || roster.CompareChains(pending, r) == roster.ChainForked {
		return pending
	}
	return r
}

// updateHostMembers tells the p2p host which boxes are members and former members of the circle,
// according to the newest roster (membership list). If the roster has changed, it also saves the
// member list to disk.
func (c *Circle) updateHostMembers() error {
	r := c.latestRoster()
	if r == nil {
		return nil
	}
	c.wasMember.Store(true)
	if err := c.cfg.Host.SetDeparted(formerMembers(r)); err != nil {
		return err
	}
	var members []p2papi.Member
	for _, b := range append(r.ActiveBoxes(), SplitCompanions(r, c.cfg.BoxKey.BoxID())...) { // this box may form a new circle with the boxes that split off with it
		members = append(members, p2papi.Member{Box: b.ID, Name: b.Name})
	}
	if err := c.cfg.Host.SetMembers(members); err != nil {
		return err
	}
	if head := r.HeadHash(); head != c.savedRosterHead {
		if err := c.saveMembers(members); err != nil {
			c.log.Warn("cannot save members", "err", err) // the disk may be full; the list is needed only for recovery
			return nil
		}
		c.savedRosterHead = head
	}
	return nil
}

// formerMembers returns the former members of the circle that may still connect, in order to ask
// whether they are members. The list is limited to [p2papi.MaxDepartedBoxes] boxes. Those that were
// declared lost come first, because they may rejoin. Those that left voluntarily or split off
// follow, because they may not have learned yet that their departure took effect.
func formerMembers(r *roster.State) (boxes []ident.BoxID) {
	for _, status := range []roster.BoxStatus{roster.StatusLost, roster.StatusRetired, roster.StatusSplitOff} {
		for _, b := range r.AllBoxes() {
			if b.Status == status && len(boxes) < p2papi.MaxDepartedBoxes {
				boxes = append(boxes, b.ID)
			}
		}
	}
	return boxes
}
