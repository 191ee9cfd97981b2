// Package ticket encodes an invitation to a circle as a short line of text. A ticket holds the
// inviting box, a one-time secret, and the addresses to connect to. It is small enough to show as a
// QR code on a screen, or to type by hand. The package does no I/O.
package ticket

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"redhen/provision/ident"
)

const (
	// FormatVersion is the format version that this package writes, and the only one that it reads.
	FormatVersion = 1
	// MaxBinarySize is the maximum size of a ticket in bytes, before it is encoded as text.
	MaxBinarySize = 125
	// MaxAddrs is the maximum number of addresses in a ticket.
	MaxAddrs = 3
	// LinkPrefix precedes the ticket text in a link. The ticket is in the URL fragment, which
	// browsers never send to a server.
	LinkPrefix = "http://redhen.local/p#"
)

// Errors returned by [New] and [Parse].
var (
	ErrInvalid            = errors.New("ticket: not valid")              // the arguments of New do not make a valid ticket
	ErrNoAddress          = fmt.Errorf("%w: no address", ErrInvalid)     // New got neither a dialable address nor a relay
	ErrNotTicket          = errors.New("ticket: this is not a ticket")   // the text does not resemble a ticket
	ErrIncomplete         = errors.New("ticket: the text is incomplete") // the text is mistyped or truncated
	ErrUnsupportedVersion = errors.New("ticket: made by a newer redhen")
	ErrBackupTicket       = errors.New("ticket: for a backup partner, not for a circle")
)

// Kind says what a ticket invites to. It is added to the version in the first byte, so a release
// that knows only circles asks for an update.
type Kind uint8

// The kinds of tickets.
const (
	KindCircle  Kind = 0
	KindBackup  Kind = 0x80 // to become a backup partner
	KindRestore Kind = 0x88 // to read the backup that the inviter stores
)

func (k Kind) isKnown() bool { return k == KindCircle || k == KindBackup || k == KindRestore }

// Secret is the one-time secret of a ticket. Anyone who knows it may ask to join the circle.
type Secret [16]byte

// NewSecret returns a random secret.
func NewSecret() (s Secret) {
	rand.Read(s[:]) // never fails (crypto/rand, Go 1.24)
	return s
}

// Format implements [fmt.Formatter]. It never prints the secret, whatever the verb.
func (s Secret) Format(f fmt.State, _ rune) { fmt.Fprint(f, "secret") }

// Relay is a member of the circle, or a rented relay, through which the inviter can be reached.
type Relay struct {
	Box  ident.BoxID
	Addr netip.AddrPort
}

// Ticket is an invitation to join a circle. Create it with [New] or [Parse]; other values have no
// valid text form. Printing or logging a ticket shows only its ID, so that its secret is not
// revealed. Use [Ticket.Text] or [Ticket.Link] to give it to a person.
type Ticket struct {
	Kind         Kind
	InviterID    ident.BoxID
	Secret       Secret
	InviterAddrs []netip.AddrPort // the inviter's addresses, best first; TCP and QUIC share the port
	Relay        *Relay           // nil if there is no relay
}

// New creates an invitation ticket. It omits addresses that are not dialable, are duplicates,
// exceed [MaxAddrs] or would make the ticket larger than [MaxBinarySize], and prefers the earlier
// ones. The InviterAddrs field of the result lists the addresses that remain. The relay always fits
// and is never omitted.
func New(inviter ident.BoxID, secret Secret, addrs []netip.AddrPort, relay *Relay) (Ticket, error) {
	t := Ticket{InviterID: inviter, Secret: secret}
	switch {
	case inviter.PublicKey() == nil:
		return Ticket{}, fmt.Errorf("%w: inviter: %w", ErrInvalid, ident.ErrInvalidBoxID)
	case secret == Secret{}:
		return Ticket{}, fmt.Errorf("%w: no secret", ErrInvalid)
	}
	if relay != nil {
		r := Relay{Box: relay.Box, Addr: canonicalAddr(relay.Addr)}
		if r.Box.PublicKey() == nil || r.Box == inviter || !isDialable(r.Addr) {
			return Ticket{}, fmt.Errorf("%w: relay", ErrInvalid)
		}
		t.Relay = &r
	}
	for _, a := range addrs {
		a = canonicalAddr(a)
		if isDialable(a) && !slices.Contains(t.InviterAddrs, a) && len(t.InviterAddrs) < MaxAddrs && t.encodedSize()+addrSize(a) <= MaxBinarySize {
			t.InviterAddrs = append(t.InviterAddrs, a)
		}
	}
	if len(t.InviterAddrs) == 0 && t.Relay == nil {
		return Ticket{}, ErrNoAddress
	}
	return t, nil
}

// canonicalAddr removes what a ticket cannot carry: the IPv6 zone, and the IPv6 mapping of an IPv4
// address.
func canonicalAddr(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// isDialable reports whether another machine could dial a. Link-local IPv6 addresses are excluded
// because they need a zone, which is meaningless elsewhere. Loopback addresses are allowed because
// several boxes may run on one computer.
func isDialable(a netip.AddrPort) bool {
	ip := a.Addr()
	return ip.IsValid() && a.Port() != 0 && !ip.IsUnspecified() && !ip.IsMulticast() &&
		!(ip.Is6() && ip.IsLinkLocalUnicast()) && ip != netip.AddrFrom4([4]byte{255, 255, 255, 255})
}

// ID identifies the ticket in lists and logs. It consists of 32 hex digits, from which the secret
// cannot be recovered. It does not depend on the addresses.
func (t Ticket) ID() string {
	h := sha256.New()
	h.Write([]byte("redhen ticket\x00"))
	h.Write(t.InviterID.PublicKey())
	h.Write(t.Secret[:])
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Link returns the ticket as a link for a phone to open at the invited friend's house.
func (t Ticket) Link() string { return LinkPrefix + t.Text() }

// Format implements [fmt.Formatter]. It prints only the ID, whatever the verb.
func (t Ticket) Format(f fmt.State, _ rune) { fmt.Fprint(f, "ticket "+t.ID()) }

// LogValue implements [slog.LogValuer]. It logs only the ID.
func (t Ticket) LogValue() slog.Value { return slog.StringValue(t.ID()) }
