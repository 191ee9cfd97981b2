package handover

import (
	"context"
	"errors"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ready is Look for somebody who wants to change something.
func (t *Torch) ready() (State, error) {
	s, err := t.Look()
	if err == nil && len(s.Behind) > 0 {
		err = &Refusal{key: "torch.no.old-box", old: s.Behind}
	}
	return s, err
}

// Offer has the keeper of a box sign that another is to keep it, who is then asked: so one more must sign.
func (t *Torch) Offer(ctx context.Context, by ident.AccountID, box ident.BoxID, to ident.AccountID, password string) (more int, err error) {
	s, err := t.ready()
	if err != nil {
		return 0, err
	}
	b, ok := s.Box(box)
	open, offered := first(s.Matters, func(m Matter) bool { return m.Kind == Hand && m.body.Box == box })
	switch {
	case !ok || b.Keeper.ID != by:
		return 0, &Refusal{key: "torch.no.not-yours"}
	case to == by:
		return 0, &Refusal{key: "torch.no.yours"}
	case offered && open.To.ID == to: // sent twice
		return open.Needs, nil
	case offered:
		return 0, &Refusal{key: "torch.no.offered", name: open.To.Name}
	}
	return t.begin(ctx, s, Matter{Kind: Hand, From: b.Keeper}, box, to, by, password)
}

// Claim has an heir sign that the keeper of a box has died, and that all their boxes are to be the heir's.
// It returns how many keepers must confirm it.
func (t *Torch) Claim(ctx context.Context, heir ident.AccountID, box ident.BoxID, password string) (more int, err error) {
	s, err := t.ready()
	if err != nil {
		return 0, err
	}
	b, ok := s.Box(box)
	open, claimed := first(s.Matters, func(m Matter) bool { return m.Kind == Inherit && m.To.ID == heir })
	switch {
	case !ok:
		return 0, circle.ErrNoBox
	case b.Keeper.ID == heir:
		return 0, &Refusal{key: "torch.no.yours"}
	case claimed && open.From == b.Keeper: // sent twice
		return open.Needs, nil
	case claimed: // or one person could take all places for petitions
		return 0, &Refusal{key: "torch.no.claimed", name: open.From.Name}
	}
	return t.begin(ctx, s, Matter{Kind: Inherit, From: b.Keeper}, box, heir, heir, password)
}

// begin writes the body of a matter, and has the first person sign it.
func (t *Torch) begin(ctx context.Context, s State, m Matter, box ident.BoxID, to, by ident.AccountID, password string) (more int, err error) {
	err = t.look(func(v circlestate.View) error {
		a, _ := v.Account(to)
		p, ok := first(s.People, func(p Person) bool { return p.ID == to })
		_, keeps := s.Keeper(to)
		switch a = v.WithKey(a); {
		case !ok:
			return circle.ErrNoAccount
		case keeps && !v.HasWord(to):
			return &Refusal{key: "torch.no.wordless", name: p.Name}
		case len(a.SealedKey) == 0:
			return &Refusal{key: "torch.no.bare", name: p.Name}
		}
		b, _ := v.Roster().Box(box)
		m.body = roster.KeeperBody{
			Circle: v.Roster().Circle(), Box: box, Rev: b.KeeperRev(), Keeper: to, KeeperKey: a.KeeperKey, Time: t.cfg.Date().UnixMilli(),
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return t.sign(ctx, s, m, by, password)
}

// Sign has somebody who is asked say yes to a matter, and returns how many more must.
func (t *Torch) Sign(ctx context.Context, who ident.AccountID, matter, password string) (more int, err error) {
	s, err := t.ready()
	if err != nil {
		return 0, err
	}
	m, ok := s.Matter(matter)
	switch {
	case !ok:
		return 0, &Refusal{key: "torch.no.over"}
	case who == m.Helper.ID && m.Kind == Regain:
		return 0, &Refusal{key: "torch.no.helper", name: m.To.Name}
	case !m.Asks(who):
		return 0, &Refusal{key: "torch.no.not-asked"}
	}
	return t.sign(ctx, s, m, who, password)
}

func (t *Torch) sign(ctx context.Context, s State, m Matter, who ident.AccountID, password string) (more int, err error) {
	key, err := t.keyFor(ctx, s, m.Kind, who, password)
	if err != nil {
		return 0, err
	}
	change := roster.NewHand
	switch m.Kind {
	case Regain:
		change = roster.NewRekey
	case Inherit:
		change = roster.NewInherit
	}
	return t.cfg.Circle.SignPetition(ctx, change(m.body, key), key)
}

// Hindrance returns why somebody cannot sign a matter of a kind at this box, nil when they can.
func (t *Torch) Hindrance(s State, kind Kind, who ident.AccountID) *Refusal {
	k, keeps := s.Keeper(who)
	switch {
	case len(s.Behind) > 0:
		return &Refusal{key: "torch.no.old-box", old: s.Behind}
	case !keeps || k.Word.Step == Counts:
		return nil
	case kind != Regain:
		return &Refusal{key: "torch.no.word"}
	case !t.keepsThis(s, who):
		return &Refusal{key: "torch.no.own-box"}
	}
	return nil
}

// keyFor opens the key that signs for somebody: that of this box for a keeper who confirms without their word.
func (t *Torch) keyFor(ctx context.Context, s State, kind Kind, who ident.AccountID, password string) (ident.Key, error) {
	if no := t.Hindrance(s, kind, who); no != nil {
		return ident.Key{}, no
	}
	key, err := t.cfg.Accounts.KeeperKey(ctx, who, password)
	if !errors.Is(err, account.ErrNotKeeper) {
		return key, err
	}
	key, err = t.cfg.Accounts.NextKey(ctx, who, password)
	if _, keeps := s.Keeper(who); err == nil && keeps && kind == Regain {
		key = t.cfg.Key
	}
	return key, err
}

// End has somebody whom a matter concerns take it back, or say no to it. One that is over already is no trouble.
func (t *Torch) End(ctx context.Context, who ident.AccountID, matter string) error {
	s, err := t.Look()
	m, ok := s.Matter(matter)
	switch {
	case err != nil || !ok:
		return err
	case !s.Concerns(m, who):
		return &Refusal{key: "torch.no.not-asked"}
	}
	return t.cfg.Circle.EndPetition(ctx, m.petition, who)
}
