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

const maxTyped = 2048 // bytes

// Refusal says why what somebody typed can be no domain of a site.
type Refusal struct {
	// Key and About are the sentence, as words.Say takes it.
	Key   string
	About []any
}

// Error is the sentence in English.
func (r *Refusal) Error() string { return r.Say(nil) }

// Say is the sentence for a person.
func (r *Refusal) Say(w *i18n.Words) string { return w.Say(r.Key, r.About...) }

// Clean returns the domain that a person means, as site.AddDomain takes it: "https://WWW.Eggs.example/" is
// www.eggs.example. Its error is a *Refusal.
func (h *Hosts) Clean(typed string) (string, error) {
	circle := h.Circle()
	name, err := clean(typed, circle)
	if err != nil {
		return "", err
	}
	if h.leftOut(name, circle) {
		return "", &Refusal{"hosts.typed.many", []any{"most", MaxDomains}}
	}
	return name, nil
}

func clean(typed, circle string) (string, error) {
	name, err := idna.Lookup.ToASCII(hostIn(typed))
	name = strings.TrimSuffix(name, ".")
	suffix, official := publicsuffix.PublicSuffix(name)
	switch {
	case circle == "":
		return "", &Refusal{Key: "hosts.typed.no-circle"}
	case err != nil || circlestate.CheckDomain(name) != nil || official && suffix == name:
		return "", &Refusal{Key: "hosts.typed.no-name"}
	case within(name, circle):
		return "", &Refusal{"hosts.typed.circle", []any{"name", Shown(name), "circle", circle}}
	case slices.ContainsFunc([]string{"local", "localhost", "lan", "home", "internal", "arpa", "onion", "fritz.box"}, func(top string) bool { return within(name, top) }):
		return "", &Refusal{"hosts.typed.home", []any{"name", Shown(name)}}
	}
	return name, nil
}

// hostIn takes away what stands around a host in an address, and what came along when it was copied.
func hostIn(typed string) string {
	if len(typed) > maxTyped || !utf8.ValidString(typed) {
		return ""
	}
	s := strings.TrimFunc(typed, func(r rune) bool {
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

// Shown is a domain as people write it, with its umlauts.
func Shown(domain string) string {
	if s, err := idna.Display.ToUnicode(domain); err == nil {
		return s
	}
	return domain
}

// split returns the part of a domain that was bought, and what stands before it; that is empty for a bare one.
func split(domain string) (before, bought string) {
	bought, err := publicsuffix.EffectiveTLDPlusOne(domain)
	if err != nil {
		return "", domain
	}
	return strings.TrimSuffix(strings.TrimSuffix(domain, bought), "."), bought
}
