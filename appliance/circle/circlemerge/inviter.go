package circlemerge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// What the box does that made the invite.

const (
	forgetAfter = 30 * time.Second // a suitor that asks no more
	maxSuitors  = 16
)

// Suitor is a circle that waits for a keeper's yes.
type Suitor struct {
	pair.Caller
	Circle string // its name
	Who    string // asks
	// Keepers and People are what friends call them; the keepers are among the people.
	Keepers, People []string
	Outlook         circlestate.Outlook

	seen     time.Time
	rejected bool
}

// Suitors returns the circles that wait, by their names.
func (r *Registry) Suitors() (list []Suitor) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.suitors {
		if !s.rejected && time.Since(s.seen) < forgetAfter {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b Suitor) int { return cmp.Or(cmp.Compare(a.Circle, b.Circle), cmp.Compare(a.Box, b.Box)) })
	return list
}

// Answer is a keeper's yes or no to the circle for which a box asks. After a no the invite stays open, for the
// right one. pair.ErrNotPending: no such box waits.
func (r *Registry) Answer(box ident.BoxID, yes bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, ok := r.suitors[box]
	if !ok || s.rejected {
		return pair.ErrNotPending
	}
	if !yes {
		s.rejected = true
		r.suitors[box] = s
		return nil
	}
	if err := r.cfg.Circle.Desk().Promise(s.Caller); err != nil {
		return err
	}
	delete(r.suitors, box)
	r.log.Info("circle may come", "box", box.Short())
	return nil
}

func (r *Registry) serveAsk(ctx context.Context, from ident.BoxID, s p2p.Stream) {
	c, err := r.cfg.Circle.Desk().Hear(from, s)
	var q ask
	if err == nil {
		s.SetDeadline(time.Now().Add(askFor))
		err = wire.Read(s, wire.MaxFrame, &q)
	}
	var a answer
	if err == nil {
		a, err = r.answer(ctx, c, q)
	}
	if err == nil {
		err = wire.Write(s, a)
	}
	if err != nil {
		r.log.Debug("a circle that asks", "box", from.Short(), "err", err)
		s.Reset()
		return
	}
	s.Read(make([]byte, 1)) // until the caller has taken it
}

func (r *Registry) answer(ctx context.Context, c pair.Caller, q ask) (answer, error) {
	d, err := circlestate.DecodeDowry(q.Dowry)
	if err != nil {
		return answer{}, err
	}
	if q.Step == handing && c.Promised {
		return r.take(ctx, c, d, q)
	}
	a, err := r.foresee(d)
	switch {
	case err != nil || a.Why != "" || q.Step == looking:
	case q.Step != asking:
		err = fmt.Errorf("step %d without a yes", q.Step)
	case c.Promised:
		a.Accepted, a.Ready = true, !r.cfg.Node.Apart()
	case !r.wait(suitorOf(c, d, q.Who, a.Outlook)):
		a = answer{Why: Rejected}
	}
	return a, err
}

// foresee tells what would become of a dowry.
func (r *Registry) foresee(d circlestate.Dowry) (a answer, err error) {
	people, err := r.people()
	if err != nil {
		return a, err
	}
	err = r.look(func(v circlestate.View) error {
		outlook, code := v.Foresee(d, r.self, people)
		switch code {
		case circlestate.Done:
			a.Outlook = outlook
		case circlestate.TooNew:
			a.Why, a.Behind = OldThere, behind(v, max(d.Level, 2))
		default:
			a.Why = string(code)
		}
		return nil
	})
	return a, err
}

// people is how many accounts the circle may have: those that are invited count, too.
func (r *Registry) people() (int, error) {
	open, err := r.cfg.Circle.Invitations()
	return max(circle.MaxPeople-len(open), 0), err
}

func suitorOf(c pair.Caller, d circlestate.Dowry, who ident.AccountID, o circlestate.Outlook) Suitor {
	s := Suitor{Caller: c, Circle: d.Name, Outlook: o, seen: time.Now()}
	keeps := map[ident.AccountID]bool{}
	for _, b := range d.Boxes {
		body, _ := b.Change.MarryBody() // the dowry was checked
		keeps[body.Keeper] = true
	}
	for _, a := range d.Accounts {
		if a.Removed {
			continue
		}
		s.People = append(s.People, account.FullName(a))
		if keeps[a.ID] {
			s.Keepers = append(s.Keepers, account.FullName(a))
		}
		if a.ID == who {
			s.Who = account.FullName(a)
		}
	}
	slices.Sort(s.People)
	slices.Sort(s.Keepers)
	return s
}

// wait has a suitor wait for a keeper; false when one has said no.
func (r *Registry) wait(s Suitor) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	known, ok := r.suitors[s.Box]
	if known.rejected && known.Ticket == s.Ticket {
		delete(r.suitors, s.Box)
		return false
	}
	maps.DeleteFunc(r.suitors, func(_ ident.BoxID, o Suitor) bool { return time.Since(o.seen) > askFor })
	if ok || len(r.suitors) < maxSuitors {
		r.suitors[s.Box] = s
	}
	return true
}

// take has the circle take a dowry. Where it cannot tell how that ended, it gives no answer, and is asked again.
func (r *Registry) take(ctx context.Context, c pair.Caller, d circlestate.Dowry, q ask) (answer, error) {
	r.taking.Lock()
	defer r.taking.Unlock()
	ctx, end := context.WithTimeout(ctx, askFor)
	defer end()
	code, err := r.marry(ctx, c, d)
	if err != nil {
		return answer{}, err
	}
	if code != circlestate.Done {
		return answer{Why: string(code)}, nil // the invite stays open, so that this can be heard again
	}
	if err := r.cfg.Circle.Desk().Spend(c); err != nil {
		r.log.Warn("invite stays open", "err", err)
	}
	r.log.Info("circle has come", "box", c.Box.Short())
	if err := r.cfg.Host.KeepRecords(q.Records, r.cfg.Circle.Roster().Active); err != nil {
		r.log.Warn("addresses of the boxes that came", "err", err) // they call here
	}
	return answer{}, r.seal(ctx, d, q.Values)
}

func (r *Registry) marry(ctx context.Context, c pair.Caller, d circlestate.Dowry) (circlestate.Code, error) {
	people, err := r.people()
	if err != nil {
		return "", err
	}
	if m, _, _ := r.came(d.Circle, c.Box); m != nil && m.Active(c.Box) {
		return circlestate.Done, nil
	}
	parts, marry, drop := d.Commands(r.cfg.Key, c.Ticket, people)
	for _, part := range parts { // one that is refused is missing, which the Marry says for good
		if _, err := r.cfg.Node.Command(ctx, part); err != nil {
			return "", err
		}
	}
	out, err := r.cfg.Node.Command(ctx, marry)
	if err == nil {
		_, err = r.cfg.Node.Command(ctx, drop) // after a refusal, or a second try
	}
	return out.Code, err
}

// seal keeps the values of the people who came, unless they have their own here.
func (r *Registry) seal(ctx context.Context, d circlestate.Dowry, values map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		came := slices.ContainsFunc(d.Accounts, func(a circlestate.Account) bool { return a.ID == ownerOf(name) && !a.Removed })
		if _, _, err := r.cfg.Vault.Stat(name); !came || !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		err := r.cfg.Vault.Put(ctx, name, values[name])
		if errors.Is(err, raftnode.ErrApart) || errors.Is(err, raftnode.ErrLate) || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err()) // they are handed over again
		}
		if err != nil {
			r.log.Warn("a sealed value stays behind", "name", name, "err", err)
		}
	}
	return nil
}
