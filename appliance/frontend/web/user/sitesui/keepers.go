package sitesui

import (
	"errors"
	"slices"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// kept is a site as a keeper is asked about it.
type kept struct {
	Name, Title, About string
	Off                bool
}

// called is the title of a site, for those who may see it.
func (q *request) called(s site.Site) string {
	if s.Shows(q.Who.Account) {
		return s.Title
	}
	return q.Say("sites.box.unshown")
}

func (q *request) boxPage() error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	all, err := q.Sites.All()
	if err != nil {
		return err
	}
	var list []kept
	names := q.names()
	for _, s := range all {
		if s.Ended.IsZero() {
			list = append(list, kept{s.Name, q.called(s), q.by(s, names) + " · " + q.Say(audiences()[s.Audience].now), s.Hidden})
		}
	}
	return q.Show("sites-box", page.Page{Title: q.Say("sites.box"), Tab: "me", Body: list, Style: style})
}

// switchSite switches a site off at this box, or on.
func (q *request) switchSite() error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	s, err := q.Sites.Named(f.Get("site"))
	if err != nil {
		return err
	}
	all, err := q.Sites.All()
	if err != nil {
		return err
	}
	off, said := f.Get("what") == "off", "sites.box.on.done"
	if off {
		said = "sites.box.off.done"
	}
	err = q.Keeper.Wish(q.R.Context(), q.Who.Account, func(b *circlestate.BoxSettings) {
		b.Hides = slices.DeleteFunc(slices.Clone(b.Hides), func(id ident.ShardID) bool {
			return id == s.ID || !slices.ContainsFunc(all, func(there site.Site) bool { return there.ID == id })
		})
		if off {
			b.Hides = append(b.Hides, s.ID)
		}
	})
	return q.done(err, "/box/sites", "/box/sites", page.Note{Text: q.Say(said, "title", q.called(s))})
}

// switchedOff tells the makers at which boxes a site is off; empty: at none.
func (q *inside) switchedOff() string {
	r := q.Circle.Roster()
	var places []string
	err := q.Sites.Circle.Directory(func(v circlestate.View) error {
		for _, b := range r.Members() {
			if house, _ := r.House(b.House); slices.Contains(v.BoxSettings(b.ID).Hides, q.site.ID) {
				places = append(places, q.Words.Place(b.Name, house.Name))
			}
		}
		return nil
	})
	switch {
	case err != nil || len(places) == 0:
		return ""
	case len(places) == len(r.Members()):
		return q.Say("sites.off.all")
	}
	return q.Say("sites.off", "places", q.Words.List(places))
}

// Orphans counts the sites that have no maker left. Keepers are asked about them at LeftPath.
func (p *Pages) Orphans() int {
	list, _ := p.Sites.Orphans() // they stay, and are asked about at the next look
	return len(list)
}

// leftBody asks who takes over the sites that have no maker left.
type leftBody struct {
	Sites  []kept
	People []person
	Me     ident.AccountID
}

func (q *request) leftPage() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	list, err := q.Sites.Orphans()
	if err != nil {
		return err
	}
	people, err := q.Sites.People()
	if err != nil {
		return err
	}
	b := leftBody{Me: q.Who.Account}
	for _, sp := range list {
		b.Sites = append(b.Sites, kept{Name: sp.Name, Title: sp.Title, About: q.Say("orphan.whose", "name", people.Names[sp.Owner]) + " " + q.Say(audiences()[sp.Site.Audience].now)})
	}
	for _, id := range people.Here {
		b.People = append(b.People, person{ID: id, Name: people.Names[id]})
	}
	return q.Show("sites-left", page.Page{Title: q.Say("sites.left"), Tab: "home", Body: b, Style: style})
}

// handOver gives a site to somebody. One that is to end becomes the keeper's first, so that it can be brought back.
func (q *request) handOver() error {
	if !q.IsKeeper() {
		return q.KeepersOnly()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	sp, err := q.Sites.Orphan(f.Get("site"))
	if errors.Is(err, space.ErrNotFound) {
		q.Tell(LeftPath, page.Note{Text: q.Say("orphan.answered")})
		return nil
	}
	if err != nil {
		return err
	}
	ctx := q.R.Context()
	if f.Get("what") == "end" {
		if err = q.Sites.Adopt(ctx, sp.Name, q.Who.Account); err == nil {
			err = q.Sites.End(ctx, q.Who.Account, sp.Name)
		}
		return q.done(err, LeftPath, LeftPath, page.Note{Text: q.Say("album.end.done", "title", sp.Title)})
	}
	heir, name, err := q.somebody(f.Get("heir"))
	if err == nil {
		err = q.Sites.Adopt(ctx, sp.Name, heir)
	}
	return q.done(err, LeftPath, LeftPath, page.Note{Text: q.Say("orphan.given", "title", sp.Title, "name", name)})
}

// After says what becomes of somebody's sites when their account ends; empty when they make none.
func (p *Pages) After(r *page.Request, who ident.AccountID) string {
	q := &request{p, r}
	all, _ := p.Sites.All() // nothing can be ended without the records either
	var shared, alone []string
	for _, s := range all {
		switch {
		case !s.Ended.IsZero() || !s.MadeBy(who):
		case len(s.Makers) > 1:
			shared = append(shared, q.called(s))
		default:
			alone = append(alone, q.called(s))
		}
	}
	if len(shared)+len(alone) == 0 {
		return ""
	}
	text := q.Say("sites.after")
	if len(shared) > 0 {
		text += " " + q.Say("sites.after.shared", "titles", q.Words.Names(shared, 0))
	}
	if len(alone) > 0 {
		text += " " + q.Say("sites.after.alone", "titles", q.Words.Names(alone, 0))
	}
	return text
}
