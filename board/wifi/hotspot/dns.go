package hotspot

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4/server4"
	"golang.org/x/net/dns/dnsmessage"
)

// serveDNS answers every DNS query that arrives on an interface until ctx is done.
func serveDNS(ctx context.Context, iface string) error {
	conn, err := server4.NewIPv4UDPConn(iface, &net.UDPAddr{IP: net.ParseIP(BoxIP), Port: 53}) // bound to the interface
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	b := make([]byte, 1500)
	for {
		n, from, err := conn.ReadFrom(b)
		switch {
		case ctx.Err() != nil || errors.Is(err, net.ErrClosed):
			return nil
		case err != nil:
			return err
		}
		if reply, err := answerDNSQuery(b[:n]); err == nil {
			conn.WriteTo(reply, from) // a client that misses the reply asks again
		}
	}
}

// answerDNSQuery returns the reply to a DNS query. A query for an A record gets DNSAnswerIP,
// and any other query gets an empty answer. The TTL is zero, so clients do not cache the answer.
func answerDNSQuery(query []byte) ([]byte, error) {
	var p dnsmessage.Parser
	h, err := p.Start(query)
	if err != nil {
		return nil, err
	}
	if h.Response {
		return nil, errors.New("DNS message is a response, not a query")
	}
	q, err := p.Question()
	if err != nil {
		return nil, err
	}
	b := dnsmessage.NewBuilder(nil, dnsmessage.Header{ID: h.ID, Response: true, Authoritative: true, RecursionDesired: h.RecursionDesired, RecursionAvailable: true})
	b.EnableCompression()
	if err := errors.Join(b.StartQuestions(), b.Question(q), b.StartAnswers()); err != nil {
		return nil, err
	}
	if q.Type == dnsmessage.TypeA && q.Class == dnsmessage.ClassINET {
		a := dnsmessage.AResource{A: netip.MustParseAddr(DNSAnswerIP).As4()}
		if err := b.AResource(dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, a); err != nil {
			return nil, err
		}
	}
	return b.Finish()
}
