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

const maxInputBytes = 2048 // bytes

// InvalidDomainError says why what somebody typed can be no domain of a site.
type InvalidDomainError struct {
	// MessageKey and About are the sentence, as words.Say takes it.
	MessageKey  string
	MessageArgs []any
}

// Error is the sentence in English.
func (r *InvalidDomainError) Error() string { return r.Translate(nil) }

// Translate is the sentence for a person.
func (r *InvalidDomainError) Translate(w *i18n.Translator) string {
	return w.Translate(r.MessageKey, r.MessageArgs...)
}

// ParseDomain returns the domain that a person means, as site.AddDomain takes it: "https://WWW.Eggs.example/" is
// www.eggs.example. Its error is a *Refusal.
func (h *Manager) ParseDomain(input string) (string, error) {
	circleDomain := h.CircleDomain()
	name, err := normalizeDomain(input, circleDomain)
	if err != nil {
		return "", err
	}
	if h.isOverDomainLimit(name, circleDomain) {
		return "", &InvalidDomainError{"hosts.typed.many", []any{"most", MaxCustomDomains}}
	}
	return name, nil
}

func normalizeDomain(input, circleDomain string) (string, error) {
	name, err := idna.Lookup.ToASCII(extractHost(input))
	name = strings.TrimSuffix(name, ".")
	suffix, official := publicsuffix.PublicSuffix(name)
	switch {
	case circleDomain == "":
		return "", &InvalidDomainError{MessageKey: "hosts.typed.no-circle"}
	case err != nil || circlestate.CheckDomain(name) != nil || official && suffix == name:
		return "", &InvalidDomainError{MessageKey: "hosts.typed.no-name"}
	case isWithinDomain(name, circleDomain):
		return "", &InvalidDomainError{"hosts.typed.circle", []any{"name", DisplayDomain(name), "circle", circleDomain}}
	case slices.ContainsFunc([]string{"local", "localhost", "lan", "home", "internal", "arpa", "onion", "fritz.box"}, func(top string) bool { return isWithinDomain(name, top) }):
		return "", &InvalidDomainError{"hosts.typed.home", []any{"name", DisplayDomain(name)}}
	}
	return name, nil
}

// extractHost takes away what stands around a host in an address, and what came along when it was copied.
func extractHost(input string) string {
	if len(input) > maxInputBytes || !utf8.ValidString(input) {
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

// DisplayDomain is a domain as people write it, with its umlauts.
func DisplayDomain(domain string) string {
	if s, err := idna.Display.ToUnicode(domain); err == nil {
		return s
	}
	return domain
}

// splitDomain returns the part of a domain that was bought, and what stands before it; that is empty for a bare one.
func splitDomain(domain string) (subdomain, registered string) {
	registered, err := publicsuffix.EffectiveTLDPlusOne(domain)
	if err != nil {
		return "", domain
	}
	return strings.TrimSuffix(strings.TrimSuffix(domain, registered), "."), registered
}
