package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/net/publicsuffix"

	"redhen/appliance/public/relay"
	"redhen/appliance/public/relay/dnszone"
	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
)

// relayFlags holds the flags of "redhen relay".
type relayFlags struct {
	allowedCircles, publicIPs []string
	zone, host, joinLink      string
	inviteOnly                bool
	p2pPort, dailyLimitGB     int
	listenIP, metricsAddr     string
	httpsAddr, altHTTPSAddr   string
	httpAddr, dnsAddr         string
}

// addSharedFlags adds the flags that "redhen relay" shares with "redhen install --relay".
func (f *relayFlags) addSharedFlags(flags *pflag.FlagSet) {
	flags.StringVar(&f.zone, "zone", "", "DNS zone in which invited circles get their names, such as eggs.example.org")
	flags.StringVar(&f.host, "host", "", "the relay's host name, outside the zone (default eggs-relay.example.org for the zone eggs.example.org)")
	flags.StringSliceVar(&f.publicIPs, "public-ip", nil, "all public addresses of a server behind 1:1 NAT (default those of its network interfaces)")
	flags.StringVar(&f.joinLink, "join", "", "become the second relay of a zone, with the link from redhen relay invite --relay")
	flags.BoolVar(&f.inviteOnly, "invite-only", false, "run for invited circles even without --zone or --allow")
	flags.StringSliceVar(&f.allowedCircles, "allow", nil, "key of a circle that may use the relay without an invitation, as shown by redhen doctor")
	flags.IntVar(&f.dailyLimitGB, "daily-gb", 0, "daily traffic limit for each circle, in gigabytes (0 = 50 for invited circles, unlimited for --allow)")
	flags.StringVar(&f.metricsAddr, "metrics", "", "host:port for the relay's Prometheus metrics (default off)")
}

// usesInvitations reports whether the flags ask for a relay that admits circles by invitation.
func (f relayFlags) usesInvitations() bool { return f.zone != "" || f.joinLink != "" || f.inviteOnly }

// requireCircles returns a usage error unless the flags say who may use the relay.
func (f relayFlags) requireCircles() error {
	if len(f.allowedCircles) == 0 && !f.usesInvitations() {
		return &usageError{errors.New("--zone, --join, --invite-only or --allow is required: specify who may use the relay")}
	}
	return nil
}

// parse validates the flags. It returns the relay's configuration, and the invitation of --join or
// nil. Every error is a usage error.
func (f relayFlags) parse(dir string, logOutput io.Writer) (cfg relay.Config, join *relayapi.Invitation, err error) {
	if cfg, err = f.config(dir, logOutput); err == nil {
		join, err = f.joinInvitation()
	}
	return cfg, join, err
}

func (f relayFlags) config(dir string, logOutput io.Writer) (cfg relay.Config, err error) {
	cfg = relay.Config{StateDir: dir, P2PPort: f.p2pPort, MetricsAddr: f.metricsAddr, Logger: slog.New(slog.NewTextHandler(logOutput, nil))}
	key := regexp.MustCompile(`^[0-9a-f]{32}$`)
	for _, c := range f.allowedCircles {
		if !key.MatchString(c) {
			return cfg, &usageError{fmt.Errorf("--allow %q: must be the 32-character key that redhen doctor prints", c)}
		}
		cfg.AllowedCircles = append(cfg.AllowedCircles, ident.CircleID(c))
	}
	if f.p2pPort < 0 || f.p2pPort > 65535 {
		return cfg, &usageError{fmt.Errorf("--p2p %d: invalid port", f.p2pPort)}
	}
	if f.dailyLimitGB < 0 || f.dailyLimitGB > 1_000_000 {
		return cfg, &usageError{fmt.Errorf("--daily-gb %d: must be 0 to 1000000", f.dailyLimitGB)}
	}
	if strings.ContainsAny(f.metricsAddr, " \r\n\"'\\") {
		return cfg, &usageError{fmt.Errorf("--metrics %q: must be host:port", f.metricsAddr)}
	}
	cfg.DailyByteLimitPerCircle = int64(f.dailyLimitGB) * 1_000_000_000
	cfg.InvitedDailyByteLimit = cfg.DailyByteLimitPerCircle
	if f.listenIP != "" {
		if cfg.ListenIP, err = netip.ParseAddr(f.listenIP); err != nil {
			return cfg, &usageError{fmt.Errorf("--listen %q: must be an IP address", f.listenIP)}
		}
	}
	if cfg.Identity, err = f.identity(); err != nil {
		return cfg, &usageError{err}
	}
	cfg.HTTPSAddr, cfg.HTTPAddr = f.visitorAddrs()
	cfg.AltHTTPSAddr = addrBesideHTTPS(f.altHTTPSAddr, cfg.HTTPSAddr, "8443")
	if cfg.DNSAddr = f.dnsAddr; f.dnsAddr == autoHTTPSFlagValue {
		cfg.DNSAddr = net.JoinHostPort(f.listenIP, "53")
	}
	return cfg, nil
}

