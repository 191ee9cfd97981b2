package site

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/appliance/public/domain"
	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
	"redhen/provision/text/translit"
	"redhen/raftnode/fsm/circlestate"
)

const maxNameBytes = 32 // maximum length of a site name in bytes

// Errors returned when a custom domain cannot be added.
var (
	// ErrInvalidDomain indicates that the domain is not a valid internet domain name.
	ErrInvalidDomain = errors.New("invalid domain")
	// ErrDomainTaken indicates that another site uses the domain.
	ErrDomainTaken = errors.New("another site has that domain")
)

// CreateOptions describes a new site.
type CreateOptions struct {
	// Title is the title that the user entered. The site's name is derived from it, with a number
	// appended if that name is taken.
	Title string
	// IdempotencyKey distinguishes this request from the user's other requests. Repeating a request
	// with the same key creates only one site. With an empty key, every request creates a new site.
	IdempotencyKey string
}

// Create creates a site that is visible to the circle and has an empty PublicDir. It returns
// [space.ErrBoxOutdated] if the circle's format level (the version of the data formats that all
// boxes can read) is below [sharedspace.MinFormatLevel].
func (s Sites) Create(ctx context.Context, user ident.AccountID, opts CreateOptions) (Site, error) {
	site, err := s.createRecord(ctx, user, opts)
	if err == nil {
		_, _ = s.GuardedView(site.spaceRecord, user).Mkdir(ctx, PublicDir, space.WriteOptions{}) // on failure, the folder already exists or the first publish creates it
	}
	return site, err
}

// createRecord adds a site to the circle state.
func (s Sites) createRecord(ctx context.Context, user ident.AccountID, opts CreateOptions) (Site, error) {
	title, err := sharedspace.CleanTitle(opts.Title)
	if err != nil {
		return Site{}, err
	}
	sp := circlestate.Space{ID: sharedspace.NewSpaceID("site", user, opts.IdempotencyKey), Title: title, OwnerID: user, Site: &circlestate.Site{SiteAudience: circlestate.AudienceCircle}}
	byID := func(v circlestate.View) (circlestate.Space, bool) { return v.Space(sp.ID) }
	for range 3 { // retry, because another user may take the name concurrently
		if site, err := s.findActive(byID); err == nil {
			return site, nil
		}
		if sp.Name, err = s.AvailableNameForTitle(title); err != nil {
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

// NameForTitle returns the name that a site with the given title gets unless that name is taken.
func NameForTitle(title string) string {
	words := strings.FieldsFunc(translit.LoginName(title), func(r rune) bool { return strings.ContainsRune(".-_", r) })
	return cmp.Or(strings.Join(words, "-"), "site")
}

// AvailableNameForTitle returns the name that a site with the given title would get now. For example,
// "Zoë's Eggs" yields zoes-eggs.
func (s Sites) AvailableNameForTitle(title string) (name string, err error) {
	first := NameForTitle(title)
	if IsNameReserved(first) {
		first = strings.TrimRight(first, "-0123456789") + "-site"
	}
	err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
		name = first
		for n := 2; IsNameUnavailable(v, name); n++ {
			number := "-" + strconv.Itoa(n)
			name = strings.TrimRight(first[:min(len(first), maxNameBytes-len(number))], "-") + number
		}
		return nil
	})
	return name, err
}

// IsNameUnavailable reports whether name is invalid, reserved or taken as the name of a new site.
func IsNameUnavailable(v circlestate.View, name string) bool {
	_, accountExists := v.AccountByName(name)
	_, spaceExists := v.SpaceByName(name)
	return accountExists || spaceExists || IsNameReserved(name) || isHouseLabel(v, name) || circlestate.CheckSiteName(name) != nil || account.CheckLoginName(name) != nil
}

// reservedNames could pass for the circle's own pages in a host name or after "/~".
var reservedNames = strings.Fields(`account accounts admin anmelden anmeldung auth authorize invite keeper
	keepers konto login logon logout oauth oidc openid passkey passkeys password passwort recovery redhen
	settings setup signin signon signout signup sso verify`)

// IsNameReserved reports whether no new site or service may have a name, because it resembles one
// of the circle's own pages. Hyphens and a number at the end make no difference.
func IsNameReserved(name string) bool {
	return slices.Contains(reservedNames, strings.TrimRight(strings.ReplaceAll(name, "-", ""), "0123456789"))
}

// isHouseLabel reports whether name is reserved as the DNS label of a house under the circle's
// domain. That covers the current and former labels of houses. It also covers such a label followed
// by localname.HouseLabelConflictSuffix, which a house gets if a site has its usual label, and the
// label of the house's home name.
func isHouseLabel(v circlestate.View, name string) bool {
	labels := localname.LabelsFor(v.Roster())
	if house, ok := strings.CutSuffix(name, domain.HomeLabelSuffix); ok && isHouseLabel(v, house) {
		return true
	}
	for more := true; more; name, more = strings.CutSuffix(name, localname.HouseLabelConflictSuffix) {
		if labels.BoxesForHouseLabel(name) != nil || slices.Contains(labels.DepartedHouseLabels(), name) {
			return true
		}
	}
	return false
}

// SetAudience sets who may view a site.
func (s Sites) SetAudience(ctx context.Context, editor ident.AccountID, name string, a circlestate.SiteAudience) error {
	if a > circlestate.AudiencePublic {
		return space.ErrNotFound
	}
	return s.updateSettings(ctx, editor, name, func(site *circlestate.Site) error { site.SiteAudience = a; return nil })
}

// AddDomain adds a custom domain to a site. The domain must pass [circlestate.CheckDomain].
func (s Sites) AddDomain(ctx context.Context, editor ident.AccountID, name, domain string) error {
	if circlestate.CheckDomain(domain) != nil {
		return ErrInvalidDomain
	}
	err := s.updateSettings(ctx, editor, name, func(site *circlestate.Site) error {
		if !slices.Contains(site.Domains, domain) {
			site.Domains = append(site.Domains, domain)
		}
		if len(site.Domains) > circlestate.MaxDomainsPerSite {
			return space.LimitError("site-domain-limit", circlestate.MaxDomainsPerSite)
		}
		return nil
	})
	if errors.Is(err, space.ErrNameCollision) {
		return ErrDomainTaken
	}
	return err
}

// RemoveDomain removes a custom domain from a site.
func (s Sites) RemoveDomain(ctx context.Context, editor ident.AccountID, name, domain string) error {
	return s.updateSettings(ctx, editor, name, func(site *circlestate.Site) error {
		site.Domains = slices.DeleteFunc(site.Domains, func(d string) bool { return d == domain })
		return nil
	})
}

func (s Sites) updateSettings(ctx context.Context, editor ident.AccountID, name string, change func(*circlestate.Site) error) error {
	return s.UpdateSpace(ctx, editor, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		site := circlestate.Site{SiteAudience: sp.Site.SiteAudience, Domains: slices.Clone(sp.Site.Domains), Service: sp.Site.Service}
		if err := change(&site); err != nil || site.SiteAudience == sp.Site.SiteAudience && slices.Equal(site.Domains, sp.Site.Domains) {
			return nil, err
		}
		return &circlestate.Command{SetSite: &circlestate.SetSite{Space: sp.ID, IfVersion: sp.ModifiedAtIndex, Site: site}}, nil
	})
}
