package homenet

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// everybody is where questions for NAME.local go (RFC 6762).
var everybody = net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353}

// AsksForNames has a computer find NAME.local as every phone does: it asks all that are on
// its network. Programs there ask a name server at 127.0.0.1, which asks on. Other names
// lead nowhere.
func (p Place) AsksForNames(t testing.TB) {
	t.Helper()
	var c net.PacketConn
	var err error
	if inside := p.do(func() { c, err = net.ListenPacket("udp4", "127.0.0.1:53") }); inside != nil || err != nil {
		t.Fatal("listen for names: ", inside, err)
	}
	server := &dns.Server{PacketConn: c, Handler: dns.HandlerFunc(p.answer)}
	ended := make(chan struct{})
	go func() {
		server.ActivateAndServe() // until its socket is closed
		close(ended)
	}()
	t.Cleanup(func() { c.Close(); <-ended })
}

// answer answers one question of a program.
func (p Place) answer(w dns.ResponseWriter, asked *dns.Msg) {
	reply := new(dns.Msg).SetReply(asked)
	defer w.WriteMsg(reply)
	if len(asked.Question) != 1 || !strings.HasSuffix(strings.ToLower(asked.Question[0].Name), ".local.") {
		reply.Rcode = dns.RcodeNameError
		return
	}
	q := asked.Question[0]
	if q.Qtype != dns.TypeA {
		return // boxes have addresses of the other kind, too; none is known here
	}
	found, ok := p.ask(q.Name)
	if !ok {
		reply.Rcode = dns.RcodeNameError
		return
	}
	reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 1}, A: found.AsSlice()}}
}

// ask asks everybody on the network three times, as RFC 6762 has it, and takes the first answer.
func (p Place) ask(name string) (found netip.Addr, ok bool) {
	var c net.PacketConn
	var err error
	if p.do(func() { c, err = net.ListenPacket("udp4", p.Address.String()+":0") }) != nil || err != nil {
		return found, false
	}
	defer c.Close()
	question, err := new(dns.Msg).SetQuestion(name, dns.TypeA).Pack()
	if err != nil {
		return found, false
	}
	buf := make([]byte, dns.MaxMsgSize)
	for _, wait := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
		if _, err := c.WriteTo(question, &everybody); err != nil {
			return found, false
		}
		c.SetReadDeadline(time.Now().Add(wait))
		for {
			n, _, err := c.ReadFrom(buf)
			if err != nil {
				break // the time is up
			}
			if found, ok = address(buf[:n], name); ok {
				return found, true
			}
		}
	}
	return found, false
}

// address reads what an answer says of a name.
func address(answer []byte, name string) (netip.Addr, bool) {
	var m dns.Msg
	if m.Unpack(answer) != nil || !m.Response {
		return netip.Addr{}, false
	}
	for _, r := range m.Answer {
		if a, ok := r.(*dns.A); ok && strings.EqualFold(a.Hdr.Name, name) {
			return netip.AddrFromSlice(a.A.To4())
		}
	}
	return netip.Addr{}, false
}
