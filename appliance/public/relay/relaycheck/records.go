package relaycheck

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"redhen/appliance/public/dnsquery"
	"redhen/appliance/public/relay/relayapi"
)

// NSRecord returns the record that delegates a zone to a host, in zone file syntax.
func NSRecord(zone, host string) string { return zone + ". NS " + host + "." }

// AddressRecord returns the A or AAAA record of a host, in zone file syntax.
func AddressRecord(host string, ip netip.Addr) string {
	if ip.Is4() {
		return host + ". A " + ip.String()
	}
	return host + ". AAAA " + ip.String()
}

// lookup resolves a name. A name that does not exist has no records and is not an error.
func (c checker) lookup(ctx context.Context, name string, recordType uint16) ([]dns.RR, error) {
	reply, err := c.resolvers.Ask(ctx, dnsquery.New(name, recordType))
	if err != nil {
		return nil, err
	}
	if reply.Rcode != dns.RcodeSuccess && reply.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("resolve %s: %s", name, dns.RcodeToString[reply.Rcode])
	}
	return reply.Answer, nil
}

// resolveHost returns the addresses of a host, and whether its name is an alias (CNAME).
func (c checker) resolveHost(ctx context.Context, host string) (ips []netip.Addr, isAlias bool, err error) {
	for _, recordType := range []uint16{dns.TypeA, dns.TypeAAAA} {
		records, err := c.lookup(ctx, host, recordType)
		if err != nil {
			return nil, false, err
		}
		for _, record := range records {
			var raw []byte
			switch record := record.(type) {
			case *dns.A:
				raw = record.A
			case *dns.AAAA:
				raw = record.AAAA
			case *dns.CNAME:
				isAlias = true
			}
			if ip, ok := netip.AddrFromSlice(raw); ok && !isNAT64(ip) {
				ips = append(ips, ip.Unmap())
			}
		}
	}
	return ips, isAlias, nil
}

// isNAT64 reports whether a DNS64 resolver has synthesized the address (RFC 6052 §2.1).
func isNAT64(ip netip.Addr) bool { return netip.MustParsePrefix("64:ff9b::/96").Contains(ip) }

func (c checker) lookupHost(ctx context.Context, host string) ([]netip.Addr, error) {
	ips, _, err := c.resolveHost(ctx, host)
	return ips, err
}

func (c checker) checkHost(ctx context.Context, relay relayapi.Relay) Report {
	f := Finding{Check: CheckHost, Target: relay.Host}
	ips, isAlias, err := c.resolveHost(ctx, relay.Host)
	switch {
	case err != nil:
		return Report{f.with(NotChecked, "relaycheck.lookup-failed")}
	case isAlias: // an NS record must not name an alias (RFC 2181 §10.3)
		return Report{f.with(Failed, "relaycheck.host-alias")}
	}
	return compareRecords(f, ips, relay.Addrs, AddressRecord)
}

// compareRecords returns a finding for each record of f.Target that is wanted or found.
func compareRecords[T comparable](f Finding, found, wanted []T, format func(string, T) string) (report Report) {
	for _, value := range wanted {
		if slices.Contains(found, value) {
			report = append(report, f.with(Passed, "relaycheck.record-ok", "record", format(f.Target, value)))
		} else {
			report = append(report, f.with(Failed, "relaycheck.record-missing", "record", format(f.Target, value)))
		}
	}
	for _, value := range found {
		if !slices.Contains(wanted, value) {
			report = append(report, f.with(Failed, "relaycheck.record-extra", "record", format(f.Target, value)))
		}
	}
	return report
}

func (c checker) checkDelegation(ctx context.Context, offer relayapi.Offer) Report {
	f := Finding{Check: CheckDelegation, Target: offer.Zone}
	found, err := c.delegatedHosts(ctx, offer.Zone)
	if err != nil {
		return Report{f.with(NotChecked, "relaycheck.lookup-failed")}
	}
	var wanted []string
	for _, relay := range offer.Relays {
		wanted = append(wanted, relay.Host)
	}
	return compareRecords(f, found, wanted, NSRecord)
}

// delegatedHosts asks the parent zone's servers for the zone's NS records. A resolver would return
// the relay's own list, and would fail if the relay's port 53 were closed.
func (c checker) delegatedHosts(ctx context.Context, zone string) ([]string, error) {
	parents, err := c.parentNameServers(ctx, zone)
	if err != nil {
		return nil, err
	}
	query := dnsquery.New(zone, dns.TypeNS)
	query.RecursionDesired = false
	for _, parent := range parents {
		ips, _ := c.lookupHost(ctx, parent) // on failure, the next server is asked
		i := slices.IndexFunc(ips, c.hasRoute)
		if i < 0 {
			continue
		}
		reply, err := dnsquery.Servers{netip.AddrPortFrom(ips[i], c.parentPort).String()}.Ask(ctx, query)
		if err != nil {
			continue
		}
		hosts := nameServers(zone, slices.Concat(reply.Answer, reply.Ns))
		if isReferral := len(hosts) > 0 && len(reply.Answer) == 0; isReferral || reply.Authoritative {
			return hosts, nil
		}
	}
	return nil, errors.New("no name server of the parent zone answers")
}

// parentNameServers returns the name servers of the closest zone above name.
func (c checker) parentNameServers(ctx context.Context, name string) ([]string, error) {
	for name != "" {
		_, name, _ = strings.Cut(name, ".")
		records, err := c.lookup(ctx, name, dns.TypeNS)
		if hosts := nameServers(name, records); err != nil || len(hosts) > 0 {
			return hosts, err
		}
	}
	return nil, errors.New("the resolver knows no parent zone")
}

func nameServers(zone string, records []dns.RR) (hosts []string) {
	for _, ns := range dnsquery.Filter[*dns.NS](records) {
		if strings.EqualFold(ns.Hdr.Name, dns.Fqdn(zone)) {
			hosts = append(hosts, strings.ToLower(strings.TrimSuffix(ns.Ns, ".")))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// checkCAA resolves the CAA record that names in the zone inherit. A certificate authority uses only
// the closest record (RFC 8659 §3), so the parent's records do not matter once the relay's own is
// visible. The authority refuses to issue if the lookup fails.
func (c checker) checkCAA(ctx context.Context, zone string) Finding {
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	f := Finding{Check: CheckCAA, Target: zone}
	reply, err := c.resolvers.Ask(ctx, dnsquery.New(zone, dns.TypeCAA))
	if err != nil {
		return f.with(NotChecked, "relaycheck.lookup-failed")
	}
	// A DS record tells validating resolvers to reject the relay's unsigned answers.
	if records, _ := c.lookup(ctx, zone, dns.TypeDS); len(dnsquery.Filter[*dns.DS](records)) > 0 {
		return f.with(Failed, "relaycheck.dnssec")
	}
	if caa := dnsquery.Filter[*dns.CAA](reply.Answer); len(caa) != 1 || caa[0].Tag != "issue" || caa[0].Value != ";" {
		return f.with(Warning, "relaycheck.caa-hidden")
	}
	return f.with(Passed, "relaycheck.caa-ok")
}
