package alert

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// person is somebody who can be told: by mail, or in an app.
type person struct {
	Person
	address Address
}

// failure is since when letters to somebody are not taken, and when that was tried last.
type failure struct{ first, last time.Time }

// look tells whoever must be told now.
func (a *Alarm) look(ctx context.Context) error {
	circle, err := a.cfg.Circle()
	if err != nil {
		return err
	}
	people, err := a.people(circle)
	if err != nil || len(people) == 0 {
		a.seen = watch{}
		return err
	}
	ctx, end := context.WithTimeout(ctx, 10*time.Minute)
	defer end()
	sight, err := a.cfg.Sight(ctx, a.waits.look/2)
	if err != nil {
		return err
	}
	r := &round{Alarm: a, sight: sight, in: map[*i18n.Words]telling{}}
	a.seen.waits = a.waits
	a.seen.see(r.telling(i18n.English()).alarms, time.Now())
	leader := a.cfg.Leader(ctx)
	switch {
	case leader != "":
		a.unled = time.Time{}
	case a.unled.IsZero():
		a.unled = time.Now()
	}
	speaks := a.speaks(leader, circle, r.telling(i18n.English()).report)
	if leader != "" && !speaks {
		clear(a.unsaved) // another one goes on from what is noted
	}
	for _, p := range people {
		if p.Here {
			err = errors.Join(err, r.tellOwn(ctx, p))
		}
		if speaks {
			err = errors.Join(err, r.tellForAll(ctx, p))
		}
	}
	return err
}

func (a *Alarm) people(c Circle) (list []person, err error) {
	for _, p := range c.People {
		address, err := a.Address(p.ID)
		if err != nil {
			return nil, err
		}
		if address.Mail != "" || p.Apps {
			list = append(list, person{p, address})
		}
	}
	return list, nil
}

// speaks reports whether this box tells for the circle. For an old leader, the first of the other boxes in reach does.
func (a *Alarm) speaks(leader ident.BoxID, c Circle, r status.Report) bool {
	if !slices.Contains(c.Old, leader) || leader == a.cfg.Box {
		return leader == a.cfg.Box
	}
	before := func(b status.Box) bool {
		return b.ID < a.cfg.Box && b.Reached.How != status.Away && !slices.Contains(c.Old, b.ID)
	}
	return !slices.ContainsFunc(r.Houses, func(h status.House) bool { return slices.ContainsFunc(h.Boxes, before) })
}

// round is one look.
type round struct {
	*Alarm
	sight Sight
	in    map[*i18n.Words]telling
}

// telling is what was seen, in one language.
type telling struct {
	words  *i18n.Words
	report status.Report
	alarms []status.Alarm
}

func (r *round) telling(in *i18n.Words) telling {
	t, ok := r.in[in]
	if !ok {
		t.words = in
		t.report, t.alarms = r.sight.Tell(in)
		r.in[in] = t
	}
	return t
}

// tellForAll tells a person of what the whole circle knows.
func (r *round) tellForAll(ctx context.Context, p person) error {
	var noted told
	if err := r.get(toldName(p.ID), &noted); err != nil {
		return err
	}
	before, ok := r.unsaved[p.ID]
	if !ok {
		before = noted
	}
	then, err := r.tell(ctx, p, before, r.toldHere(p.ID), func(al status.Alarm) bool { return !al.Own && al.Concerns(p.Login, p.Keeper) })
	if !reflect.DeepEqual(then, noted) {
		r.unsaved[p.ID] = then
		if err := r.put(ctx, toldName(p.ID), then); err != nil {
			return err
		}
	}
	delete(r.unsaved, p.ID)
	return err
}

// tellOwn tells this box's keeper what nobody else can.
func (r *round) tellOwn(ctx context.Context, p person) error {
	var shared told
	if err := r.get(toldName(p.ID), &shared); err != nil {
		return err
	}
	noted := r.toldHere(p.ID)
	before := noted
	if r.unled.IsZero() {
		before = r.handOn(ctx, p.ID, noted, shared)
		shared = shared.with(noted.Matters)
	}
	alone := !r.unled.IsZero() && time.Since(r.unled) >= r.waits.grave
	then, err := r.tell(ctx, p, before, shared, func(al status.Alarm) bool { return al.Own || alone })
	if !reflect.DeepEqual(then, noted) {
		err = errors.Join(err, r.noteHere(p.ID, then))
	}
	return err
}

// handOn gives the circle what was told here while it had no leader, and returns what is left to end here.
func (r *round) handOn(ctx context.Context, who ident.AccountID, own, shared told) told {
	theirs := slices.DeleteFunc(slices.Clone(own.Matters), func(m matter) bool { return m.Own })
	if len(theirs) == 0 || r.put(ctx, toldName(who), shared.with(theirs)) != nil {
		return own
	}
	own.Matters = slices.DeleteFunc(slices.Clone(own.Matters), func(m matter) bool { return !m.Own })
	return own
}

// tell sends what is news to a person, and returns what they have been told then.
func (r *round) tell(ctx context.Context, p person, before, elsewhere told, concerns func(status.Alarm) bool) (told, error) {
	next := func(t telling) (news, told) {
		mine := slices.DeleteFunc(slices.Clone(t.alarms), func(al status.Alarm) bool { return !concerns(al) })
		return r.seen.next(before, elsewhere, mine[:min(len(mine), maxMatters)], r.cfg.Now())
	}
	if n, then := next(r.telling(i18n.English())); len(n.begun)+len(n.over) == 0 {
		return then, nil
	}
	t := r.telling(cmp.Or(r.cfg.Tongue(ctx, p.ID), i18n.Named(p.address.Lang), i18n.English()))
	n, then := next(t)
	post, err := r.Post()
	if err != nil {
		return before, err
	}
	if p.address.Mail == "" || post.Host == "" {
		return then, nil // it is in their apps
	}
	f, failing := r.failed[p.ID]
	if failing && time.Since(f.last) < r.waits.quiet {
		return before, nil // a server that is asked too often shuts the account
	}
	if err = r.cfg.Send(ctx, post.Server, r.letter(t, p, n)); err == nil {
		delete(r.failed, p.ID)
		return then, nil
	}
	r.cfg.Logger.Warn("mail is not sent", "err", err)
	if !failing || before.Trouble == "" && time.Since(f.last) > r.waits.grave {
		f.first = time.Now()
	}
	r.failed[p.ID] = failure{f.first, time.Now()}
	if trouble, ok := errors.AsType[mail.Trouble](err); ok && time.Since(f.first) >= r.waits.grave {
		before.Trouble = trouble
	}
	return before, err
}
