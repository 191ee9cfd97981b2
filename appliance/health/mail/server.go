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

// These errors report invalid user input.
var (
	ErrInvalidAddress    = errors.New("mail: invalid address")
	ErrInvalidServerName = errors.New("mail: invalid server name")
	ErrInvalidRootCerts  = errors.New("mail: invalid root certificates")
)

// These are the ports for mail submission (RFC 8314).
const (
	portStartTLS    = 587
	portImplicitTLS = 465
)

// maxAddressBytes is the maximum length of an email address, in bytes (RFC 5321, section 4.5.3.1).
const maxAddressBytes = 254

// Server describes an SMTP submission server and the account to use there.
type Server struct {
	Host string `json:"host"`
	Port int    `json:"port"`
	// ImplicitTLS is true if the connection uses TLS from the first byte. Otherwise it is upgraded
	// with STARTTLS.
	ImplicitTLS bool   `json:"direct,omitempty"`
	FromAddress string `json:"from"`
	// Login and Password are the SMTP credentials. If Password is empty, the client does not
	// authenticate.
	Login    string `json:"login,omitempty"`
	Password string `json:"password,omitempty"`
	// RootCertsPEM holds the trusted root certificates in PEM format. If it is empty, the default
	// roots are used, which are those that browsers trust.
	RootCertsPEM string `json:"roots,omitempty"`
}

// NewServer returns the Server for the settings that a user entered. addr is a host name with an
// optional port. The prefix "smtps://" or port 465 selects implicit TLS. An empty login defaults to
// the from address.
func NewServer(addr, from, login, password, roots string) (s Server, err error) {
	if s.FromAddress, err = CleanAddress(from); err != nil {
		return s, err
	}
	s.Login, s.Password, s.RootCertsPEM = cmp.Or(login, s.FromAddress), password, roots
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

// HostPort returns the server's address in the form that [NewServer] accepts.
func (s Server) HostPort() string {
	addr := net.JoinHostPort(s.Host, strconv.Itoa(s.Port))
	if s.ImplicitTLS && s.Port != portImplicitTLS {
		return "smtps://" + addr
	}
	return addr
}

// CleanAddress returns the bare email address in text that a user typed or pasted. It returns
// [ErrInvalidAddress] if the text is not a single valid address.
func CleanAddress(input string) (string, error) {
	a, err := parseUnquotedAddress(strings.TrimPrefix(strings.TrimSpace(input), "mailto:"))
	if err != nil {
		return "", err
	}
	return a.Address, nil
}

// parseUnquotedAddress parses an email address and converts its domain to ASCII. It accepts only
// addresses that need no quoting.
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
