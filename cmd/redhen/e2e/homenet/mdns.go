package homenet

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// mdnsGroupAddr is the multicast address to which queries for NAME.local are sent (RFC 6762).
var mdnsGroupAddr = net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353}

// StartMDNSResolver lets the host resolve NAME.local by multicast DNS, as phones do. Programs on
// the host query a name server at 127.0.0.1, which forwards the query to the local network. All
// other queries go to the DNSServer of the host, or fail if it has none.
func (h Host) StartMDNSResolver(t testing.TB) {
	t.Helper()
	var c net.PacketConn
	var err error
	if nsErr := h.RunInNamespace(func() { c, err = net.ListenPacket("udp4", "127.0.0.1:53") }); nsErr != nil || err != nil {
		t.Fatal("listen for names: ", nsErr, err)
	}
	server := &dns.Server{PacketConn: c, Handler: dns.HandlerFunc(h.serveDNS)}
	done := make(chan struct{})
	go func() {
		server.ActivateAndServe() // returns when its socket is closed
		close(done)
	}()
	t.Cleanup(func() { c.Close(); <-done })
}

// serveDNS answers one DNS query from a program on the host.
func (h Host) serveDNS(w dns.ResponseWriter, query *dns.Msg) {
	reply := new(dns.Msg).SetReply(query)
	defer w.WriteMsg(reply)
	if len(query.Question) != 1 || !strings.HasSuffix(strings.ToLower(query.Question[0].Name), ".local.") {
		if h.DNSServer == "" {
			reply.Rcode = dns.RcodeNameError
		} else if answer, err := h.QueryDNS(query, h.DNSServer); err != nil {
			reply.Rcode = dns.RcodeServerFailure
		} else {
			*reply = *answer
		}
		return
	}
	q := query.Question[0]
	if q.Qtype != dns.TypeA {
		return // boxes also have IPv6 addresses, but this resolver returns none
	}
	found, ok := h.queryMDNS(q.Name)
	if !ok {
		reply.Rcode = dns.RcodeNameError
		return
	}
	reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 1}, A: found.AsSlice()}}
}

// QueryDNS sends a query from the host to the DNS server at an IP address.
func (h Host) QueryDNS(query *dns.Msg, server string) (answer *dns.Msg, err error) {
	if nsErr := h.RunInNamespace(func() { answer, err = dns.Exchange(query, net.JoinHostPort(server, "53")) }); nsErr != nil {
		return nil, nsErr
	}
	return answer, err
}

// queryMDNS sends a multicast query up to three times, as RFC 6762 describes, and returns the first
// answer.
func (h Host) queryMDNS(name string) (found netip.Addr, ok bool) {
	var c net.PacketConn
	var err error
	if h.RunInNamespace(func() { c, err = net.ListenPacket("udp4", h.Address.String()+":0") }) != nil || err != nil {
		return found, false
	}
	defer c.Close()
	question, err := new(dns.Msg).SetQuestion(name, dns.TypeA).Pack()
	if err != nil {
		return found, false
	}
	buf := make([]byte, dns.MaxMsgSize)
	for _, wait := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
		if _, err := c.WriteTo(question, &mdnsGroupAddr); err != nil {
			return found, false
		}
		c.SetReadDeadline(time.Now().Add(wait))
		for {
			n, _, err := c.ReadFrom(buf)
			if err != nil {
				break // the read deadline has passed
			}
			if found, ok = parseARecord(buf[:n], name); ok {
				return found, true
			}
		}
	}
	return found, false
}

// parseARecord returns the IPv4 address that a DNS response gives for name.
func parseARecord(response []byte, name string) (netip.Addr, bool) {
	var m dns.Msg
	if m.Unpack(response) != nil || !m.Response {
		return netip.Addr{}, false
	}
	for _, r := range m.Answer {
		if a, ok := r.(*dns.A); ok && strings.EqualFold(a.Hdr.Name, name) {
			return netip.AddrFromSlice(a.A.To4())
		}
	}
	return netip.Addr{}, false
}
