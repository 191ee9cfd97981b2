package ticket

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/netip"
	"strings"
	"unicode"

	"redhen/provision/ident"
)

// The binary format of a ticket is: the version, the inviter's public key (32 bytes), the secret
// (16 bytes), the addresses, the relay, and a CRC-32C of everything before it (4 bytes,
// big-endian). An address is a tag, the IP address and the port. The relay is a tag, its public
// key, the IP address and the port. Later versions must keep the first byte and the CRC.
const (
	tagIPv4            = 0x04
	tagIPv6            = 0x06
	tagRelay           = 0x10 // marks a relay; ORed with tagIPv4 or tagIPv6
	headerSize         = 1 + ed25519.PublicKeySize + len(Secret{})
	crcSize            = 4
	minEncodedSize     = headerSize + crcSize
	maxParseInputBytes = 4096 // longest text that Parse accepts, in bytes
)

// textEncoding returns base32 without padding, because '=' is not in the compact alphanumeric
// alphabet of QR codes.
func textEncoding() *base32.Encoding { return base32.StdEncoding.WithPadding(base32.NoPadding) }

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// addrSize returns the encoded size of an address: tag, IP address and port.
func addrSize(a netip.AddrPort) int { return 1 + a.Addr().BitLen()/8 + 2 }

func (t Ticket) encodedSize() int {
	n := minEncodedSize
	for _, a := range t.InviterAddrs {
		n += addrSize(a)
	}
	if t.Relay != nil {
		n += addrSize(t.Relay.Addr) + ed25519.PublicKeySize
	}
	return n
}

// Text returns the ticket as a single word of at most 200 upper-case letters and digits.
func (t Ticket) Text() string { return textEncoding().EncodeToString(t.encode()) }

func (t Ticket) encode() []byte {
	b := append([]byte{FormatVersion + byte(t.Kind)}, t.InviterID.PublicKey()...)
	b = append(b, t.Secret[:]...)
	for _, a := range t.InviterAddrs {
		b = append(b, addrTag(a))
		b = appendAddr(b, a)
	}
	if t.Relay != nil {
		b = append(b, tagRelay|addrTag(t.Relay.Addr))
		b = append(b, t.Relay.Box.PublicKey()...)
		b = appendAddr(b, t.Relay.Addr)
	}
	return binary.BigEndian.AppendUint32(b, checksum(b))
}

func addrTag(a netip.AddrPort) byte {
	if a.Addr().Is4() {
		return tagIPv4
	}
	return tagIPv6
}

func appendAddr(b []byte, a netip.AddrPort) []byte {
	return binary.BigEndian.AppendUint16(append(b, a.Addr().AsSlice()...), a.Port())
}

// Parse reads a ticket from text that a person typed, pasted or scanned. It accepts the output of
// [Ticket.Text] or [Ticket.Link] in any letter case, with spaces, line breaks and hyphens anywhere.
// The alphabet has no 0, 1 or 8, so these are read as O, I and B. Parse accepts only [KindCircle].
func Parse(s string) (Ticket, error) {
	t, err := ParseAny(s)
	if t.Kind != KindCircle {
		return Ticket{}, ErrBackupTicket
	}
	return t, err
}

// ParseAny is like [Parse] for tickets of every kind.
func ParseAny(s string) (Ticket, error) {
	if len(s) > maxParseInputBytes {
		return Ticket{}, ErrNotTicket
	}
	word := normalizeInput(s)
	b, err := textEncoding().DecodeString(word)
	if err != nil || len(b) < minEncodedSize || textEncoding().EncodeToString(b) != word {
		return Ticket{}, classifyParseError(word)
	}
	body, sum := b[:len(b)-crcSize], binary.BigEndian.Uint32(b[len(b)-crcSize:])
	switch {
	case checksum(body) != sum:
		return Ticket{}, ErrIncomplete
	case !Kind(b[0] - FormatVersion).isKnown():
		return Ticket{}, ErrUnsupportedVersion
	case len(b) > MaxBinarySize:
		return Ticket{}, ErrNotTicket
	}
	return decode(b)
}

const base32Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"

// classifyParseError chooses the error for input that could not be decoded. It returns
// [ErrIncomplete] if word starts like an encoded ticket, and [ErrNotTicket] otherwise.
func classifyParseError(word string) error {
	// The first base32 character of a ticket holds the high five bits of the version byte, and the
	// second holds its low three bits.
	if len(word) >= 8 && Kind(strings.IndexByte(base32Alphabet, word[0])<<3).isKnown() && strings.IndexByte(base32Alphabet, word[1])>>2 == FormatVersion&7 {
		return ErrIncomplete
	}
	return ErrNotTicket
}

func normalizeInput(s string) string {
	if i := strings.LastIndexByte(s, '#'); i >= 0 {
		s = s[i+1:]
	}
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r), unicode.Is(unicode.Cf, r), unicode.Is(unicode.Pd, r):
			return -1
		case r == '0':
			return 'O'
		case r == '1':
			return 'I'
		case r == '8':
			return 'B'
		case 'a' <= r && r <= 'z':
			return r - 'a' + 'A'
		}
		return r
	}, s)
}

// decode is the inverse of encode. It rejects any ticket that [New] would not have produced.
func decode(b []byte) (Ticket, error) {
	r := fieldReader{rest: b[1 : len(b)-crcSize]}
	inviter := ident.BoxIDFromPublicKey(r.readBytes(ed25519.PublicKeySize))
	secret := Secret(r.readBytes(len(Secret{})))
	var addrs []netip.AddrPort
	var relay *Relay
	for len(r.rest) > 0 && relay == nil {
		switch m := r.readBytes(1)[0]; m {
		case tagIPv4, tagIPv6:
			addrs = append(addrs, r.readAddr(m))
		case tagRelay | tagIPv4, tagRelay | tagIPv6:
			relay = &Relay{Box: ident.BoxIDFromPublicKey(r.readBytes(ed25519.PublicKeySize)), Addr: r.readAddr(m &^ tagRelay)}
		default:
			return Ticket{}, fmt.Errorf("%w: unknown tag %#x", ErrNotTicket, m)
		}
	}
	t, err := New(inviter, secret, addrs, relay)
	t.Kind = Kind(b[0] - FormatVersion)
	if err != nil || r.isTruncated || !bytes.Equal(t.encode(), b) {
		return Ticket{}, ErrNotTicket
	}
	return t, nil
}

// fieldReader splits an encoded ticket into fields. Reading past the end returns zeros and sets
// truncated.
type fieldReader struct {
	rest        []byte
	isTruncated bool
}

func (r *fieldReader) readBytes(n int) []byte {
	if n > len(r.rest) {
		r.rest, r.isTruncated = nil, true
		return make([]byte, n)
	}
	piece := r.rest[:n]
	r.rest = r.rest[n:]
	return piece
}

func (r *fieldReader) readAddr(tag byte) netip.AddrPort {
	n := 4
	if tag == tagIPv6 {
		n = 16
	}
	ip, _ := netip.AddrFromSlice(r.readBytes(n)) // cannot fail for 4 or 16 bytes
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(r.readBytes(2)))
}
