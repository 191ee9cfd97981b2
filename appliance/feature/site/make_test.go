package site_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// records is one box with three people.
type records struct {
	*testing.T
	site.Sites
	box             *appliancetest.Box
	anna, ben, cleo ident.AccountID
}

func TestTheRecordsOfSites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		b := w.Box("oak", "Oak Street", w.Net.Spot())
		b.Found("Henhouse", "anna")
		b.AddAccount("ben")
		b.AddAccount("cleo")
		w.Until("there are sites", time.Minute, func() bool { return b.Sites().Ready() == nil })
		r := records{T: t, Sites: b.Sites(), box: b}
		for login, id := range map[string]*ident.AccountID{"anna": &r.anna, "ben": &r.ben, "cleo": &r.cleo} {
			a, err := b.Circle().Account(login)
			r.is(err, nil)
			*id = a.ID
		}
		r.everyTitleGetsAName()
		r.eachAudienceHasItsPeople()
		r.aDomainHasOneSite()
		r.aSiteOutlivesItsMakers()
	})
}

func (r records) is(got, want error) {
	r.Helper()
	if !errors.Is(got, want) {
		r.Fatalf("got %v, want %v", got, want)
	}
}

func (r records) make(who ident.AccountID, title string) site.Site {
	r.Helper()
	s, err := r.Make(r.Context(), who, site.Wish{Title: title, Key: title})
	r.is(err, nil)
	return s
}

func (r records) everyTitleGetsAName() {
	if first, again := r.make(r.anna, "Eggs"), r.make(r.anna, "Eggs"); first.Name != "eggs" || again.ID != first.ID {
		r.Errorf("one wish made %+v and %+v", first, again)
	}
	for title, want := range map[string]string{"EGGS!": "eggs-2", "Ben": "ben-2", "Mail": "mail-2", "Müller & Söhne": "muller-sohne", "a_b.c": "a-b-c"} {
		if got, err := r.FreeName(title); got != want {
			r.Errorf("%q is called %q (%v), want %q", title, got, err, want)
		}
	}
	for _, title := range []string{"🐔", "合唱団", "--", "www", "xn--a", strings.Repeat("long ", 16), "1"} {
		if got, err := r.FreeName(title); circlestate.CheckSiteName(got) != nil || strings.HasPrefix(got, "xn--") {
			r.Errorf("%q is called %q (%v)", title, got, err)
		}
	}
}

func (r records) eachAudienceHasItsPeople() {
	for audience, want := range map[circlestate.Audience]string{
		circlestate.ForMembers: "true false false", circlestate.ForCircle: "true true false", circlestate.ForLinks: "true true false", circlestate.ForEverybody: "true true true",
	} {
		r.is(r.ShowTo(r.Context(), r.anna, "eggs", audience), nil)
		s, err := r.Named("eggs")
		if got := fmt.Sprint(s.Shows(r.anna), s.Shows(r.ben), s.Shows("")); got != want {
			r.Errorf("audience %d shows to maker, circle, stranger: %s (%v), want %s", audience, got, err, want)
		}
	}
	r.is(r.ShowTo(r.Context(), r.ben, "eggs", circlestate.ForMembers), space.ErrNotFound)
	_, err := r.Named("anna")
	r.is(err, space.ErrNotFound)
}

func (r records) aDomainHasOneSite() {
	const domain = "www.eggs.example"
	other := r.make(r.ben, "Hens")
	r.is(r.AddDomain(r.Context(), r.anna, "eggs", "no domain"), site.ErrDomain)
	r.is(r.AddDomain(r.Context(), r.anna, "eggs", domain), nil)
	r.is(r.AddDomain(r.Context(), r.ben, other.Name, domain), site.ErrDomainTaken)
	r.is(r.DropDomain(r.Context(), r.anna, "eggs", domain), nil)
	r.is(r.AddDomain(r.Context(), r.ben, other.Name, domain), nil)
	if s, err := r.AtDomain(domain); s.ID != other.ID {
		r.Errorf("%s leads to %q (%v)", domain, s.Name, err)
	}
	r.is(r.End(r.Context(), r.ben, other.Name), nil)
	if _, err := r.AtDomain(domain); err == nil || !r.Claims(domain) || r.Claims("eggs.example") {
		r.Errorf("after its end: %v, claimed: %v", err, r.Claims(domain))
	}
}

func (r records) aSiteOutlivesItsMakers() {
	s := r.make(r.ben, "Choir")
	r.is(r.Leave(r.Context(), r.ben, s.Name), sharedspace.ErrAlone)
	r.is(r.box.Circle().RemoveAccount(r.Context(), "ben"), nil)
	if s, err := r.Named(s.Name); !s.Shows(r.cleo) {
		r.Errorf("without its maker it is not shown (%v)", err)
	}
	r.is(r.Adopt(r.Context(), s.Name, r.cleo), nil)
	if s, err := r.Named(s.Name); !s.MadeBy(r.cleo) {
		r.Errorf("it was not taken over (%v)", err)
	}
	report, err := r.box.Watch().Report(r.Context())
	if got, _ := report.Space(s.Name); got.Title != "the pages of the site “choir”" {
		r.Errorf("a report calls it %q (%v)", got.Title, err)
	}
}
