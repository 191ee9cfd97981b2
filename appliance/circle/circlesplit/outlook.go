package circlesplit

import (
	"cmp"
	"context"
	"slices"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// Outlook is what a keeper should know before they sign that boxes go their own way.
type Outlook struct {
	Going, Staying Places
	// Own says that the keeper is one of those who go; then all of these sign. Else the others do.
	Own bool
	// Signed are the keepers who have, Asked those who may, and Needs is how many of these must.
	Signed []status.Person
	Asked  []status.Person
	Needs  int
	// Wordless are those of Asked who cannot sign since a new password.
	Wordless []status.Person
	// OnlyGoing and OnlyStaying are the people with files that one side alone would have.
	OnlyGoing, OnlyStaying []Holder
	// Old are the boxes that must be updated first.
	Old Places
	// Apart: too few houses are in reach to decide it.
	Apart bool

	body     roster.PartBody
	petition [32]byte // zero: nobody has signed
}

// Holder is somebody whose files stand on one side alone.
type Holder struct {
	status.Person
	Files  bool // their own
	Albums int  // of which they are the owner; what those are called is not for every keeper to know
	Sites  int
	// Coming says that all of it is being copied to the other side.
	Coming bool

	spaces []ident.ShardID
}

// In names what it is about.
func (h Holder) In(w *i18n.Words) string {
	switch sites := w.Say("part.sites", "name", h.Name, "n", h.Sites); {
	case h.Sites > 0 && h.Albums == 0 && !h.Files:
		return sites
	case h.Sites > 0:
		h.Sites = 0
		return w.Say("part.with-sites", "things", h.In(w), "sites", sites)
	case h.Albums == 0:
		return w.Say("part.files", "name", h.Name)
	case h.Files:
		return w.Say("part.files.albums", "name", h.Name, "n", h.Albums)
	}
	return w.Say("part.albums", "name", h.Name, "n", h.Albums)
}

// Lopsided reports whether one side would lack somebody's files.
func (o Outlook) Lopsided() bool { return len(o.OnlyGoing)+len(o.OnlyStaying) > 0 }

// Waits reports whether somebody has signed.
func (o Outlook) Waits() bool { return len(o.Signed) > 0 }

// Asks reports whether a keeper's word is still wanted.
func (o Outlook) Asks(who ident.AccountID) bool { return o.Needs > 0 && among(o.Asked, who) }

// HasWordOf reports whether a keeper has signed.
func (o Outlook) HasWordOf(who ident.AccountID) bool { return among(o.Signed, who) }

func among(people []status.Person, who ident.AccountID) bool {
	return slices.ContainsFunc(people, func(p status.Person) bool { return p.ID == who })
}

// Names lists people.
func Names(w *i18n.Words, people []status.Person) string {
	var names []string
	for _, p := range people {
		names = append(names, p.Name)
	}
	return w.List(names)
}

// Copies says in sentences whose only copies stand on either side.
func (o Outlook) Copies(w *i18n.Words) (lines []string) {
	say := func(at Places, holders []Holder) {
		var what []string
		for _, h := range holders {
			what = append(what, h.In(w))
		}
		if len(what) > 0 {
			lines = append(lines, w.Say("part.only", "houses", at.In(w), "what", w.List(what)))
		}
	}
	say(o.Going, o.OnlyGoing)
	say(o.Staying, o.OnlyStaying)
	if len(lines) == 0 {
		return []string{w.Say("part.both")}
	}
	return lines
}

// Signs says whose word it takes, and who has to get theirs back first.
func (o Outlook) Signs(w *i18n.Words) string {
	if o.Needs == 0 || len(o.Wordless) == 0 {
		return o.takes(w)
	}
	return o.takes(w) + " " + w.Say("signs.wordless", "names", Names(w, o.Wordless))
}

func (o Outlook) takes(w *i18n.Words) string {
	switch {
	case o.Needs == 0:
		return w.Say("part.signed.all", "houses", o.Staying.In(w))
	case o.Needs == len(o.Asked):
		return w.Say("part.signs.each", "names", Names(w, o.Asked))
	}
	return w.Say("part.signs.some", "names", Names(w, o.Asked), "n", o.Needs)
}

// Hindrance is why nobody can sign just now, nil when they can.
func (o Outlook) Hindrance(w *i18n.Words) error {
	var old []string
	for _, p := range o.Old {
		old = append(old, w.Place(p.Box, p.House))
	}
	switch {
	case len(old) > 0:
		return refuse("part.no.old-box", "boxes", w.List(old))
	case o.Apart:
		return refuse("part.no.apart")
	case o.Needs > len(o.Asked):
		return refuse("part.no.too-few")
	}
	return nil
}

// Outlook tells a keeper what it means if boxes part. They are named as circle.Circle.Box finds them.
func (p *Partings) Outlook(ctx context.Context, boxes []string, keeper ident.AccountID) (o Outlook, err error) {
	if p.Out() != nil {
		return o, circle.ErrOut
	}
	going, err := p.find(boxes)
	if err != nil {
		return o, err
	}
	report, err := p.cfg.Status.Report(ctx)
	if err != nil {
		return o, err
	}
	apart := p.cfg.Node.Apart()
	err = p.look(func(v circlestate.View) error {
		r := v.Roster()
		places := boxesWhere(r, func(b roster.Box) bool { return slices.Contains(going, b.ID) })
		o = outlookOf(v, roster.PartBody{Circle: r.Circle(), Boxes: places.lost(r), Own: places.KeptBy(keeper), Time: p.cfg.Date().UnixMilli()})
		if _, keeps := r.KeeperKey(keeper); !keeps {
			return circle.ErrNotKeeper
		}
		if len(o.Staying) == 0 {
			return refuse("part.no.all")
		}
		o.Old, o.Apart = placesOf(r, v.Behind(roster.Part.Level())), apart
		o.OnlyGoing, o.OnlyStaying = onlyAt(v, report, o.Going, o.Staying), onlyAt(v, report, o.Staying, o.Going)
		return nil
	})
	return o, err
}

func (p *Partings) find(names []string) (boxes []ident.BoxID, _ error) {
	for _, name := range names {
		b, err := p.cfg.Circle.Box(name)
		if err != nil {
			return nil, err
		}
		if b.Status != roster.StatusActive && b.Status != roster.StatusGone {
			return nil, refuse("part.no.left", "box", b.Name)
		}
		boxes = append(boxes, b.ID)
	}
	if len(boxes) == 0 || len(boxes) > roster.MaxParting {
		return nil, refuse("part.no.which", "n", roster.MaxParting)
	}
	return boxes, nil
}

// outlookOf says who goes and who signs. Where a petition says the same, it is that one, so that the signatures come together.
func outlookOf(v circlestate.View, body roster.PartBody) Outlook {
	r, o := v.Roster(), Outlook{body: body, Own: body.Own}
	var signed roster.Change
	for _, p := range v.Requests() {
		if b, err := p.Change.PartBody(); err == nil && b.Own == body.Own && slices.Equal(b.Boxes, body.Boxes) {
			o.body, o.petition, signed = b, p.ID(), p.Change
		}
	}
	o.Going = boxesWhere(r, func(b roster.Box) bool {
		return slices.ContainsFunc(body.Boxes, func(l roster.Lost) bool { return l.Box == b.ID })
	})
	o.Staying = boxesWhere(r, func(b roster.Box) bool { return r.Active(b.ID) && !o.Going.Has(b.ID) })
	names := account.Called(v.Accounts())
	for _, b := range placesOf(r, r.Members()) {
		who := status.Person{ID: b.Keeper, Name: names[b.Keeper]}
		switch key, _ := r.KeeperKey(b.Keeper); {
		case o.Going.KeptBy(b.Keeper) != o.Own, among(o.Signed, who.ID), among(o.Asked, who.ID):
		case signed.SignedBy(key):
			o.Signed = append(o.Signed, who)
		default:
			if o.Asked = append(o.Asked, who); !v.HasWord(who.ID) {
				o.Wordless = append(o.Wordless, who)
			}
		}
	}
	if o.Needs = len(o.Asked); !o.Own {
		o.Needs = max(0, r.NeedsSignatures(roster.GoneBody{Box: o.Going[0].ID})-len(o.Signed))
	}
	return o
}

// Waiting returns the partings that somebody has signed, without what they mean for files.
func (p *Partings) Waiting() (list []Outlook) {
	_ = p.look(func(v circlestate.View) error { // without a circle there are none
		for _, pet := range v.Requests() {
			if body, err := pet.Change.PartBody(); err == nil {
				list = append(list, outlookOf(v, body))
			}
		}
		return nil
	})
	return list
}

// onlyAt returns the people with a space that is placed at one side, and not whole at the other.
func onlyAt(v circlestate.View, report status.Report, side, other Places) (list []Holder) {
	names := account.Called(v.Accounts())
	for _, s := range v.Spaces() {
		here, there := placedAt(v, s.ID, side), placedAt(v, s.ID, other)
		if s.Ended != 0 || !whole(report, s.ID, here) || whole(report, s.ID, there) {
			continue
		}
		i := slices.IndexFunc(list, func(h Holder) bool { return h.ID == s.Owner })
		if i < 0 {
			owner, _ := v.Account(s.Owner)
			i, list = len(list), append(list, Holder{Person: status.Person{ID: s.Owner, Name: cmp.Or(names[s.Owner], owner.Name)}, Coming: true})
		}
		h := &list[i]
		switch {
		case v.IsOwn(s):
			h.Files = true
		case s.Site != nil:
			h.Sites++
		default:
			h.Albums++
		}
		if len(there) == 0 {
			h.Coming, h.spaces = false, append(h.spaces, s.ID)
		}
	}
	collation.Sort(list, func(h Holder) string { return h.Name })
	return list
}

// placedAt returns the boxes of a side that are to hold a space.
func placedAt(v circlestate.View, space ident.ShardID, side Places) Places {
	p, _ := v.Placement(space)
	return slices.DeleteFunc(slices.Clone(side), func(b Place) bool { return p.NumberAt(b.ID) == 0 })
}

// whole reports whether one of some holders has all of a space. One that cannot be asked is taken to.
func whole(r status.Report, space ident.ShardID, holders Places) bool {
	i := slices.IndexFunc(r.Spaces, func(s status.Space) bool { return s.ID == space })
	return slices.ContainsFunc(holders, func(b Place) bool {
		brief, known := r.Brief(i18n.English(), b.ID)
		return i < 0 || !known || !brief.InReach || !r.Spaces[i].Known || slices.Contains(r.Spaces[i].Houses, b.House)
	})
}
