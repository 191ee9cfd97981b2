package gateway

import (
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/public/domain"
	"redhen/raftnode/fsm/circlestate"
)

// RelyingParty returns the WebAuthn relying party for the current or former name at which a request
// arrived. Its origins are those of the web UI under that name, and never those of hosted sites.
func (g *Gateway) RelyingParty(r *http.Request) (party account.RelyingParty, ok bool) {
	names := g.publicNames()
	i := names.indexForRequest(r)
	if i < 0 {
		return party, false
	}
	party.Domain, party.DisplayName = names[i].Domain, g.cfg.Circle.Roster().Name()
	for _, host := range g.DomainManager.HostNames() {
		if j := names.indexForHost(host); j >= 0 && names[j].Domain == party.Domain {
			party.Origins = append(party.Origins, names[i].URLForHost(host))
		}
	}
	return party, true
}

// IsOutsideCircleNames reports whether host is neither a current or former public name nor below
// one. It returns false if the names are unknown.
func (g *Gateway) IsOutsideCircleNames(host string) bool { return g.publicNames().excludes(host) }

func (names nameList) excludes(host string) bool {
	return len(names) > 0 && !slices.ContainsFunc(names, func(s domain.Settings) bool { return strings.HasSuffix("."+host, "."+s.Domain) })
}

// NeedsNewPasskey reports whether an account has passkeys, but created all of them before the circle
// moved to its current domain. Browsers offer a passkey only at the domain where it was created.
func (g *Gateway) NeedsNewPasskey(acc circlestate.Account) bool {
	changedAt := g.publicNames().domainChangedAt()
	return len(acc.Passkeys) > 0 && !slices.ContainsFunc(acc.Passkeys, func(k circlestate.Passkey) bool { return k.CreatedAt >= changedAt })
}

// domainChangedAt returns when the current domain replaced a former one, in Unix milliseconds, or 0.
func (names nameList) domainChangedAt() int64 {
	for _, s := range names.former() {
		if s.Domain != names[0].Domain {
			return s.ReplacedAt
		}
	}
	return 0
}
