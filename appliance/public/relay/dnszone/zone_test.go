package dnszone

import (
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

func testConfig() *Config {
	ip := netip.MustParseAddr
	labels := map[string]map[string]Records{
		"hens": {
			"hens.eggs.test":                 {Addrs: []netip.Addr{ip("192.0.2.1"), ip("2001:db8::1")}, CAA: []CAA{{0, "issue", "ca.test; accounturi=https://ca.test/1"}}},
			"*.hens.eggs.test":               {Addrs: []netip.Addr{ip("192.0.2.2")}},
			"oak.hens.eggs.test":             {Addrs: []netip.Addr{ip("2001:db8::3")}},
			"_acme-challenge.hens.eggs.test": {TXT: []string{"one", `t\wo`}},
		},
		"ducks": {"_acme-challenge.ducks.eggs.test": {TXT: []string{"x"}}},
		"sizes": {"800.sizes.eggs.test": {TXT: []string{strings.Repeat("x", 800)}}, "1300.sizes.eggs.test": {TXT: []string{"a", strings.Repeat("x", 1300)}}},
		"empty": nil,
	}
	return &Config{
		Zone: "eggs.test", Addr: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
		NameServers: func() []string { return []string{"one.test", "two.test"} },
		Lookup: func(label string) (map[string]Records, bool) {
			names, granted := labels[label]
			return names, granted
		},
	}
}

func pack(t testing.TB, m *dns.Msg) []byte {
	t.Helper()
	packet, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return packet
}

func ask(t *testing.T, query *dns.Msg, via transport) *dns.Msg {
	t.Helper()
	reply := new(dns.Msg)
	if err := reply.Unpack(testConfig().respond(pack(t, query), via)); err != nil {
		t.Fatal(err)
	}
	return reply
}

func TestRespond_Answers(t *testing.T) {
	for question, want := range map[string]string{
		"hens.eggs.test. A":                   "NOERROR 30 192.0.2.1",
		"hEnS.EggS.tEst. AAAA":                "NOERROR 30 2001:db8::1",
		"hens.eggs.test. CAA":                 `NOERROR 30 0 issue "ca.test; accounturi=https://ca.test/1"`,
		"hens.eggs.test. ANY":                 "NOERROR 30 192.0.2.1",
		"hens.eggs.test. HTTPS":               "NOERROR",
		"_acme-challenge.hens.eggs.test. TXT": `NOERROR 0 "one" 0 "t\\wo"`,
		"blog.hens.eggs.test. A":              "NOERROR 30 192.0.2.2",
		"a.blog.hens.eggs.test. A":            "NOERROR 30 192.0.2.2",
		"blog.hens.eggs.test. CAA":            "NOERROR",
		"oak.hens.eggs.test. A":               "NOERROR",
		"a.oak.hens.eggs.test. A":             "NXDOMAIN",
		"ducks.eggs.test. A":                  "NOERROR",
		"a.ducks.eggs.test. A":                "NXDOMAIN",
		"geese.eggs.test. A":                  "NXDOMAIN",
		`a\.hens.eggs.test. A`:                "NXDOMAIN",
		"empty.eggs.test. A":                  "SERVFAIL",
		"EGGS.test. NS":                       "NOERROR 3600 one.test. 3600 two.test.",
		"eggs.test. CAA":                      `NOERROR 30 0 issue ";"`,
		"eggs.test. A":                        "NOERROR",
		"eggs.test. AXFR":                     "REFUSED",
		"bigeggs.test. A":                     "REFUSED",
		"test. NS":                            "REFUSED",
		". NS":                                "REFUSED",
	} {
		name, recordType, _ := strings.Cut(question, " ")
		reply := ask(t, new(dns.Msg).SetQuestion(name, dns.StringToType[recordType]), overUDP)
		got := dns.RcodeToString[reply.Rcode]
		for _, r := range reply.Answer {
			got += fmt.Sprint(" ", r.Header().Ttl, " ", strings.TrimPrefix(r.String(), r.Header().String()))
			if r.Header().Name != name {
				t.Errorf("%s: the answer is for %s", question, r.Header().Name)
			}
		}
		if got != want || reply.RecursionAvailable || reply.Authoritative != (want != "REFUSED" && want != "SERVFAIL") {
			t.Errorf("%s: got %s, want %s\n%s", question, got, want, reply)
		}
		if negative := want == "NOERROR" || want == "NXDOMAIN"; negative && (len(reply.Ns) != 1 || reply.Ns[0].(*dns.SOA).Minttl != 30) {
			t.Errorf("%s: the negative answer has the authority section %v", question, reply.Ns)
		}
	}
}

// Resolvers keep a negative answer for the TTL of its SOA record (RFC 2308 §5). One that minimizes
// its queries may ask for type A first (RFC 9156).
func TestRespond_MissingChallengeIsNotCached(t *testing.T) {
	for name, want := range map[string]uint32{
		"_acme-challenge.sizes.eggs.test.":    0,
		"_ACME-Challenge.oak.hens.eggs.test.": 0,
		"a.oak.hens.eggs.test.":               30,
	} {
		for _, recordType := range []uint16{dns.TypeTXT, dns.TypeA} {
			reply := ask(t, new(dns.Msg).SetQuestion(name, recordType), overUDP)
			if len(reply.Ns) != 1 || reply.Ns[0].Header().Ttl != want {
				t.Errorf("%s: got the authority section %v, want one record with TTL %d", name, reply.Ns, want)
			}
		}
	}
}

func TestRespond_Truncates(t *testing.T) {
	for _, c := range []struct {
		label     string
		ednsSize  uint16
		via       transport
		truncated bool
	}{
		{"800", 0, overUDP, true}, {"800", 1232, overUDP, false}, {"800", 1232, overUDPRateLimited, true},
		{"1300", 4096, overUDP, true}, {"1300", 0, overTCP, false},
	} {
		query := new(dns.Msg).SetQuestion(c.label+".sizes.eggs.test.", dns.TypeTXT)
		if c.ednsSize != 0 {
			query.SetEdns0(c.ednsSize, false)
		}
		reply := ask(t, query, c.via)
		if reply.Truncated != c.truncated || (len(reply.Answer) == 0) != c.truncated || (reply.IsEdns0() != nil) != (c.ednsSize != 0) {
			t.Errorf("%+v:\n%s", c, reply)
		}
	}
}

func TestRespond_RejectsUnsupportedMessages(t *testing.T) {
	for want, change := range map[int]func(*dns.Msg){
		dns.RcodeNotImplemented: func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate },
		dns.RcodeFormatError:    func(m *dns.Msg) { m.Question = nil },
		dns.RcodeRefused:        func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS },
		dns.RcodeBadVers:        func(m *dns.Msg) { m.SetEdns0(1232, false).IsEdns0().SetVersion(1) },
	} {
		query := new(dns.Msg).SetQuestion("eggs.test.", dns.TypeSOA)
		change(query)
		if reply := ask(t, query, overUDP); reply.Rcode != want || len(reply.Answer) > 0 {
			t.Errorf("want response code %d:\n%s", want, reply)
		}
	}
}

