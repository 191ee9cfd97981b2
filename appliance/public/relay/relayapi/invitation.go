package relayapi

import (
	"crypto/ed25519"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net/netip"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

// InvitationPath is the path of the page on a box that an invitation link opens.
const InvitationPath = "/n"

const (
	codePrefix    = "relay1" // the digit is the format version
	codeAlphabet  = "abcdefghijklmnopqrstuvwxyz234567"
	maxPastedSize = 4 << 10 // in bytes
)

var codeEncoding = base32.NewEncoding(codeAlphabet).WithPadding(base32.NoPadding)

var (
	// ErrNotInvitation means that a text contains no relay invitation.
	ErrNotInvitation = errors.New("not a relay invitation")
	// ErrInvitationDamaged means that an invitation was cut off or mistyped.
	ErrInvitationDamaged = errors.New("the relay invitation is incomplete or mistyped")
)

// Invitation lets its holder add a circle, or a secondary relay, to a relay.
type Invitation struct {
	Relay    Relay
	Secret   [16]byte
	ForRelay bool // the invitation is for a secondary relay, not for a circle
}

// encodedInvitation is the compact form of an [Invitation], which keeps its QR code small.
type encodedInvitation struct {
	_        struct{} `cbor:",toarray"`
	Key      [ed25519.PublicKeySize]byte
	Host     string
	Addrs    []netip.Addr
	Port     uint16
	Secret   [16]byte
	ForRelay bool
}

// Link returns a URL that opens the invitation on the box in the reader's home network. The code is
// in the fragment, which browsers do not send.
func (inv Invitation) Link() string { return "http://redhen.local" + InvitationPath + "#" + inv.Code() }

// Code returns the invitation as lower-case letters and digits, with a checksum.
func (inv Invitation) Code() string {
	e := encodedInvitation{Host: inv.Relay.Host, Addrs: inv.Relay.Addrs, Port: inv.Relay.Port, Secret: inv.Secret, ForRelay: inv.ForRelay}
	copy(e.Key[:], inv.Relay.ID.PublicKey())
	b := wire.MustMarshal(e)
	return codePrefix + codeEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// ParseInvitation finds an invitation link or code in pasted text. It ignores case, line breaks,
// quotation marks and the surrounding words. The error is [ErrNotInvitation] or
// [ErrInvitationDamaged].
func ParseInvitation(text string) (Invitation, error) {
	text = strings.ToLower(text[:min(len(text), maxPastedSize)])
	text = strings.Map(func(r rune) rune {
		if r == '1' || strings.ContainsRune(codeAlphabet, r) {
			return r
		}
		return -1
	}, text)
	err := ErrNotInvitation
	for _, candidate := range strings.Split(text, codePrefix)[1:] {
		for end := range len(candidate) { // the checksum tells where the code ends
			if inv, ok := decodeInvitation(candidate[:end+1]); ok {
				return inv, nil
			}
		}
		err = ErrInvitationDamaged
	}
	return Invitation{}, err
}

func decodeInvitation(code string) (Invitation, bool) {
	b, err := codeEncoding.DecodeString(code)
	end := len(b) - crc32.Size
	if err != nil || end < 0 || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return Invitation{}, false
	}
	var e encodedInvitation
	if err := wire.Unmarshal(b[:end], &e); err != nil {
		return Invitation{}, false
	}
	relay := Relay{ID: ident.BoxIDFromPublicKey(e.Key[:]), Host: e.Host, Addrs: e.Addrs, Port: e.Port}
	return Invitation{Relay: relay, Secret: e.Secret, ForRelay: e.ForRelay}, relay.IsValid()
}
