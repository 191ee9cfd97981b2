package hostnames

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"
	"golang.org/x/net/publicsuffix"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

const maxDomainInputBytes = 2048 // maximum length of user input in bytes

// ParseDomain converts user input to a domain in the form that [site.Sites.AddDomain] accepts. For
// example, "https://WWW.Eggs.example/" yields www.eggs.example. Any error is an
// [i18n.Error].
func (m *Manager) ParseDomain(input string) (string, error) {
	circleDomain := m.CircleDomain()
	name, err := normalizeDomain(input, circleDomain)
	if err != nil {
		return "", err
	}
	if m.isOverDomainLimit(name, circleDomain) {
		return "", i18n.NewError("site-domain.typed.many", "most", MaxCustomDomains)
	}
	return name, nil
}

func normalizeDomain(input, circleDomain string) (string, error) {
	name, err := idna.Lookup.ToASCII(extractHost(input))
	name = strings.TrimSuffix(name, ".")
	suffix, official := publicsuffix.PublicSuffix(name)
	switch {
	case circleDomain == "":
		return "", i18n.NewError("site-domain.typed.no-circle")
	case err != nil || circlestate.CheckDomain(name) != nil || official && suffix == name:
		return "", i18n.NewError("site-domain.typed.no-name")
	case isWithinDomain(name, circleDomain):
		return "", i18n.NewError("site-domain.typed.circle", "name", DisplayDomain(name), "circle", circleDomain)
	case slices.ContainsFunc([]string{"local", "localhost", "lan", "home", "internal", "arpa", "onion", "fritz.box"}, func(top string) bool { return isWithinDomain(name, top) }):
		return "", i18n.NewError("site-domain.typed.home", "name", DisplayDomain(name))
	}
	return name, nil
}

// extractHost strips the parts of a URL that surround the host, and stray characters picked up by
// copy and paste.
func extractHost(input string) string {
	if len(input) > maxDomainInputBytes || !utf8.ValidString(input) {
		return ""
	}
	s := strings.TrimFunc(input, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || strings.ContainsRune(`<>"'“”„`, r)
	})
	for _, scheme := range []string{"https://", "http://", "//"} {
		if len(s) >= len(scheme) && strings.EqualFold(s[:len(scheme)], scheme) {
			s = s[len(scheme):]
		}
	}
	if end := strings.IndexAny(s, "/?#"); end >= 0 {
		s = s[:end]
	}
	return strings.TrimSuffix(strings.TrimSuffix(s, ":443"), ":80")
}

// DisplayDomain returns a domain in its Unicode form, with characters such as umlauts instead of
// Punycode.
func DisplayDomain(domain string) string {
	if s, err := idna.Display.ToUnicode(domain); err == nil {
		return s
	}
	return domain
}

// splitDomain splits a domain into its subdomain and its registered domain. The subdomain is empty
// for an apex domain.
func splitDomain(domain string) (subdomain, registered string) {
	registered, err := publicsuffix.EffectiveTLDPlusOne(domain)
	if err != nil {
		return "", domain
	}
	return strings.TrimSuffix(strings.TrimSuffix(domain, registered), "."), registered
}
