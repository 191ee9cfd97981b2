package api

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/netaddr"
)

// The errors of [ParseAddress]. They do not quote the address, which may contain a password.
var (
	errBadAddress        = errors.New("this is not the address of a box, such as anna@mill.local")
	errPasswordInAddress = errors.New("an address must not contain a password, which other users of this computer could read")
)

// Address names a box on the network, and an account there.
type Address struct {
	Login  string // empty if the address names no account
	Origin url.URL
}

// addressPattern matches [LOGIN@][SCHEME://][LOGIN@]HOST, up to the path of a pasted URL.
var addressPattern = regexp.MustCompile(`^([^/?#]*@)?(?:(\w+)://)?([^/?#]*@)?([^/?#]*)`)

// ParseAddress parses LOGIN@HOST as a person types or pastes it. HOST may be the URL of any page of
// the box. Without a scheme, it means plain HTTP if it looks local, and otherwise HTTPS.
func ParseAddress(text string) (Address, error) {
	m := addressPattern.FindStringSubmatch(strings.TrimSpace(text))
	login, loginErr := url.PathUnescape(strings.TrimSuffix(m[1]+m[3], "@"))
	if strings.Contains(login, ":") {
		return Address{}, errPasswordInAddress
	}
	host := strings.ReplaceAll(strings.TrimSpace(m[4]), "%25", "%") // precedes an IPv6 zone
	if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
		host = "[" + host + "]"
	}
	name, zone, hasZone := strings.Cut(host, "%")
	if host = strings.ToLower(name); hasZone {
		host += "%25" + zone
	}
	u, err := url.Parse("//" + host)
	if err != nil || loginErr != nil || m[1] != "" && m[3] != "" || u.Hostname() == "" || strings.HasSuffix(host, ":") {
		return Address{}, errBadAddress
	}
	u.Scheme = cmp.Or(strings.ToLower(m[2]), defaultScheme(u))
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16); err != nil || port == 0 || u.Scheme != "http" && u.Scheme != "https" {
		return Address{}, errBadAddress
	}
	return Address{strings.TrimSpace(login), *u}, nil
}

// localDomains are the domains that mDNS and home routers use.
var localDomains = []string{".local", ".localhost", ".localdomain", ".lan", ".home", ".home.arpa", ".internal", ".fritz.box", ".speedport.ip"}

// defaultScheme guesses the scheme from the text alone. If it asked DNS, a forged answer could turn
// off the encryption for a public name.
func defaultScheme(u *url.URL) string {
	name := strings.TrimSuffix(u.Hostname(), ".")
	isLocal := !strings.Contains(name, ".") || slices.ContainsFunc(localDomains, func(d string) bool { return strings.HasSuffix(name, d) })
	if ip, err := netip.ParseAddr(name); err == nil {
		isLocal = !isInternetAddr(ip)
	}
	if port := u.Port(); port == "80" || port == "8080" || isLocal && port != "443" && port != "8443" {
		return "http"
	}
	return "https"
}

// isInternetAddr reports whether ip is outside this computer's home network and its VPNs.
func isInternetAddr(ip netip.Addr) bool {
	return netaddr.IsPublic(ip.Unmap()) && !lan.CurrentInterfaces().IsHomeAddr(ip.Unmap())
}
