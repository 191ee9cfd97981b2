package netaddr

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// DefaultPort is the TCP and UDP port on which a box listens for other boxes by default.
const DefaultPort = 4717

// MaxHostPortBytes is the length of the longest text that [ParseHostPort] accepts.
const MaxHostPortBytes = 1024

// The errors of [ParseHostPort].
var (
	ErrBadHost      = errors.New("not a host name or an IP address")
	ErrBadPort      = errors.New("the port is not a number from 1 to 65535")
	ErrUnusableAddr = errors.New("no other machine can be reached at this address")
)

// HostPort is a host name or an IP address, with a port.
type HostPort struct {
	Host string // an IP address without brackets, or a lower-case name in ASCII
	Port uint16
}

// String returns the canonical form, HOST:PORT, which [ParseHostPort] accepts.
func (a HostPort) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port))) }

// hostNames checks the characters and lengths of a name, and converts it to lower-case ASCII.
var hostNames = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.VerifyDNSLength(true), idna.CheckHyphens(false))

// ParseHostPort parses HOST or HOST:PORT as a person types or pastes it. It ignores case,
// surrounding spaces and quotation marks, and the scheme and path of a URL. An IPv6 address needs
// brackets only if a port follows. Without a port, the result has defaultPort.
func ParseHostPort(text string, defaultPort uint16) (HostPort, error) {
	if len(text) > MaxHostPortBytes || !utf8.ValidString(text) {
		return HostPort{}, ErrBadHost
	}
	hostText, portText := trimURL(text), strconv.Itoa(int(defaultPort))
	if h, p, err := net.SplitHostPort(hostText); err == nil {
		hostText, portText = strings.TrimSpace(h), strings.TrimSpace(p)
	} else if strings.HasPrefix(hostText, "[") && strings.HasSuffix(hostText, "]") {
		hostText = hostText[1 : len(hostText)-1]
	}
	host, err := parseHost(hostText)
	if err != nil {
		return HostPort{}, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return HostPort{}, ErrBadPort
	}
	return HostPort{host, uint16(port)}, nil
}

// trimURL removes the parts of a URL around its host and port, and the characters that copying
// from a message adds.
func trimURL(text string) string {
	text = strings.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.In(r, unicode.Cf, unicode.Quotation_Mark) || strings.ContainsRune("<>.,`", r)
	})
	if _, rest, ok := strings.Cut(text, "://"); ok {
		text = rest
	}
	if end := strings.IndexAny(text, "/?#"); end >= 0 {
		text = text[:end]
	}
	return text
}

// parseHost returns the canonical form of an IP address or a host name.
func parseHost(text string) (string, error) {
	if ip, err := netip.ParseAddr(text); err == nil {
		if ip = ip.Unmap(); ip.Zone() != "" || !ip.IsGlobalUnicast() && !ip.IsLoopback() {
			return "", ErrUnusableAddr
		}
		return ip.String(), nil
	}
	name, err := hostNames.ToASCII(strings.TrimSuffix(text, "."))
	// A name that ends in a number is a mistyped IPv4 address (RFC 1123, section 2.1).
	if lastLabel := name[strings.LastIndexByte(name, '.')+1:]; err != nil || strings.Trim(lastLabel, "0123456789") == "" {
		return "", ErrBadHost
	}
	return name, nil
}
