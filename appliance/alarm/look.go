package alarm

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/mail"
	"redhen/appliance/status"
	"redhen/appliance/words"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/directory"
)

// person is somebody who can be told: by mail, or in an app.
type person struct {
	directory.Account
	address Address
	keeper  bool // of any box
	here    bool // of this one
}

// failure is since when letters to somebody are not taken, and when that was tried last.
type failure struct{ first, last time.Time }

// look tells whoever must be told now.
func (a *Alarm) look(ctx context.Context) error {
	people, err := a.people()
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
	r := &round{Alarm: a, sight: sight, in: map[*words.Words]telling{}}
	a.seen.waits = a.waits
	a.seen.see(r.telling(words.English()).alarms, time.Now())
	leader := a.cfg.Leader(ctx)
	switch {
	case leader != "":
		a.unled = time.Time{}
	case a.unled.IsZero():
		a.unled = time.Now()
	}
	speaks := a.speaks(leader, r.telling(words.English()).report)
	if leader != "" && !speaks {
		clear(a.unsaved) // another one goes on from what is noted
	}
	for _, p := range people {
		if p.here {
			err = errors.Join(err, r.tellOwn(ctx, p))
		}
		if speaks {
			err = errors.Join(err, r.tellForAll(ctx, p))
		}
	}
	return err
}

func (a *Alarm) people() (list []person, err error) {
	err = a.cfg.Directory(func(v directory.View) error {
		r := v.Roster()
		if r == nil {
			return nil
		}
		self, _ := r.Box(a.cfg.Box)
		for _, acc := range v.Accounts() {
			keeps := slices.ContainsFunc(r.Members(), func(b roster.Box) bool { return b.Keeper == acc.ID })
			list = append(list, person{Account: acc, keeper: keeps || acc.ID == self.Keeper, here: acc.ID == self.Keeper})
		}
		return v.Err()
	})
	for i, p := range list {
		if err == nil {
			list[i].address, err = a.Address(p.ID)
		}
	}
	return slices.DeleteFunc(list, func(p person) bool { return p.Removed || p.address.Mail == "" && len(p.Devices) == 0 }), err
}

// speaks reports whether this box tells for the circle. For a leader of the first release, which tells nobody,
// the first of the later ones in reach does.
func (a *Alarm) speaks(leader ident.BoxID, r status.Report) (yes bool) {
	if leader == "" || leader == a.cfg.Box {
		return leader != ""
	}
	_ = a.cfg.Directory(func(v directory.View) error { // who cannot read it does not speak
		old := func(id ident.BoxID) bool {
			return slices.ContainsFunc(v.Behind(2), func(b roster.Box) bool { return b.ID == id })
		}
		yes = old(leader) && !slices.ContainsFunc(r.Houses, func(h status.House) bool {
			return slices.ContainsFunc(h.Boxes, func(b status.Box) bool { return b.ID < a.cfg.Box && b.Reached.How != status.Away && !old(b.ID) })
		})
		return nil
	})
	return yes
}

// round is one look.
type round struct {
	*Alarm
	sight status.Sight
	in    map[*words.Words]telling
}

// telling is what was seen, in one language.
type telling struct {
	words  *words.Words
	report status.Report
	alarms []status.Alarm
}

func (r *round) telling(in *words.Words) telling {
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
	then, err := r.tell(ctx, p, before, r.toldHere(p.ID), func(al status.Alarm) bool { return !al.Own && al.Concerns(p.Name, p.keeper) })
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
	if n, then := next(r.telling(words.English())); len(n.begun)+len(n.over) == 0 {
		return then, nil
	}
	t := r.telling(cmp.Or(r.cfg.Tongue(ctx, p.ID), words.Named(p.address.Lang), words.English()))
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