// identity returns the relay's zone, host name and public addresses in normalized form.
func (f relayFlags) identity() (id relay.Identity, err error) {
	if id.Addrs, err = parsePublicIPs(f.publicIPs); err != nil {
		return id, err
	}
	if id.Host, err = dnszone.ParseName(f.host); err != nil && f.host != "" {
		return id, fmt.Errorf("--host %q: %w", f.host, err)
	}
	if f.zone == "" {
		return id, nil
	}
	if id.Zone, err = dnszone.ParseName(f.zone); err != nil {
		return id, fmt.Errorf("--zone %q: %w", f.zone, err)
	}
	if id.Host == "" {
		id.Host, err = defaultRelayHost(id.Zone)
	}
	if strings.HasSuffix("."+id.Host, "."+id.Zone) {
		return id, fmt.Errorf("--host %s: must be outside the zone %s", id.Host, id.Zone)
	}
	return id, err
}

// defaultRelayHost returns a name beside the zone, provided that the operator owns the parent domain.
func defaultRelayHost(zone string) (string, error) {
	label, parent, _ := strings.Cut(zone, ".")
	host, err := dnszone.ParseName(label + "-relay." + parent)
	if suffix, _ := publicsuffix.PublicSuffix(parent); err != nil || suffix == parent {
		return "", fmt.Errorf("--zone %s: add --host with a name outside this domain, or use a subdomain such as eggs.%[1]s", zone)
	}
	return host, nil
}

// parsePublicIPs returns the addresses without duplicates, with IPv4 first.
func parsePublicIPs(values []string) (ips []netip.Addr, err error) {
	if len(values) > relayapi.MaxRelayAddrs {
		return nil, fmt.Errorf("--public-ip: at most %d addresses are allowed", relayapi.MaxRelayAddrs)
	}
	for _, value := range values {
		ip, err := netip.ParseAddr(strings.Trim(value, " \t\r\n[]"))
		if err != nil || ip.Zone() != "" || !ip.IsGlobalUnicast() && !ip.IsLoopback() {
			return nil, fmt.Errorf("--public-ip %q: must be an IP address of the server, without a port or prefix length", value)
		}
		ips = append(ips, ip.Unmap())
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return slices.Compact(ips), nil
}

// joinInvitation returns the invitation of --join, or nil if the flag was not given.
func (f relayFlags) joinInvitation() (*relayapi.Invitation, error) {
	if f.joinLink == "" {
		return nil, nil
	}
	inv, err := parseRelayLink(f.joinLink)
	switch {
	case err != nil:
		return nil, err
	case !inv.ForRelay:
		return nil, &usageError{errors.New("--join: this link is for a circle. Create one for a relay with redhen relay invite --relay")}
	case f.zone != "":
		return nil, &usageError{errors.New("a relay with its own --zone cannot use --join: the second relay serves the zone of the first")}
	case f.host == "" && inv.Relay.Host != "":
		return nil, &usageError{fmt.Errorf("--join requires --host: choose a host name for this server, like the first relay's %s", inv.Relay.Host)}
	}
	return &inv, nil
}

func parseRelayLink(link string) (relayapi.Invitation, error) {
	inv, err := relayapi.ParseInvitation(link)
	switch {
	case errors.Is(err, relayapi.ErrInvitationDamaged):
		return inv, &usageError{errors.New("the link is incomplete or mistyped: copy all of it again")}
	case err != nil:
		return inv, &usageError{errors.New("this is not a relay invitation: use the link that redhen relay invite prints, in quotes")}
	}
	return inv, nil
}

// visitorAddrs returns the address at which the relay accepts HTTPS connections from visitors to
// the circles' public websites, and the address of the HTTP listener that redirects to it. An empty
// address means that there is no such listener.
func (f relayFlags) visitorAddrs() (https, http string) {
	if https = f.httpsAddr; https == autoHTTPSFlagValue {
		https = net.JoinHostPort(f.listenIP, "443")
	}
	return https, addrBesideHTTPS(f.httpAddr, https, "80")
}

// addrBesideHTTPS resolves the flag of a listener that by default opens only together with port 443.
func addrBesideHTTPS(flagValue, httpsAddr, defaultPort string) string {
	if flagValue != autoHTTPSFlagValue {
		return flagValue
	}
	if host, port, err := net.SplitHostPort(httpsAddr); err == nil && port == "443" {
		return net.JoinHostPort(host, defaultPort)
	}
	return ""
}
