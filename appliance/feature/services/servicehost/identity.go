package servicehost

import (
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/sitehost/site"
	"redhen/provision/ident"
	"redhen/provision/slots"
)

// visitorHeader tells the runner's box whose shares a request uses, and that the identity headers
// are genuine. A visitor cannot send it through an older box, which removes X-Forwarded-*.
const visitorHeader = "X-Forwarded-Redhen-Visitor"

// Identity holds the OpenID Connect claims that a program also gets as headers. It is zero for an
// anonymous visitor.
type Identity struct {
	Login, Name, Email string
	Groups             []string
}

func (h *Host) identify(v site.Visit) (Identity, error) {
	if v.UserID == "" {
		return Identity{}, nil
	}
	return h.cfg.Identify(service.Service{Site: v.Site, Service: v.Site.ServiceSettings()}, v.UserID)
}

// setIdentity sets the headers of Authelia (Remote-*) and oauth2-proxy. Their values are UTF-8.
func setIdentity(h http.Header, user Identity, client slots.Client) {
	set := func(value string, names ...string) {
		if value = strings.Join(strings.FieldsFunc(value, isSpaceOrControl), " "); value != "" {
			for _, name := range names {
				h.Set(name, value)
			}
		}
	}
	set(user.Login, "Remote-User", "X-Forwarded-User", "X-Forwarded-Preferred-Username", "X-Auth-Request-User", "X-Auth-Request-Preferred-Username")
	set(user.Name, "Remote-Name")
	set(user.Email, "Remote-Email", "X-Forwarded-Email", "X-Auth-Request-Email")
	set(strings.Join(user.Groups, ","), "Remote-Groups", "X-Forwarded-Groups", "X-Auth-Request-Groups")
	set(client.Visitor, visitorHeader)
}

func isSpaceOrControl(r rune) bool {
	return r == ' ' || unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp)
}

// removeIdentity removes the headers from which programs learn who has logged in. It also removes
// all trailers, which some servers merge into the headers.
func removeIdentity(r *http.Request) {
	r.Trailer = nil
	removeHeaders(r.Header, "remote-user", "remote-name", "remote-email", "remote-groups", "x-auth-request-", "x-remote-", "x-webauth-",
		"x-forwarded-user", "x-forwarded-preferred-username", "x-forwarded-email", "x-forwarded-groups")
}

// removeHeaders removes the headers that begin with one of the prefixes. Any punctuation matches a
// hyphen, because CGI and PHP turn several characters into the same underscore.
func removeHeaders(h http.Header, prefixes ...string) {
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit) })
		name = strings.Join(words, "-")
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// forwardedClient returns whose shares a request from another box uses.
func forwardedClient(h http.Header, id ident.ShardID) slots.Client {
	if visitor := h.Get(visitorHeader); visitor != "" {
		return slots.Client{Visitor: visitor, IsAnonymous: h.Get("Remote-User") == "", Target: id.String()}
	}
	addr, _ := netip.ParseAddr(h.Get("X-Forwarded-For")) // unknown addresses count as one visitor
	return slots.Client{Visitor: slots.Network(addr).String(), IsAnonymous: true, Target: id.String()}
}
