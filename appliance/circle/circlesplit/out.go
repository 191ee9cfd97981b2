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

// Out is what a box knows that has parted from its circle, or was called stolen.
type Out struct {
	Circle string // the one that it is out of
	Stolen bool
	Since  time.Time
	// Own says that its keeper signed. By are all who did; none where the box has only heard of it.
	Own bool
	By  []status.Person
	// Others are the boxes of that circle, With those that parted together with this one.
	Others, With Places
	// Begun is the circle that one of these has begun for this box, too; nil: none is known.
	Begun *Begun
}

// Begun is a circle that counts this box already.
type Begun struct {
	Name string
	At   Place

	replica ident.ReplicaID
	boxes   []ident.BoxID
}

// Out tells whether this box is out, nil when it is not.
func (p *Partings) Out() *Out {
	r := p.cfg.Circle.Newest()
	self, _ := r.Box(p.self)
	if !self.Status.ShutOut() {
		return nil
	}
	out := &Out{Circle: r.Name(), Stolen: self.Status == roster.StatusStolen, Since: time.UnixMilli(self.Until), Own: self.OwnChoice}
	out.Others, out.With = placesOf(r, r.Members()), placesOf(r, circle.Companions(r, p.self))
	_ = p.look(func(v circlestate.View) error { // it is said without names then
		for _, c := range v.Changes(self.Rev-1, 1) {
			out.By = signers(v, c)
		}
		return nil
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	out.Begun = p.begun
	return out
}

func signers(v circlestate.View, c roster.Change) (list []status.Person) {
	names, r := account.Called(v.Accounts()), v.Roster()
	for _, at := range placesOf(r, r.Boxes()) {
		b, _ := r.Box(at.ID)
		if !among(list, b.Keeper) && slices.ContainsFunc(c.Sigs, func(s roster.Signature) bool { return s.Key.Equal(b.KeeperKey) }) {
			list = append(list, status.Person{ID: b.Keeper, Name: names[b.Keeper]})
		}
	}
	return list
}

// Thing is a space in which a person has a right.
type Thing struct {
	Name  string // in addresses
	Title string // empty for their own files
	Here  bool   // this box has a copy
	At    Places // the other boxes that were to hold it
}

// Things returns what a person has, their own files first.
func (p *Partings) Things(ctx context.Context, who ident.AccountID) (list []Thing, err error) {
	held, err := p.held(ctx)
	if err != nil {
		return nil, err
	}
	err = p.look(func(v circlestate.View) error {
		others := boxesWhere(v.Roster(), func(b roster.Box) bool { return b.ID != p.self })
		for _, s := range v.SpacesOf(who) {
			t := Thing{Name: s.Name, Here: held[s.ID], At: placedAt(v, s.ID, others)}
			if v.IsOwn(s) {
				list = slices.Insert(list, 0, t)
			} else if t.Title = cmp.Or(s.Title, s.Name); s.Ended == 0 {
				list = append(list, t)
			}
		}
		return nil
	})
	return list, err
}

// Stock returns whose own files this box lacks, and of whom it has something that no other box was to hold.
func (p *Partings) Stock(ctx context.Context) (lacks, alone []status.Person, err error) {
	held, err := p.held(ctx)
	if err != nil {
		return nil, nil, err
	}
	out := p.Out()
	if out == nil {
		return nil, nil, refuse("part.no.not-out")
	}
	err = p.look(func(v circlestate.View) error {
		names := account.Called(v.Accounts())
		for _, s := range v.Spaces() {
			who := status.Person{ID: s.Owner, Name: names[s.Owner]}
			switch {
			case who.Name == "" || s.Ended != 0:
			case !held[s.ID] && v.IsOwn(s) && len(placedAt(v, s.ID, out.With)) == 0:
				lacks = append(lacks, who)
			case held[s.ID] && len(placedAt(v, s.ID, slices.Concat(out.Others, out.With))) == 0 && !among(alone, who.ID):
				alone = append(alone, who)
			}
		}
		return nil
	})
	return lacks, alone, err
}

func (p *Partings) held(ctx context.Context) (map[ident.ShardID]bool, error) {
	st, err := p.cfg.Node.Status(ctx)
	held := map[ident.ShardID]bool{}
	for _, s := range st.Shards {
		held[s.Shard] = s.Replica != 0 && s.Applied > 0
	}
	return held, err
}

// GoOn has the keeper of a box that is out begin a circle of a name with all that is here, and with those of Out.With
// that with names. Where one of these has begun one already, the box moves into that: then it returns that circle, and
// the box starts anew.
func (p *Partings) GoOn(ctx context.Context, name string, with []ident.BoxID, keeper, password string) (*Begun, error) {
	key, err := p.keepersKey(ctx, keeper, password)
	if err != nil {
		return nil, err
	}
	p.going.Lock()
	defer p.going.Unlock()
	out := p.Out()
	if out == nil {
		return nil, refuse("part.no.not-out")
	}
	along := slices.DeleteFunc(out.With, func(b Place) bool { return !slices.Contains(with, b.ID) })
	p.setBeginning(true)
	defer p.setBeginning(false)
	begun, err := p.askAlong(ctx, along)
	if err != nil {
		return nil, err
	}
	if begun != nil {
		return begun, p.cfg.Node.MoveTo(ctx, begun.replica, begun.boxes)
	}
	return nil, p.refound(ctx, roster.CleanName(name), along, key)
}

// keepersKey opens the key of this box's keeper.
func (p *Partings) keepersKey(ctx context.Context, keeper, password string) (ident.Key, error) {
	acc, err := p.cfg.Circle.Account(keeper)
	if err != nil {
		return ident.Key{}, err
	}
	if self, _ := p.cfg.Circle.Newest().Box(p.self); self.Keeper != acc.ID {
		return ident.Key{}, circle.ErrNotKeeper
	}
	return p.cfg.Circle.KeeperKey(ctx, keeper, password)
}

func (p *Partings) setBeginning(is bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beginning = is
}

// askAlong makes sure that no box is counted in two circles: each that is to go along must say that it begins none.
func (p *Partings) askAlong(ctx context.Context, along Places) (_ *Begun, err error) {
	for _, b := range along {
		switch r, failed := p.ask(ctx, b.ID, call{}); {
		case failed != nil:
			err = refuse("part.no.away", "house", b.House)
		case r.Replica != 0:
			return r.begunAt(b), nil
		case r.Without:
			err = refuse("part.no.without", "house", b.House)
		case r.Beginning:
			err = refuse("part.no.same-moment", "house", b.House)
		}
	}
	return nil, err
}

func (p *Partings) refound(ctx context.Context, name string, along Places, keeper ident.Key) error {
	if err := roster.CheckName(name); err != nil {
		return err
	}
	if p.cfg.Reads() < roster.Refound.Level() {
		return refuse("part.no.on-trial")
	}
	err := p.cfg.Node.Refound(ctx, func(v circlestate.View) (roster.Change, error) {
		r := v.Roster()
		change := roster.NewRefound(roster.RefoundBody{
			Circle: r.Circle(), Box: p.self, Head: r.Head(), CircleName: name, With: along.lost(r), Time: p.cfg.Date().UnixMilli(), Nonce: roster.NewNonce(),
		}, p.cfg.Key, keeper)
		_, err := r.Apply(change)
		return change, err
	})
	if errors.Is(err, roster.ErrSignature) {
		return account.ErrNotKeeper
	}
	if err == nil {
		p.cfg.Logger.Info("circle of its own", "boxes", 1+len(along))
	}
	return err
}

// lookForCompanions asks those that parted with this box whether they have begun a circle. The box follows by itself
// where its keeper has said so: by signing that they go together, or by beginning it at another box.
func (p *Partings) lookForCompanions(ctx context.Context, out *Out) (err error) {
	self, _ := p.cfg.Circle.Newest().Box(p.self)
	for _, b := range out.With {
		r, failed := p.ask(ctx, b.ID, call{})
		if err = errors.Join(err, failed); r.Replica == 0 {
			continue
		}
		p.mu.Lock()
		p.begun = r.begunAt(b)
		p.mu.Unlock()
		if !out.Own && b.Keeper != self.Keeper || !p.going.TryLock() {
			continue
		}
		defer p.going.Unlock()
		return p.cfg.Node.MoveTo(ctx, r.Replica, r.Boxes)
	}
	return err
}
