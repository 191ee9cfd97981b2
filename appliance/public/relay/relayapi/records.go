package relayapi

import (
	"net/netip"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/p2p/relayauth"
)

// Limits on the DNS records of one label.
const (
	maxHosts        = 256
	maxAddrsPerHost = 16
	maxCAARecords   = 8
	maxValueLength  = 255 // of a CAA or TXT record, in bytes
)

// HostRecord holds the A and AAAA records of one name.
type HostRecord struct {
	Name  string       `json:"name"` // fully qualified, without the trailing dot; may start with "*."
	Addrs []netip.Addr `json:"addrs,omitempty"`
	// RelayIPv4 and RelayIPv6 make the relay that answers a query add its own addresses of that
	// family. A dead relay therefore drops out as soon as resolvers switch to the other one.
	RelayIPv4 bool `json:"relayIPv4,omitempty"`
	RelayIPv6 bool `json:"relayIPv6,omitempty"`
}

// CAA is a record that says who may obtain certificates for a name (RFC 8659).
type CAA struct {
	Tag   string `json:"tag"` // "issue" or "issuewild"
	Value string `json:"value"`
}

// Challenge is the TXT record of an ACME DNS-01 challenge (RFC 8555 §8.4).
type Challenge struct {
	Name  string `json:"name"` // starts with "_acme-challenge."
	Value string `json:"value"`
}

// OwnerRecord returns the TXT record with which the owner of a name outside the relay's zone
// assigns it to a circle. The record overrides an earlier claim of another circle.
func OwnerRecord(name string, circle ident.CircleID) (txtName, value string) {
	return "_redhen." + name, "circle=" + string(circle)
}

// IsWithin reports whether name is domain itself or a name below it.
func IsWithin(name, domain string) bool {
	rest, ok := strings.CutSuffix(name, domain)
	return ok && domain != "" && (rest == "" || strings.HasSuffix(rest, "."))
}

// ValidateRecords returns [ErrInvalidRecord] unless the DNS records in the request are well-formed,
// within their limits, and at or below the domain of its grant.
func (q Request) ValidateRecords() error {
	domain := q.Grant.Domain()
	hasChallenge := q.Op == OpAddChallenge || q.Op == OpRemoveChallenge
	switch {
	case domain == "", len(q.Hosts) > maxHosts, len(q.CAA) > maxCAARecords,
		slices.ContainsFunc(q.Hosts, func(h HostRecord) bool { return !h.isValid(domain) }),
		slices.ContainsFunc(q.CAA, func(c CAA) bool { return !c.isValid() }),
		hasChallenge && !q.Challenge.isValid(domain):
		return ErrInvalidRecord
	}
	return nil
}

func (h HostRecord) isValid(domain string) bool {
	name := strings.TrimPrefix(h.Name, "*.")
	return relayauth.IsValidHostname(name) && IsWithin(name, domain) &&
		len(h.Addrs) <= maxAddrsPerHost && !slices.ContainsFunc(h.Addrs, isUnusableAddr)
}

func (c CAA) isValid() bool {
	return (c.Tag == "issue" || c.Tag == "issuewild") && isValidValue(c.Value)
}

func (c Challenge) isValid(domain string) bool {
	name, ok := strings.CutPrefix(c.Name, "_acme-challenge.")
	return ok && relayauth.IsValidHostname(c.Name) && IsWithin(name, domain) && isValidValue(c.Value)
}

// isValidValue reports whether s is short, printable ASCII that needs no escaping in a DNS record.
func isValidValue(s string) bool {
	return s != "" && len(s) <= maxValueLength &&
		!strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' })
}
