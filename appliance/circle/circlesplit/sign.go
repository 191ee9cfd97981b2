package circlesplit

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

const (
	partWithin = 20 * time.Second // for the votes to move, while somebody waits
	partEvery  = 200 * time.Millisecond
)

// Word is what came of a keeper's signature.
type Word struct {
	More   int  `json:"more"`   // keepers who must still sign
	Parted bool `json:"parted"` // it has come to pass; else it does by itself once all have signed
}

// Sign has a keeper say, with their password, that boxes go their own way.
func (p *Partings) Sign(ctx context.Context, boxes []string, keeper, password string) (w Word, err error) {
	acc, err := p.cfg.Circle.Account(keeper)
	if err != nil {
		return w, err
	}
	o, err := p.Outlook(ctx, boxes, acc.ID)
	if err == nil {
		err = o.Hindrance(i18n.In(ctx))
	}
	if err != nil {
		return w, err
	}
	key, err := p.cfg.Circle.KeeperKey(ctx, keeper, password)
	if err != nil {
		return w, err
	}
	change := roster.NewPart(o.body, key)
	if _, _, err := p.cfg.Circle.Newest().Gather(change); errors.Is(err, roster.ErrSignature) {
		return w, circle.ErrNotKeeper
	}
	out, err := circlestate.Sign(change, key, p.look, func(c circlestate.Command) (circlestate.Outcome, error) { return p.command(ctx, c) })
	if err != nil {
		return w, err
	}
	return Word{More: out.Needs, Parted: out.Needs == 0 && p.awaitParting(ctx, o.Going[0].ID)}, nil
}

func (p *Partings) awaitParting(ctx context.Context, box ident.BoxID) bool {
	ctx, end := context.WithTimeout(ctx, partWithin)
	defer end()
	for {
		if b, _ := p.cfg.Circle.Newest().Box(box); b.Status == roster.StatusParted {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(partEvery):
		}
	}
}

// Withdraw ends a parting that waits, by the word of a keeper who has signed it.
func (p *Partings) Withdraw(ctx context.Context, boxes []string, keeper ident.AccountID) error {
	o, err := p.Outlook(ctx, boxes, keeper)
	if err != nil {
		return err
	}
	if !o.HasWordOf(keeper) {
		return refuse("part.no.not-signed")
	}
	for err == nil && o.HasWordOf(keeper) { // simultaneous signatures may have opened several petitions
		if _, err = p.command(ctx, circlestate.Command{DropPetition: &circlestate.DropPetition{ID: o.petition, Account: keeper}}); err == nil {
			o, err = p.Outlook(ctx, boxes, keeper)
		}
	}
	return err
}

// CopyFirst has the files of some people copied to the side that would lack them; of all, for nil. The Outlook tells how far that is.
func (p *Partings) CopyFirst(ctx context.Context, boxes []string, keeper ident.AccountID, people []ident.AccountID) error {
	o, err := p.Outlook(ctx, boxes, keeper)
	if err != nil {
		return err
	}
	bring := func(holders []Holder, to Places) (err error) {
		for _, h := range holders {
			for _, space := range h.spaces {
				if people == nil || slices.Contains(people, h.ID) {
					err = errors.Join(err, p.bring(ctx, space, h, to))
				}
			}
		}
		return err
	}
	return errors.Join(bring(o.OnlyGoing, o.Staying), bring(o.OnlyStaying, o.Going))
}

// bring places a copy of a space on a side. The plan leaves it there, since it leaves what is placed.
func (p *Partings) bring(ctx context.Context, space ident.ShardID, owner Holder, to Places) error {
	for range 4 { // the plan may be faster
		var c circlestate.Command
		err := p.look(func(v circlestate.View) (err error) {
			if len(placedAt(v, space, to)) == 0 {
				c, err = stepTowards(v, space, owner, to)
			}
			return err
		})
		if err != nil || c.PutSpace == nil && c.SetPlacement == nil {
			return err
		}
		_, err = p.command(ctx, c)
		if no, ok := errors.AsType[*circle.RefusedError](err); err != nil && (!ok || no.Code != circlestate.Changed) {
			return err
		}
	}
	return refuse("part.no.nobody-takes", "name", owner.Name)
}

// stepTowards moves one copy of several, and none from its owner's own box; it asks for a second where there is only one.
func stepTowards(v circlestate.View, space ident.ShardID, owner Holder, to Places) (c circlestate.Command, _ error) {
	s, _ := v.Space(space)
	p, _ := v.Placement(space)
	i := slices.IndexFunc(to, func(b Place) bool {
		settings := v.BoxSettings(b.ID)
		return v.Roster().Active(b.ID) && !settings.Leaving && !slices.Contains(settings.Refuses, s.Owner)
	})
	if i < 0 {
		return c, refuse("part.no.nobody-takes", "name", owner.Name)
	}
	if s.WantedCopies() == 1 {
		s.Copies = 2
		return circlestate.Command{PutSpace: &circlestate.PutSpace{Space: s, If: s.Version}}, nil
	}
	fresh := placement.Replica{ID: p.Next, Box: to[i].ID, Role: placement.Learner}
	if len(p.Replicas) >= s.WantedCopies() {
		last := len(p.Replicas) - 1
		if b, _ := v.Roster().Box(p.Replicas[last].Box); b.Keeper == s.Owner {
			last--
		}
		fresh.Role, p.Replicas = p.Replicas[last].Role, slices.Delete(p.Replicas, last, last+1)
	}
	return circlestate.Command{SetPlacement: &circlestate.SetPlacement{Shard: space, If: p.Version, Replicas: append(p.Replicas, fresh), Next: p.Next + 1}}, nil
}