func TestLimiter_CountsPerNetwork(t *testing.T) {
	l, now := &limiter{seed: maphash.MakeSeed()}, time.Unix(1000, 0)
	neighbor := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
	for i := range maxUDPAnswersPerSecond + 1 {
		if l.allowAnswer(neighbor(i), now) != (i < maxUDPAnswersPerSecond) || l.acquireConn(neighbor(i)) != (i < maxTCPConnsPerNetwork) {
			t.Fatalf("wrong decision for request %d", i)
		}
	}
	// Any one network may share the bucket by chance.
	others := []string{"198.51.100.1", "203.0.113.1", "2001:db8::1", "2001:db8:1::1"}
	if !slices.ContainsFunc(others, func(ip string) bool { return l.allowAnswer(netip.MustParseAddr(ip), now) }) {
		t.Error("other networks are limited too")
	}
	l.releaseConn(neighbor(0))
	if !l.allowAnswer(neighbor(0), now.Add(time.Second)) || !l.acquireConn(neighbor(0)) {
		t.Error("the limits do not end")
	}
}

func TestServer_AnswersOverUDPAndTCP(t *testing.T) {
	cfg := testConfig()
	s, err := Listen(*cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	cfg.Addr = s.Addrs()[0].String()
	for _, network := range []string{"udp", "tcp"} {
		client := dns.Client{Net: network, Timeout: time.Minute}
		reply, _, err := client.Exchange(new(dns.Msg).SetQuestion("hens.eggs.test.", dns.TypeA), cfg.Addr)
		if err != nil || len(reply.Answer) != 1 {
			t.Errorf("%s: %v, %v", network, reply, err)
		}
	}
	if _, err := Listen(*cfg); err == nil {
		t.Error("Listen succeeded on an address that is in use")
	}
	cancel()
	if err := <-done; err != nil || len(s.Addrs()) > 0 {
		t.Errorf("Run = %v, and the server listens on %v", err, s.Addrs())
	}
}

func TestServer_FollowsAddressChanges(t *testing.T) {
	s, err := Listen(*testConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, ips := range [][]netip.Addr{nil, {netip.MustParseAddr("127.0.0.1")}} {
		s.wantedIPs = func() ([]netip.Addr, error) { return ips, nil }
		if err := s.updateListeners(); err != nil || len(s.Addrs()) != len(ips) {
			t.Errorf("with the addresses %v, the server listens on %v: %v", ips, s.Addrs(), err)
		}
	}
}

func FuzzRespond(f *testing.F) {
	for _, name := range []string{".", "eggs.test.", `\000.*.hens.eggs.test.`, "1300.sizes.eggs.test."} {
		f.Add(pack(f, new(dns.Msg).SetQuestion(name, dns.TypeANY).SetEdns0(4096, true)))
	}
	cfg := testConfig()
	f.Fuzz(func(t *testing.T, packet []byte) {
		response := cfg.respond(packet, overUDP)
		if len(response) > maxUDPBytes {
			t.Errorf("the response has %d bytes", len(response))
		}
		if cfg.respond(response, overUDP) != nil {
			t.Error("the server answers its own response, which allows a packet loop")
		}
	})
}

func FuzzParseName(f *testing.F) {
	for typed, want := range map[string]string{
		" \"Eggs.Example.org.\"\n": "eggs.example.org", "xn--hhner-kva.de": "xn--hhner-kva.de",
		"": "", "eggs": "", "a..org": "", "-a.org": "", "192.0.2.1": "", "https://a.org": "", "a\nb.org": "", "hühner.de": "",
	} {
		if got, err := ParseName(typed); got != want || (err != nil) != (want == "") {
			f.Errorf("ParseName(%q) = %q, %v", typed, got, err)
		}
		f.Add(typed)
	}
	f.Fuzz(func(t *testing.T, typed string) {
		name, err := ParseName(typed)
		if _, valid := dns.IsDomainName(name); err == nil && (!valid || strings.ContainsAny(name, " \n\"'$\\")) {
			t.Errorf("ParseName(%q) = %q", typed, name)
		}
	})
}
