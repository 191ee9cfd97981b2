package sitesui

import (
	"errors"
	"slices"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/hostnames"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// moreBody is the makers of a site, and what can be done with it as a whole.
type moreBody struct {
	about
	Makers, People []person // those who are, and those who could be
	Domains        []domain
	Nameless       *nameless
}

type person struct {
	ID               ident.AccountID
	Name             string
	First, Removable bool
}

// domain is one of the site's own: how it stands, and what is to do.
type domain struct{ Name, Shown, What, Do string }

func (q *inside) morePage() error { return q.showMore(q.NewForm()) }

func (q *inside) showMore(f *page.Form) error {
	people, err := q.Sites.People()
	if err != nil {
		return err
	}
	b := moreBody{about: q.about(), Nameless: q.nameless()}
	for i, id := range q.site.Makers {
		b.Makers = append(b.Makers, person{id, people.Names[id], i == 0 && len(q.site.Makers) > 1, i > 0 && id != q.Who.Account})
	}
	for _, id := range people.Here {
		if !slices.Contains(q.site.Makers, id) {
			b.People = append(b.People, person{ID: id, Name: people.Names[id]})
		}
	}
	for _, name := range q.site.Domains {
		what, do := q.Hosts.State(name).Say(q.Words, q.Now())
		b.Domains = append(b.Domains, domain{name, hostnames.Shown(name), what, do})
	}
	return q.show("site-more", q.Say("sites.more"), f, b)
}

// change does what a form on that page asks for.
func (q *inside) change() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	ctx, who, name, here := q.R.Context(), q.Who.Account, q.site.Name, q.home()+"/more"
	switch f.Get("what") {
	case "add":
		return q.allow(f, circlestate.Care, "sites.makers.added")
	case "out":
		return q.allow(f, circlestate.Nothing, "sites.makers.out.done")
	case "rename":
		err := q.Sites.Rename(ctx, who, name, f.Get("title"))
		if errors.Is(err, sharedspace.ErrTitle) {
			f.Wrong("title", "album.title.wrong", "most", sharedspace.MaxTitle)
			return q.showMore(f)
		}
		return q.done(err, here, q.home(), page.Note{Text: q.Say("album.rename.done")})
	case "domain":
		return q.addDomain(f)
	case "drop-domain":
		err := q.Sites.DropDomain(ctx, who, name, f.Get("which"))
		return q.done(err, here, here, page.Note{Text: q.Say("sites.domain.dropped", "domain", hostnames.Shown(f.Get("which")))})
	case "leave":
		err := q.Sites.Leave(ctx, who, name)
		if errors.Is(err, sharedspace.ErrAlone) {
			q.Tell(here, page.Note{Bad: true, Text: q.Say("sites.leave.alone")})
			return nil
		}
		return q.done(err, here, "/sites", page.Note{Text: q.Say("album.leave.done", "title", q.site.Title)})
	case "end":
		return q.done(q.Sites.End(ctx, who, name), here, "/sites", q.endedNote(name, q.site.Title))
	}
	return space.ErrNotFound
}

func (q *request) endedNote(name, title string) page.Note {
	n := page.Note{Text: q.Say("album.end.done", "title", title)}
	n.UndoBy("/sites/back", q.Say("album.back"), "site", name)
	return n
}

// allow makes somebody else a maker, or takes them out.
func (q *inside) allow(f *page.Form, may circlestate.Right, said string) error {
	here := q.home() + "/more"
	id, name, err := q.somebody(f.Get("who"))
	if err == nil && id != q.Who.Account {
		err = q.Sites.Allow(q.R.Context(), q.Who.Account, q.site.Name, circlestate.Member{Account: id, May: may})
	}
	if errors.Is(err, sharedspace.ErrOwner) || id == q.Who.Account { // the page offers neither: it is an old one
		q.Redirect(here)
		return nil
	}
	return q.done(err, here, here, page.Note{Text: q.Say(said, "name", name)})
}

func (q *inside) addDomain(f *page.Form) error {
	name, err := q.Hosts.Clean(f.Get("domain"))
	if err == nil {
		err = q.Sites.AddDomain(q.R.Context(), q.Who.Account, q.site.Name, name)
	}
	switch no, refused := errors.AsType[*hostnames.Refusal](err); {
	case refused:
		f.Errors["domain"] = no.Say(q.Words)
	case errors.Is(err, site.ErrDomainTaken):
		f.Wrong("domain", "sites.domain.taken")
	case errors.Is(err, space.ErrTooMany):
		f.Wrong("domain", "sites.domain.many", "most", circlestate.MaxDomains)
	default:
		here := q.home() + "/more"
		n := page.Note{Text: q.Say("sites.domain.added", "domain", hostnames.Shown(name))}
		if _, do := q.Hosts.State(name).Say(q.Words, q.Now()); do != "" {
			n.Lines = []string{do}
		}
		return q.done(err, here, here, n)
	}
	return q.showMore(f)
}
