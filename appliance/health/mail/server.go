package mail

import (
	"cmp"
	"crypto/x509"
	"errors"
	"net"
	"net/mail"
	"net/netip"
	"strconv"
	"strings"

	"golang.org/x/net/idna"
)

// What can be wrong with what somebody typed.
var (
	ErrInvalidAddress    = errors.New("mail: no address")
	ErrInvalidServerName = errors.New("mail: no name of a server")
	ErrInvalidRootCerts  = errors.New("mail: no certificate")
)

// The ports for handing in mail (RFC 8314).
const (
	portStartTLS    = 587
	portImplicitTLS = 465
)

// maxAddressBytes is the length of the longest address, in bytes (RFC 5321, 4.5.3.1).
const maxAddressBytes = 254

// Server is where letters are handed in, and as whom.
type Server struct {
	Host string `json:"host"`
	Port int    `json:"port"`
	// ImplicitTLS: TLS from the first byte on; else after STARTTLS.
	ImplicitTLS bool   `json:"direct,omitempty"`
	From        string `json:"from"`
	// Without a Password nobody logs in.
	Login    string `json:"login,omitempty"`
	Password string `json:"password,omitempty"`
	// RootCertsPEM are the certificates that are trusted, in PEM; empty: those that all browsers trust.
	RootCertsPEM string `json:"roots,omitempty"`
}

// NewServer reads what somebody typed. where is a name, with or without a port; "smtps://" before it, or port 465, ask for
// TLS from the start. An empty login is the address.
func NewServer(addr, from, login, password, roots string) (s Server, err error) {
	if s.From, err = CleanAddress(from); err != nil {
		return s, err
	}
	s.Login, s.Password, s.RootCertsPEM = cmp.Or(login, s.From), password, roots
	if roots != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(roots)) {
		return s, ErrInvalidRootCerts
	}
	addr, s.ImplicitTLS = strings.CutPrefix(strings.ToLower(strings.TrimSpace(addr)), "smtps://")
	addr = strings.TrimSuffix(strings.TrimPrefix(addr, "smtp://"), "/")
	if s.Host, s.Port = addr, portStartTLS; s.ImplicitTLS {
		s.Port = portImplicitTLS
	}
	if host, port, err := net.SplitHostPort(addr); err == nil {
		n, err := strconv.ParseUint(strings.TrimSpace(port), 10, 16)
		if err != nil || n == 0 {
			return s, ErrInvalidServerName
		}
		s.Host, s.Port, s.ImplicitTLS = strings.TrimSpace(host), int(n), s.ImplicitTLS || n == portImplicitTLS
	}
	if ip, err := netip.ParseAddr(s.Host); err == nil && ip.Is4() {
		return s, nil
	}
	if s.Host, err = toASCIIHost(s.Host); err != nil {
		return s, ErrInvalidServerName
	}
	return s, nil
}

// HostPort is the server as NewServer reads it.
func (s Server) HostPort() string {
	addr := net.JoinHostPort(s.Host, strconv.Itoa(s.Port))
	if s.ImplicitTLS && s.Port != portImplicitTLS {
		return "smtps://" + addr
	}
	return addr
}

// CleanAddress returns the bare address in what somebody typed or pasted, or ErrInvalidAddress.
func CleanAddress(input string) (string, error) {
	a, err := parseUnquotedAddress(strings.TrimPrefix(strings.TrimSpace(input), "mailto:"))
	if err != nil {
		return "", err
	}
	return a.Address, nil
}

// parseUnquotedAddress takes only addresses that need no quotes.
func parseUnquotedAddress(text string) (*mail.Address, error) {
	a, err := mail.ParseAddress(text)
	if err != nil {
		return nil, ErrInvalidAddress
	}
	domain, err := toASCIIHost(domainOf(a.Address))
	a.Address = strings.TrimSuffix(a.Address, domainOf(a.Address)) + domain
	if reparsed, reparseErr := mail.ParseAddress(a.Address); err != nil || reparseErr != nil || reparsed.Address != a.Address || len(a.Address) > maxAddressBytes {
		return nil, ErrInvalidAddress
	}
	return a, nil
}

func domainOf(address string) string { return address[strings.LastIndex(address, "@")+1:] }

func toASCIIHost(input string) (string, error) {
	return idna.New(idna.MapForLookup(), idna.VerifyDNSLength(true)).ToASCII(strings.TrimSuffix(input, "."))
}
