// Package dnszone implements the authoritative DNS server of a relay. The server answers for one
// zone, in which each circle has one label. It stores no records: it asks its owner for them on
// every query. It does not offer recursion, zone transfers, dynamic updates or DNSSEC.
package dnszone

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

const (
	// ttl is the lifetime of records and of negative answers, in seconds. It bounds the time for
	// which resolvers keep the address of a house that has failed.
	ttl = 30

	// nameServerTTL is the lifetime of the NS records. They rarely change, and a short lifetime
	// would send resolvers back to the parent zone for most queries.
	nameServerTTL = 3600

	// challengeTTL keeps TXT records out of caches. A name and its wildcard are validated seconds
	// apart, with different values under the same name. It also applies to the absence of a
	// challenge: a late query of a failed validation would otherwise fail the next one too.
	challengeTTL = 0

	maxTXTStringBytes = 255 // RFC 1035 §3.3
)

// CAA is a record that says who may issue certificates for a name (RFC 8659).
type CAA struct {
	Flag       uint8
	Tag, Value string
}

// Records holds the records of one name.
type Records struct {
	Addrs []netip.Addr // A and AAAA
	TXT   []string
	CAA   []CAA
}

// Config configures a server. All fields except Logger are required. Names are in lower case and
// have no final dot. The functions are called concurrently.
type Config struct {
	Zone string

	// NameServers returns the host names of the zone's relays, starting with the primary one.
	NameServers func() []string

	// Lookup returns all records at and below a label of the zone, by their full names. A name that
	// starts with "*." is a wildcard. The result granted is false if no circle has the label. The
	// server does not modify the map.
	Lookup func(label string) (names map[string]Records, granted bool)

	// Addr is the host:port on which to listen. If the host is empty or unspecified, the server
	// binds each address of the machine except the loopback and link-local ones.
	Addr string

	Logger *slog.Logger // nil discards logs
}

// answer fills in the response code and the records for a question.
func (c *Config) answer(q dns.Question, reply *dns.Msg) {
	isTransfer := q.Qtype == dns.TypeAXFR || q.Qtype == dns.TypeIXFR
	if q.Qclass != dns.ClassINET || isTransfer || !dns.IsSubDomain(c.Zone+".", q.Name) {
		reply.Rcode = dns.RcodeRefused
		return
	}
	var records []dns.RR
	if records, reply.Rcode = c.recordsAt(q.Name); reply.Rcode == dns.RcodeServerFailure {
		return
	}
	if q.Qtype == dns.TypeANY && len(records) > 0 {
		q.Qtype = records[0].Header().Rrtype // one RRset is enough (RFC 8482 §4.1)
	}
	reply.Authoritative = true
	reply.Answer = slices.DeleteFunc(records, func(r dns.RR) bool { return r.Header().Rrtype != q.Qtype })
	if len(reply.Answer) == 0 {
		reply.Ns = []dns.RR{c.soa(c.Zone + ".")}
		if strings.HasPrefix(strings.ToLower(q.Name), "_acme-challenge.") {
			reply.Ns[0].Header().Ttl = challengeTTL
		}
	}
}

// recordsAt returns the records of all types for a name in the zone. They keep the capitalization
// of owner, which resolvers randomize to detect forged answers.
func (c *Config) recordsAt(owner string) (records []dns.RR, rcode int) {
	labels := dns.SplitDomainName(strings.ToLower(owner))
	depth := len(labels) - dns.CountLabel(c.Zone+".")
	if depth == 0 {
		return c.apexRecords(owner), dns.RcodeSuccess
	}
	names, granted := c.Lookup(labels[depth-1])
	if !granted {
		return nil, dns.RcodeNameError
	}
	if len(names) == 0 {
		// Resolvers would cache a negative answer. A failure makes them ask the other relay.
		return nil, dns.RcodeServerFailure
	}
	found, exists := matchName(names, labels)
	if !exists {
		return nil, dns.RcodeNameError
	}
	return found.toRRs(owner), dns.RcodeSuccess
}

// matchName returns the records of a name, or else those of the wildcard below its closest existing
// ancestor (RFC 4592 §3.3.1).
func matchName(names map[string]Records, labels []string) (_ Records, exists bool) {
	for i := range labels {
		name := strings.Join(labels[i:], ".")
		if !nameExists(names, name) {
			continue
		}
		if i == 0 {
			return names[name], true
		}
		records, ok := names["*."+name]
		return records, ok
	}
	return Records{}, false
}

// nameExists reports whether name or a name below it is in the map. NXDOMAIN for a name that has
// descendants would hide them from resolvers (RFC 8020).
func nameExists(names map[string]Records, name string) bool {
	suffix := "." + name
	for other := range names {
		if other == name || strings.HasSuffix(other, suffix) {
			return true
		}
	}
	return false
}

// apexRecords returns the records of the zone's own name. The CAA record forbids certificates for
// the zone's wildcard, and for every label that has no CAA record of its own.
func (c *Config) apexRecords(owner string) []dns.RR {
	records := []dns.RR{c.soa(owner), &dns.CAA{Hdr: header(owner, dns.TypeCAA), Tag: "issue", Value: ";"}}
	for _, host := range c.NameServers() {
		ns := &dns.NS{Hdr: header(owner, dns.TypeNS), Ns: dns.Fqdn(host)}
		ns.Hdr.Ttl = nameServerTTL
		records = append(records, ns)
	}
	return records
}

// soa returns the SOA record. Its serial is constant, because the zone is never transferred.
func (c *Config) soa(owner string) dns.RR {
	primary := c.Zone
	if hosts := c.NameServers(); len(hosts) > 0 {
		primary = hosts[0]
	}
	return &dns.SOA{
		Hdr: header(owner, dns.TypeSOA), Ns: dns.Fqdn(primary), Mbox: "hostmaster." + c.Zone + ".",
		Serial: 1, Refresh: 86400, Retry: 7200, Expire: 3600000, Minttl: ttl,
	}
}

func (r Records) toRRs(owner string) []dns.RR {
	var records []dns.RR
	for _, addr := range r.Addrs {
		if addr = addr.Unmap(); addr.Is4() {
			records = append(records, &dns.A{Hdr: header(owner, dns.TypeA), A: addr.AsSlice()})
		} else {
			records = append(records, &dns.AAAA{Hdr: header(owner, dns.TypeAAAA), AAAA: addr.AsSlice()})
		}
	}
	for _, text := range r.TXT {
		txt := &dns.TXT{Hdr: header(owner, dns.TypeTXT)}
		txt.Hdr.Ttl = challengeTTL
		for ; len(text) > maxTXTStringBytes; text = text[maxTXTStringBytes:] {
			txt.Txt = append(txt.Txt, escape(text[:maxTXTStringBytes]))
		}
		txt.Txt = append(txt.Txt, escape(text))
		records = append(records, txt)
	}
	for _, caa := range r.CAA {
		records = append(records, &dns.CAA{Hdr: header(owner, dns.TypeCAA), Flag: caa.Flag, Tag: caa.Tag, Value: escape(caa.Value)})
	}
	return records
}

// escape protects backslashes, which package dns interprets as in a zone file.
func escape(text string) string { return strings.ReplaceAll(text, `\`, `\\`) }

func header(owner string, recordType uint16) dns.RR_Header {
	return dns.RR_Header{Name: owner, Rrtype: recordType, Class: dns.ClassINET, Ttl: ttl}
}
