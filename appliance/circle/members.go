package circle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// A file remembers who the members were, for the day on which the directory
// here cannot be read: the box must then find the others to fetch it again. It
// decides nothing else; the roster is the only allow-list once it is read.

const maxMembersFileSize = 64 << 10 // bytes of it

type savedMember struct {
	Box  ident.BoxID `cbor:"1,keyasint"`
	Name string      `cbor:"2,keyasint,omitempty"`
}

// LoadSavedMembers returns the members that the box in a state directory had last, none
// when it never had any.
func LoadSavedMembers(dir string) ([]p2p.Member, error) {
	b, err := atomicfile.ReadWithBackup(filepath.Join(dir, statedir.MembersFile), maxMembersFileSize)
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
	var members []p2p.Member
	for _, r := range list {
		if r.Box.PublicKey() != nil && len(members) < p2p.MaxMembers {
			members = append(members, p2p.Member{Box: r.Box, Name: r.Name})
		}
	}
	return members, nil
}

func (c *Circle) saveMembers(members []p2p.Member) error {
	var list []savedMember
	for _, m := range members {
		list = append(list, savedMember(m))
	}
	return atomicfile.WriteWithBackup(filepath.Join(c.cfg.Dir, statedir.MembersFile), wire.MustMarshal(list))
}

// FollowMembers keeps the host's members those of the roster, until ctx ends.
func (c *Circle) FollowMembers(ctx context.Context) error {
	last, err := LoadSavedMembers(c.cfg.Dir)
	if err != nil {
		c.log.Warn("members of last time", "err", err)
	}
	if len(last) == 0 && c.IsStateMissing() {
		last = c.cfg.FallbackMembers
	}
	if len(last) > 0 { // without any the host would forget where everybody is
		if err := c.cfg.Host.SetMembers(last); err != nil {
			return fmt.Errorf("members: %w", err)
		}
	}
	for {
		changed := c.cfg.Node.CircleChanged()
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

// Admit has the circle take the signed admission of a box that reads a level of formats.
// Errors: ErrNoQuorum, *RefusedError.
func (c *Circle) Admit(ctx context.Context, change roster.Change, level uint64) error {
	_, err := c.propose(ctx, circlestate.Command{AdmitBox: &circlestate.AdmitBox{Change: change, SupportedLevel: level}})
	return err
}

// SetPendingRoster tells of a roster that was verified and that the directory here will have
// soon: its members are met until then.
func (c *Circle) SetPendingRoster(r *roster.State) {
	c.pendingRoster.Store(r)
	select {
	case c.pendingRosterChanged <- struct{}{}:
	default:
	}
}

// latestRoster is the roster that is known here, which the directory may not have yet; nil in no circle.
func (c *Circle) latestRoster() *roster.State {
	r := c.Roster()
	if pending := c.pendingRoster.Load(); r != nil && pending != nil && !r.HasFormerCircle(pending.Circle()) && (pending.Len() > r.Len() || roster.Compare(pending, r) == roster.ChainForked) {
		return pending
	}
	return r
}

func (c *Circle) updateHostMembers() error {
	r := c.latestRoster()
	if r == nil {
		return nil
	}
	c.wasMember.Store(true)
	if err := c.cfg.Host.SetDeparted(formerMembers(r)); err != nil {
		return err
	}
	var members []p2p.Member
	for _, b := range append(r.Members(), SplitCompanions(r, c.cfg.Key.BoxID())...) { // with these it may go on
		members = append(members, p2p.Member{Box: b.ID, Name: b.Name})
	}
	if err := c.cfg.Host.SetMembers(members); err != nil {
		return err
	}
	if head := r.Head(); head != c.savedRosterHead {
		if err := c.saveMembers(members); err != nil {
			c.log.Warn("remember members", "err", err) // a full disk: it serves only a worse day
			return nil
		}
		c.savedRosterHead = head
	}
	return nil
}

// formerMembers returns the boxes that may ask how it stands with them: first those that were
// given up, which may come home; then those that left or parted, which may not have heard yet that they did.
func formerMembers(r *roster.State) (boxes []ident.BoxID) {
	for _, status := range []roster.Status{roster.StatusLost, roster.StatusRetired, roster.StatusSplitOff} {
		for _, b := range r.Boxes() {
			if b.Status == status && len(boxes) < p2p.MaxDeparted {
				boxes = append(boxes, b.ID)
			}
		}
	}
	return boxes
}
