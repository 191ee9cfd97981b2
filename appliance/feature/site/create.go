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

const maxNameBytes = 32 // bytes

// What stands in the way of a domain.
var (
	// ErrInvalidDomain: it is no name on the internet.
	ErrInvalidDomain = errors.New("not a possible domain")
	// ErrDomainTaken: another site has it.
	ErrDomainTaken = errors.New("another site has that domain")
)

// CreateOptions describes a new site.
type CreateOptions struct {
	// Title is what the person typed. The name follows from it, with a number when it is taken.
	Title string
	// IdempotencyKey tells this wish from the person's others: made twice, it is one site. Empty: it is another each time.
	IdempotencyKey string
}

// Create makes a site for the circle, with an empty Public; space.ErrBoxOutdated below joint.Level.
func (s Sites) Create(ctx context.Context, user ident.AccountID, opts CreateOptions) (Site, error) {
	site, err := s.createRecord(ctx, user, opts)
	if err == nil {
		_, _ = s.GuardedView(site.record, user).Mkdir(ctx, PublicDir, space.WriteOptions{}) // it is there, or comes with the first publishing
	}
	return site, err
}

// createRecord puts a site into the records.
func (s Sites) createRecord(ctx context.Context, user ident.AccountID, opts CreateOptions) (Site, error) {
	title, err := sharedspace.CleanTitle(opts.Title)
	if err != nil {
		return Site{}, err
	}
	sp := circlestate.Space{ID: sharedspace.NewSpaceID("site", user, opts.IdempotencyKey), Title: title, Owner: user, Site: &circlestate.Site{Audience: circlestate.AudienceCircle}}
	byID := func(v circlestate.View) (circlestate.Space, bool) { return v.Space(sp.ID) }
	for range 3 { // somebody may take the name in the same moment
		if site, err := s.findActive(byID); err == nil {
			return site, nil
		}
		if sp.Name, err = s.AvailableName(title); err != nil {
			break
		}
		if err = s.CreateSpace(ctx, sp); !errors.Is(err, space.ErrNameCollision) {
			break
		}
	}
	if err != nil && !errors.Is(err, space.ErrExists) {
		return Site{}, err
	}
	return s.findActive(byID)
}

// AvailableName returns the name that a site of a title would get now: "Zoë's Eggs" gives zoes-eggs.
func (s Sites) AvailableName(title string) (name string, err error) {
	first := strings.Join(strings.FieldsFunc(translit.LoginName(title), func(r rune) bool { return strings.ContainsRune(".-_", r) }), "-")
	if first == "" {
		first = "site"
	}
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		name = first
		for n := 2; isNameUnavailable(v, name); n++ {
			number := "-" + strconv.Itoa(n)
			name = strings.TrimRight(first[:min(len(first), maxNameBytes-len(number))], "-") + number
		}
		return nil
	})
	return name, err
}

func isNameUnavailable(v circlestate.View, name string) bool {
	_, accountExists := v.AccountByName(name)
	_, spaceExists := v.SpaceByName(name)
	return accountExists || spaceExists || isHouseLabel(v, name) || circlestate.CheckSiteName(name) != nil || account.CheckLoginName(name) != nil
}

// isHouseLabel reports whether a house has a label below the circle's name, had it, or gets it when it yields its own to a site.
func isHouseLabel(v circlestate.View, name string) bool {
	labels := localname.LabelsFor(v.Roster())
	for more := true; more; name, more = strings.CutSuffix(name, localname.HouseConflictSuffix) {
		if labels.BoxesInHouse(name) != nil || slices.Contains(labels.DepartedHouseLabels(), name) {
			return true
		}
	}
	return false
}

// SetAudience says who sees a site.
func (s Sites) SetAudience(ctx context.Context, editor ident.AccountID, name string, a circlestate.Audience) error {
	if a > circlestate.AudiencePublic {
		return space.ErrNotFound
	}
	return s.updateSettings(ctx, editor, name, func(site *circlestate.Site) error { site.Audience = a; return nil })
}

// AddDomain gives a site a domain of its own, which follows directory.CheckDomain.
func (s Sites) AddDomain(ctx context.Context, editor ident.AccountID, name, domain string) error {
	if circlestate.CheckDomain(domain) != nil {
		return ErrInvalidDomain
	}
	err := s.updateSettings(ctx, editor, name, func(site *circlestate.Site) error {
		if !slices.Contains(site.Domains, domain) {
			site.Domains = append(site.Domains, domain)
		}
		if len(site.Domains) > circlestate.MaxDomainsPerSite {
			return space.ErrLimitExceeded
		}
		return nil
	})
	if errors.Is(err, space.ErrNameCollision) {
		return ErrDomainTaken
	}
	return err
}

// RemoveDomain takes one away.
func (s Sites) RemoveDomain(ctx context.Context, editor ident.AccountID, name, domain string) error {
	return s.updateSettings(ctx, editor, name, func(site *circlestate.Site) error {
		site.Domains = slices.DeleteFunc(site.Domains, func(d string) bool { return d == domain })
		return nil
	})
}

func (s Sites) updateSettings(ctx context.Context, editor ident.AccountID, name string, change func(*circlestate.Site) error) error {
	return s.UpdateSpace(ctx, editor, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		site := circlestate.Site{Audience: sp.Site.Audience, Domains: slices.Clone(sp.Site.Domains)}
		if err := change(&site); err != nil || site.Audience == sp.Site.Audience && slices.Equal(site.Domains, sp.Site.Domains) {
			return nil, err
		}
		return &circlestate.Command{SetSite: &circlestate.SetSite{Space: sp.ID, IfVersion: sp.Version, Site: site}}, nil
	})
}
