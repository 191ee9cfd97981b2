package site

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

const maxName = 32 // bytes

// What stands in the way of a domain.
var (
	// ErrDomain: it is no name on the internet.
	ErrDomain = errors.New("not a possible domain")
	// ErrDomainTaken: another site has it.
	ErrDomainTaken = errors.New("another site has that domain")
)

// Wish describes a new site.
type Wish struct {
	// Title is what the person typed. The name follows from it, with a number when it is taken.
	Title string
	// Key tells this wish from the person's others: made twice, it is one site. Empty: it is another each time.
	Key string
}

// Make makes a site for the circle, with an empty Public; space.ErrOldBox below joint.Level.
func (s Sites) Make(ctx context.Context, who ident.AccountID, w Wish) (Site, error) {
	site, err := s.enter(ctx, who, w)
	if err == nil {
		_, _ = s.Guarded(site.record, who).Mkdir(ctx, Public, space.WriteOptions{}) // it is there, or comes with the first publishing
	}
	return site, err
}

// enter puts a site into the records.
func (s Sites) enter(ctx context.Context, who ident.AccountID, w Wish) (Site, error) {
	title, err := sharedspace.CleanTitle(w.Title)
	if err != nil {
		return Site{}, err
	}
	sp := circlestate.Space{ID: sharedspace.NewID("site", who, w.Key), Title: title, Owner: who, Site: &circlestate.Site{Audience: circlestate.ForCircle}}
	made := func(v circlestate.View) (circlestate.Space, bool) { return v.Space(sp.ID) }
	for range 3 { // somebody may take the name in the same moment
		if site, err := s.find(made); err == nil {
			return site, nil
		}
		if sp.Name, err = s.FreeName(title); err != nil {
			break
		}
		if err = s.Create(ctx, sp); !errors.Is(err, space.ErrSameName) {
			break
		}
	}
	if err != nil && !errors.Is(err, space.ErrExists) {
		return Site{}, err
	}
	return s.find(made)
}

// FreeName returns the name that a site of a title would get now: "Zoë's Eggs" gives zoes-eggs.
func (s Sites) FreeName(title string) (name string, err error) {
	first := strings.Join(strings.FieldsFunc(translit.Login(title), func(r rune) bool { return strings.ContainsRune(".-_", r) }), "-")
	if first == "" {
		first = "site"
	}
	err = s.Circle.Directory(func(v circlestate.View) error {
		name = first
		for n := 2; taken(v, name); n++ {
			number := "-" + strconv.Itoa(n)
			name = strings.TrimRight(first[:min(len(first), maxName-len(number))], "-") + number
		}
		return nil
	})
	return name, err
}

func taken(v circlestate.View, name string) bool {
	_, somebody := v.AccountByName(name)
	_, there := v.SpaceByName(name)
	return somebody || there || ofHouse(v, name) || circlestate.CheckSiteName(name) != nil || account.CheckName(name) != nil
}

// ofHouse reports whether a house has a label below the circle's name, had it, or gets it when it yields its own to a site.
func ofHouse(v circlestate.View, name string) bool {
	labels := localname.Of(v.Roster())
	for more := true; more; name, more = strings.CutSuffix(name, localname.Yielded) {
		if labels.In(name) != nil || slices.Contains(labels.Left(), name) {
			return true
		}
	}
	return false
}

// ShowTo says who sees a site.
func (s Sites) ShowTo(ctx context.Context, maker ident.AccountID, name string, a circlestate.Audience) error {
	if a > circlestate.ForEverybody {
		return space.ErrNotFound
	}
	return s.set(ctx, maker, name, func(site *circlestate.Site) error { site.Audience = a; return nil })
}

// AddDomain gives a site a domain of its own, which follows directory.CheckDomain.
func (s Sites) AddDomain(ctx context.Context, maker ident.AccountID, name, domain string) error {
	if circlestate.CheckDomain(domain) != nil {
		return ErrDomain
	}
	err := s.set(ctx, maker, name, func(site *circlestate.Site) error {
		if !slices.Contains(site.Domains, domain) {
			site.Domains = append(site.Domains, domain)
		}
		if len(site.Domains) > circlestate.MaxDomains {
			return space.ErrTooMany
		}
		return nil
	})
	if errors.Is(err, space.ErrSameName) {
		return ErrDomainTaken
	}
	return err
}

// DropDomain takes one away.
func (s Sites) DropDomain(ctx context.Context, maker ident.AccountID, name, domain string) error {
	return s.set(ctx, maker, name, func(site *circlestate.Site) error {
		site.Domains = slices.DeleteFunc(site.Domains, func(d string) bool { return d == domain })
		return nil
	})
}

func (s Sites) set(ctx context.Context, maker ident.AccountID, name string, change func(*circlestate.Site) error) error {
	return s.Change(ctx, maker, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		site := circlestate.Site{Audience: sp.Site.Audience, Domains: slices.Clone(sp.Site.Domains)}
		if err := change(&site); err != nil || site.Audience == sp.Site.Audience && slices.Equal(site.Domains, sp.Site.Domains) {
			return nil, err
		}
		return &circlestate.Command{SetSite: &circlestate.SetSite{Space: sp.ID, If: sp.Version, Site: site}}, nil
	})
}
