// Package relayapi defines how a box talks to a relay about invitations, names and DNS records, and
// implements the box's side in [Client].
//
// The operator of a relay hands out an [Invitation]. A box redeems it with its circle's roster
// chain and receives an [Admission], which is signed by the relay and holds no secret. From then
// on, the relay recognizes every box of the circle by its key. A secondary relay accepts the grants
// of the primary relay. The two do not replicate: boxes bring their grant and their records to
// both.
package relayapi

import (
	"errors"
	"net/netip"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/wire"
)

const (
	// MaxRelays is the number of relays that can serve one zone.
	MaxRelays = addrbook.MaxRentedRelays
	// MaxRelayAddrs is the number of addresses that a [Relay] can list.
	MaxRelayAddrs = 4

	minLabelLength = 3
	maxLabelLength = 30

	grantPurpose     = "redhen relay grant"
	relayListPurpose = "redhen relay list"
)

// ErrInvalidAdmission means that a grant or a relay list is malformed or has a wrong signature.
var ErrInvalidAdmission = errors.New("relay: invalid grant or relay list")

// Relay says how to reach a relay. It has a host name, addresses, or both.
type Relay struct {
	ID    ident.BoxID  `json:"id" cbor:"1,keyasint"`
	Host  string       `json:"host,omitempty" cbor:"2,keyasint,omitempty"`  // resolved when Addrs fail
	Addrs []netip.Addr `json:"addrs,omitempty" cbor:"3,keyasint,omitempty"` // IPv4 first
	Port  uint16       `json:"port" cbor:"4,keyasint"`                      // the peer-to-peer port
}

// IsValid reports whether r is complete and within its limits.
func (r Relay) IsValid() bool {
	if _, err := ident.ParseBoxID(string(r.ID)); err != nil || r.Port == 0 {
		return false
	}
	if len(r.Addrs) > MaxRelayAddrs || slices.ContainsFunc(r.Addrs, isUnusableAddr) {
		return false
	}
	return relayauth.IsValidHostname(r.Host) || r.Host == "" && len(r.Addrs) > 0
}

// Equal reports whether r and other have the same fields.
func (r Relay) Equal(other Relay) bool {
	return r.ID == other.ID && r.Host == other.Host && r.Port == other.Port && slices.Equal(r.Addrs, other.Addrs)
}

func isUnusableAddr(a netip.Addr) bool {
	return !a.IsValid() || a.IsUnspecified() || a.IsMulticast() || a.Is4In6() || a.Zone() != ""
}

// ParseLabel normalizes the part of a name that a keeper chooses, such as "hens". It returns
// [ErrInvalidLabel] unless the label has 3 to 30 letters, digits and inner hyphens. Hyphens in both
// the third and fourth position are reserved (RFC 5890 §2.3.1).
func ParseLabel(typed string) (string, error) {
	label := strings.ToLower(strings.TrimSpace(typed))
	if len(label) < minLabelLength || len(label) > maxLabelLength || strings.Trim(label, "-") != label ||
		strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" || strings.HasPrefix(label[2:], "--") {
		return "", ErrInvalidLabel
	}
	return label, nil
}

// Grant is a primary relay's signed statement that a circle may use its relays. If the grant has a
// label, the circle also owns that name in the zone.
type Grant struct {
	Issuer    ident.BoxID    `json:"issuer" cbor:"1,keyasint"`
	Circle    ident.CircleID `json:"circle" cbor:"2,keyasint"`
	Zone      string         `json:"zone,omitempty" cbor:"3,keyasint,omitempty"`
	Label     string         `json:"label,omitempty" cbor:"4,keyasint,omitempty"`
	Serial    int64          `json:"serial" cbor:"5,keyasint"` // grows when the circle is admitted again
	Signature []byte         `json:"signature" cbor:"6,keyasint,omitempty"`
}

// Domain returns the circle's name in the zone, or "" if the grant has no label.
func (g Grant) Domain() string {
	if g.Label == "" {
		return ""
	}
	return g.Label + "." + g.Zone
}

// Sign returns the grant with key as its issuer.
func (g Grant) Sign(key ident.Key) Grant {
	g.Issuer, g.Signature = key.BoxID(), nil
	g.Signature = key.Sign(grantPurpose, wire.MustMarshal(g))
	return g
}

// Verify returns [ErrInvalidAdmission] unless the grant is well-formed and signed by issuer.
func (g Grant) Verify(issuer ident.BoxID) error {
	if label, _ := ParseLabel(g.Label); label != g.Label || g.Issuer != issuer {
		return ErrInvalidAdmission
	}
	if (g.Label != "" || g.Zone != "") && !relayauth.IsValidHostname(g.Zone) {
		return ErrInvalidAdmission
	}
	signature := g.Signature
	g.Signature = nil
	return verifySignature(issuer, grantPurpose, g, signature)
}

// RelayList lists the relays that accept a grant. The first is the primary relay, which signs it.
type RelayList struct {
	Relays    []Relay `json:"relays" cbor:"1,keyasint"`
	Serial    int64   `json:"serial" cbor:"2,keyasint"` // grows with each change
	Signature []byte  `json:"signature" cbor:"3,keyasint,omitempty"`
}

// Sign returns the list with the signature of key.
func (l RelayList) Sign(key ident.Key) RelayList {
	l.Signature = nil
	l.Signature = key.Sign(relayListPurpose, wire.MustMarshal(l))
	return l
}

// Verify returns [ErrInvalidAdmission] unless the list is well-formed and signed by primary.
func (l RelayList) Verify(primary ident.BoxID) error {
	if !areValidRelays(l.Relays, primary) {
		return ErrInvalidAdmission
	}
	signature := l.Signature
	l.Signature = nil
	return verifySignature(primary, relayListPurpose, l, signature)
}

func areValidRelays(relays []Relay, primary ident.BoxID) bool {
	return len(relays) > 0 && len(relays) <= MaxRelays && relays[0].ID == primary &&
		!slices.ContainsFunc(relays, func(r Relay) bool { return !r.IsValid() })
}

func verifySignature(signer ident.BoxID, purpose string, record any, signature []byte) error {
	if _, err := ident.ParseBoxID(string(signer)); err != nil || !ident.Verify(signer.PublicKey(), purpose, wire.MustMarshal(record), signature) {
		return ErrInvalidAdmission
	}
	return nil
}

// Admission is what a circle stores after it has redeemed an invitation.
type Admission struct {
	Grant     Grant     `json:"grant" cbor:"1,keyasint"`
	RelayList RelayList `json:"relayList" cbor:"2,keyasint"`
}

// Verify returns [ErrInvalidAdmission] unless the same relay has signed the grant and the list.
func (a Admission) Verify() error {
	if err := a.Grant.Verify(a.Grant.Issuer); err != nil {
		return err
	}
	return a.RelayList.Verify(a.Grant.Issuer)
}
