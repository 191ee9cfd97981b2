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
	ErrAddress = errors.New("mail: no address")
	ErrServer  = errors.New("mail: no name of a server")
	ErrRoots   = errors.New("mail: no certificate")
)

// The ports for handing in mail (RFC 8314).
const (
	portStartTLS = 587
	portDirect   = 465
)

// maxAddress is the length of the longest address, in bytes (RFC 5321, 4.5.3.1).
const maxAddress = 254

// Server is where letters are handed in, and as whom.
type Server struct {
	Host string `json:"host"`
	Port int    `json:"port"`
	// Direct: TLS from the first byte on; else after STARTTLS.
	Direct bool   `json:"direct,omitempty"`
	From   string `json:"from"`
	// Without a Password nobody logs in.
	Login    string `json:"login,omitempty"`
	Password string `json:"password,omitempty"`
	// Roots are the certificates that are trusted, in PEM; empty: those that all browsers trust.
	Roots string `json:"roots,omitempty"`
}

// NewServer reads what somebody typed. where is a name, with or without a port; "smtps://" before it, or port 465, ask for
// TLS from the start. An empty login is the address.
func NewServer(where, from, login, password, roots string) (s Server, err error) {
	if s.From, err = Address(from); err != nil {
		return s, err
	}
	s.Login, s.Password, s.Roots = cmp.Or(login, s.From), password, roots
	if roots != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(roots)) {
		return s, ErrRoots
	}
	where, s.Direct = strings.CutPrefix(strings.ToLower(strings.TrimSpace(where)), "smtps://")
	where = strings.TrimSuffix(strings.TrimPrefix(where, "smtp://"), "/")
	if s.Host, s.Port = where, portStartTLS; s.Direct {
		s.Port = portDirect
	}
	if host, port, err := net.SplitHostPort(where); err == nil {
		n, err := strconv.ParseUint(strings.TrimSpace(port), 10, 16)
		if err != nil || n == 0 {
			return s, ErrServer
		}
		s.Host, s.Port, s.Direct = strings.TrimSpace(host), int(n), s.Direct || n == portDirect
	}
	if ip, err := netip.ParseAddr(s.Host); err == nil && ip.Is4() {
		return s, nil
	}
	if s.Host, err = hostName(s.Host); err != nil {
		return s, ErrServer
	}
	return s, nil
}

// Where is the server as NewServer reads it.
func (s Server) Where() string {
	where := net.JoinHostPort(s.Host, strconv.Itoa(s.Port))
	if s.Direct && s.Port != portDirect {
		return "smtps://" + where
	}
	return where
}

// Address returns the bare address in what somebody typed or pasted, or ErrAddress.
func Address(typed string) (string, error) {
	a, err := parse(strings.TrimPrefix(strings.TrimSpace(typed), "mailto:"))
	if err != nil {
		return "", err
	}
	return a.Address, nil
}

// parse takes only addresses that need no quotes.
func parse(text string) (*mail.Address, error) {
	a, err := mail.ParseAddress(text)
	if err != nil {
		return nil, ErrAddress
	}
	domain, err := hostName(domainOf(a.Address))
	a.Address = strings.TrimSuffix(a.Address, domainOf(a.Address)) + domain
	if bare, bad := mail.ParseAddress(a.Address); err != nil || bad != nil || bare.Address != a.Address || len(a.Address) > maxAddress {
		return nil, ErrAddress
	}
	return a, nil
}

func domainOf(address string) string { return address[strings.LastIndex(address, "@")+1:] }

func hostName(typed string) (string, error) {
	return idna.New(idna.MapForLookup(), idna.VerifyDNSLength(true)).ToASCII(strings.TrimSuffix(typed, "."))
}
