package gateway

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/public/domain"
)

// listen opens the public listeners. A box that is configured for port 443 also listens on 8443 if
// that port is free, because many routers refuse to forward ports below 1024.
func (g *Gateway) listen() error {
	if g.cfg.HTTPSAddr == "" {
		return nil
	}
	addrs := []string{g.cfg.HTTPSAddr}
	if host, port, err := net.SplitHostPort(g.cfg.HTTPSAddr); err == nil && port == strconv.Itoa(domain.DefaultPort) {
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(domain.AlternatePort)))
	}
	for _, addr := range addrs {
		switch l, err := net.Listen("tcp", addr); {
		case err == nil:
			g.httpsListeners = append(g.httpsListeners, l)
		case addr == g.cfg.HTTPSAddr && !g.cfg.HTTPSOptional:
			return fmt.Errorf("%w: %w", ErrListen, err)
		default:
			g.cfg.Logger.Info("cannot open public listener", "err", err)
		}
	}
	return nil
}

// listeningPorts returns those of the ports 443 and 8443 on which this box accepts visitors.
func (g *Gateway) listeningPorts() (ports []uint16) {
	for _, l := range g.httpsListeners {
		if port := l.Addr().(*net.TCPAddr).Port; port == domain.DefaultPort || port == domain.AlternatePort {
			ports = append(ports, uint16(port))
		}
	}
	return ports
}

// wantedWebPorts returns the ports that the router should forward to this box. Port 80 only
// redirects to HTTPS, so it stays closed until there is a certificate.
func (g *Gateway) wantedWebPorts() []uint16 {
	names := slices.DeleteFunc(slices.Clone(g.publicNames()), func(s domain.Settings) bool { return s.HomeOnly })
	if len(names) == 0 {
		return nil
	}
	sites, _ := g.Sites().List() // on error, no site is known to have a custom domain
	hasCustomDomains := slices.ContainsFunc(sites, func(s Site) bool { return s.HasCustomDomains })
	ports := slices.DeleteFunc(g.listeningPorts(), func(port uint16) bool { return !names.needsPort(port, hasCustomDomains) })
	hasCert := slices.ContainsFunc(names, func(s domain.Settings) bool { return g.CertManager.HasValidCert(s.Domain) })
	if hasCert && strings.HasSuffix(g.cfg.HTTPAddr, ":80") {
		ports = append(ports, 80)
	}
	return ports
}

// needsPort reports whether visitors or the certificate authority connect to an HTTPS port. The
// authority validates custom domains and manually managed names on port 443 only (RFC 8737).
func (names nameList) needsPort(port uint16, hasCustomDomains bool) bool {
	return slices.ContainsFunc(names, func(s domain.Settings) bool {
		return port == s.HTTPSPort() || port == domain.DefaultPort && (hasCustomDomains || s.DNSProvider == domain.ProviderManual)
	})
}
