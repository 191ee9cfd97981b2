package circlesplit

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Exclusion is what a box knows that has parted from its circle, or was called stolen.
type Exclusion struct {
	CircleName string // the one that it is out of
	Stolen     bool
	Since      time.Time
	// Voluntary says that its keeper signed. By are all who did; none where the box has only heard of it.
	Voluntary bool
	SignedBy  []status.User
	// RemainingBoxes are the boxes of that circle, With those that parted together with this one.
	RemainingBoxes, Companions BoxList
	// Successor is the circle that one of these has begun for this box, too; nil: none is known.
	Successor *SuccessorCircle
}

// SuccessorCircle is a circle that counts this box already.
type SuccessorCircle struct {
	Name       string
	ReportedBy BoxInfo

	replica ident.ReplicaID
	boxes   []ident.BoxID
}

// Exclusion tells whether this box is out, nil when it is not.
func (p *Manager) Exclusion() *Exclusion {
	r := p.cfg.Circle.LatestRoster()
	self, _ := r.Box(p.self)
	if !self.Status.IsLockedOut() {
		return nil
	}
	out := &Exclusion{CircleName: r.Name(), Stolen: self.Status == roster.StatusStolen, Since: time.UnixMilli(self.Until), Voluntary: self.LeftVoluntarily}
	out.RemainingBoxes, out.Companions = newBoxList(r, r.Members()), newBoxList(r, circle.SplitCompanions(r, p.self))
	_ = p.readState(func(v circlestate.View) error { // it is said without names then
		for _, c := range v.RosterChanges(self.Rev-1, 1) {
			out.SignedBy = changeSigners(v, c)
		}
		return nil
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	out.Successor = p.successor
	return out
}

func changeSigners(v circlestate.View, c roster.Change) (list []status.User) {
	names, r := account.DisplayNames(v.Accounts()), v.Roster()
	for _, at := range newBoxList(r, r.Boxes()) {
		b, _ := r.Box(at.ID)
		if !containsUser(list, b.Keeper) && slices.ContainsFunc(c.Sigs, func(s roster.Signature) bool { return s.Key.Equal(b.KeeperKey) }) {
			list = append(list, status.User{ID: b.Keeper, Name: names[b.Keeper]})
		}
	}
	return list
}

// SpaceInfo is a space in which a person has a right.
type SpaceInfo struct {
	Name            string  // in addresses
	Title           string  // empty for their own files
	HasLocalReplica bool    // this box has a copy
	OtherHolders    BoxList // the other boxes that were to hold it
}

// UserSpaces returns what a person has, their own files first.
func (p *Manager) UserSpaces(ctx context.Context, user ident.AccountID) (list []SpaceInfo, err error) {
	held, err := p.localReplicas(ctx)
	if err != nil {
		return nil, err
	}
	err = p.readState(func(v circlestate.View) error {
		others := filterBoxes(v.Roster(), func(b roster.Box) bool { return b.ID != p.self })
		for _, s := range v.SpacesOf(user) {
			t := SpaceInfo{Name: s.Name, HasLocalReplica: held[s.ID], OtherHolders: holdersOnSide(v, s.ID, others)}
			if v.IsPersonalSpace(s) {
				list = slices.Insert(list, 0, t)
			} else if t.Title = cmp.Or(s.Title, s.Name); s.DeletedAt == 0 {
				list = append(list, t)
			}
		}
		return nil
	})
	return list, err
}

// DataCoverage returns whose own files this box lacks, and of whom it has something that no other box was to hold.
func (p *Manager) DataCoverage(ctx context.Context) (missing, onlyHere []status.User, err error) {
	held, err := p.localReplicas(ctx)
	if err != nil {
		return nil, nil, err
	}
	out := p.Exclusion()
	if out == nil {
		return nil, nil, refuse("part.no.not-out")
	}
	err = p.readState(func(v circlestate.View) error {
		names := account.DisplayNames(v.Accounts())
		for _, s := range v.Spaces() {
			user := status.User{ID: s.Owner, Name: names[s.Owner]}
			switch {
			case user.Name == "" || s.DeletedAt != 0:
			case !held[s.ID] && v.IsPersonalSpace(s) && len(holdersOnSide(v, s.ID, out.Companions)) == 0:
				missing = append(missing, user)
			case held[s.ID] && len(holdersOnSide(v, s.ID, slices.Concat(out.RemainingBoxes, out.Companions))) == 0 && !containsUser(onlyHere, user.ID):
				onlyHere = append(onlyHere, user)
			}
		}
		return nil
	})
	return missing, onlyHere, err
}

func (p *Manager) localReplicas(ctx context.Context) (map[ident.ShardID]bool, error) {
	st, err := p.cfg.Node.Status(ctx)
	held := map[ident.ShardID]bool{}
	for _, s := range st.Shards {
		held[s.Shard] = s.Replica != 0 && s.Applied > 0
	}
	return held, err
}

// ContinueAsNewCircle has the keeper of a box that is out begin a circle of a name with all that is here, and with those of Exclusion.Companions
// that with names. Where one of these has begun one already, the box moves into that: then it returns that circle, and
// the box starts anew.
func (p *Manager) ContinueAsNewCircle(ctx context.Context, name string, with []ident.BoxID, keeper, password string) (*SuccessorCircle, error) {
	key, err := p.openKeeperKey(ctx, keeper, password)
	if err != nil {
		return nil, err
	}
	p.transitionMu.Lock()
	defer p.transitionMu.Unlock()
	out := p.Exclusion()
	if out == nil {
		return nil, refuse("part.no.not-out")
	}
	companions := slices.DeleteFunc(out.Companions, func(b BoxInfo) bool { return !slices.Contains(with, b.ID) })
	p.setCreating(true)
	defer p.setCreating(false)
	successor, err := p.checkCompanions(ctx, companions)
	if err != nil {
		return nil, err
	}
	if successor != nil {
		return successor, p.cfg.Node.MoveToCircle(ctx, successor.replica, successor.boxes)
	}
	return nil, p.createCircle(ctx, roster.NormalizeName(name), companions, key)
}

// openKeeperKey opens the key of this box's keeper.
func (p *Manager) openKeeperKey(ctx context.Context, keeper, password string) (ident.Key, error) {
	acc, err := p.cfg.Circle.Account(keeper)
	if err != nil {
		return ident.Key{}, err
	}
	if self, _ := p.cfg.Circle.LatestRoster().Box(p.self); self.Keeper != acc.ID {
		return ident.Key{}, circle.ErrNotKeeper
	}
	return p.cfg.Circle.KeeperKey(ctx, keeper, password)
}

func (p *Manager) setCreating(creating bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.creatingCircle = creating
}

// checkCompanions makes sure that no box is counted in two circles: each that is to go along must say that it begins none.
func (p *Manager) checkCompanions(ctx context.Context, companions BoxList) (_ *SuccessorCircle, err error) {
	for _, b := range companions {
		switch r, reqErr := p.sendRequest(ctx, b.ID, splitRequest{}); {
		case reqErr != nil:
			err = refuse("part.no.away", "house", b.House)
		case r.Replica != 0:
			return r.successorAt(b), nil
		case r.RequesterExcluded:
			err = refuse("part.no.without", "house", b.House)
		case r.CreatingCircle:
			err = refuse("part.no.same-moment", "house", b.House)
		}
	}
	return nil, err
}

func (p *Manager) createCircle(ctx context.Context, name string, companions BoxList, keeper ident.Key) error {
	if err := roster.ValidateName(name); err != nil {
		return err
	}
	if p.cfg.SupportedLevel() < roster.KindBreakaway.Level() {
		return refuse("part.no.on-trial")
	}
	err := p.cfg.Node.Refound(ctx, func(v circlestate.View) (roster.Change, error) {
		r := v.Roster()
		change := roster.NewBreakaway(roster.BreakawayBody{
			Circle: r.Circle(), Box: p.self, Head: r.Head(), CircleName: name, OtherBoxes: companions.rosterRefs(r), Time: p.cfg.Now().UnixMilli(), Nonce: roster.NewNonce(),
		}, p.cfg.Key, keeper)
		_, err := r.Apply(change)
		return change, err
	})
	if errors.Is(err, roster.ErrBadSignature) {
		return account.ErrNoKeeperKey
	}
	if err == nil {
		p.cfg.Logger.Info("circle of its own", "boxes", 1+len(companions))
	}
	return err
}

// followCompanions asks those that parted with this box whether they have begun a circle. The box follows by itself
// where its keeper has said so: by signing that they go together, or by beginning it at another box.
func (p *Manager) followCompanions(ctx context.Context, out *Exclusion) (err error) {
	self, _ := p.cfg.Circle.LatestRoster().Box(p.self)
	for _, b := range out.Companions {
		r, reqErr := p.sendRequest(ctx, b.ID, splitRequest{})
		if err = errors.Join(err, reqErr); r.Replica == 0 {
			continue
		}
		p.mu.Lock()
		p.successor = r.successorAt(b)
		p.mu.Unlock()
		if !out.Voluntary && b.Keeper != self.Keeper || !p.transitionMu.TryLock() {
			continue
		}
		defer p.transitionMu.Unlock()
		return p.cfg.Node.MoveToCircle(ctx, r.Replica, r.Boxes)
	}
	return err
}
