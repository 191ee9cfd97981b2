//go:build night

package remote

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/public/domain/duckdnstest"
	"redhen/cmd/redhen/e2e/publicname"
	"redhen/cmd/redhen/e2e/webdriver"
)

const duckDNSHostName = "www.duckdns.org"

// startDuckDNSServers starts the two name servers of duckdns.org. The second receives each update a
// minute late. So does the first for the resolvers on the backbone, like a distant anycast instance.
func (n *internet) startDuckDNSServers() {
	for _, ip := range []string{duckServerIP, laggingDuckServerIP} {
		handler := dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
			var lag time.Duration
			if ip == laggingDuckServerIP || strings.HasPrefix(w.RemoteAddr().String(), "8.0.0.") {
				lag = time.Minute
			}
			w.WriteMsg(answerForDuckDNS(query, n.duckDNS.Records(lag)))
		})
		conn, err := net.ListenPacket("udp", ip+":53")
		n.must(err)
		go dns.ActivateAndServe(nil, conn, handler) // returns on Close
		n.Cleanup(func() { conn.Close() })
	}
}

func answerForDuckDNS(query *dns.Msg, r duckdnstest.Records) *dns.Msg {
	reply, q := new(dns.Msg).SetReply(query), query.Question[0]
	reply.Authoritative = true
	name, kind := strings.ToLower(q.Name), dns.TypeToString[q.Qtype]
	values := map[string][]string{
		"duckdns.org. NS": {"ns1.duckdns.org.", "ns2.duckdns.org."}, duckDNSHostName + ". A": {webServicesIP},
		"ns1.duckdns.org. A": {duckServerIP}, "ns2.duckdns.org. A": {laggingDuckServerIP},
	}[name+" "+kind]
	if value := map[string]string{"A": r.A, "AAAA": r.AAAA, "TXT": r.TXT}[kind]; value != "" && dns.IsSubDomain(duckdnstest.Domain+".", name) {
		values = []string{value}
	}
	for _, value := range values {
		record, _ := dns.NewRR(q.Name + " 60 " + kind + " " + value) // the values are valid
		reply.Answer = append(reply.Answer, record)
	}
	if len(values) == 0 {
		soa, _ := dns.NewRR("duckdns.org. 60 SOA ns1.duckdns.org. admin.duckdns.org. 1 3600 600 86400 60")
		reply.Ns = []dns.RR{soa}
	}
	return reply
}

// waitForLoginMove opens the login page at plainURL, and waits until the browser is at secureURL.
func (b *browser) waitForLoginMove(plainURL, secureURL string) {
	b.n.Helper()
	b.open(plainURL + "/files")
	b.waitForText(secureURL+"/login?to=%2Ffiles", circleName)
}

// checkLoginStays checks that the browser tries to move the login page at plainURL, and that it then
// logs in without having moved.
func (b *browser) checkLoginStays(plainURL, login string) {
	b.n.Helper()
	b.open(plainURL + "/login")
	b.find("//script[@data-check]")
	time.Sleep(3 * time.Second) // a successful check takes a fraction of that
	b.submit("login", login, "password", password)
	b.find(`//a[@href="/more"]`)
	b.n.must(containsAll(b.evaluate("location.href"), plainURL))
	b.evaluate(`fetch("/logout", {method: "POST"})`)
	b.n.waitFor("the logout", func() error { b.open(plainURL + "/login?plain"); return containsAll(b.text(), "/login") })
}

func TestDuckDNS_CertificateDespiteLaggingServer(t *testing.T) {
	simulate(t, func(n *internet) {
		const homeURL = "https://mill-home." + duckdnstest.Domain
		n.startDuckDNSServers()
		mill := n.addHouse("mill", homeConfig{carrierNAT: true})
		n.createCircle(mill)
		browser := mill.home.addPhone("anna").startBrowser(webdriver.Chromium)
		browser.logIn("http://mill.local", mill.keeper().Login)
		for _, step := range [][2]string{{"Get a secure web address", "Set up for home only"}, {"Set up for home only", "Choose where"}, {"Duck DNS", "Limits of Duck DNS"}} {
			n.waitFor(step[0], func() error { return browser.tap(step[0]) })
			browser.waitForText(step[1])
		}
		start := time.Now()
		browser.submit("domain", "Hens", "token", "token "+duckdnstest.Token+" ", "password", password)
		mill.waitForName("a certificate", hasCertificate)
		n.Logf("first certificate after %.0f s", time.Since(start).Seconds())
		browser.waitForText("your circle is available at " + homeURL)
		n.Logf("HTTPS at home after %.0f s", time.Since(start).Seconds())
		if n.logContains("mill", "certificate not obtained") == nil || n.logContains("mill", duckdnstest.Token) == nil {
			n.Error("an order failed, or the log has the token")
		}
		browser.waitForLoginMove("http://"+mill.Address.String(), homeURL)
		browser.submit("login", mill.keeper().Login, "password", password)
		browser.waitForText(homeURL + "/files")
	})
}

func TestAtHome_LoginMovesOnlyIfBrowserReachesBox(t *testing.T) {
	simulate(t, func(n *internet) {
		const homeHost = "mill-home." + ownName
		mill, oak := n.addHouse("mill", homeConfig{upnp: true}), n.addHouse("oak", homeConfig{rebindFiltered: true})
		attic := mill.home.addBox("attic")
		n.createCircle(mill, oak)
		attic.join(mill)
		cmd := mill.redhen(mill.StateDir, "domain", "set", ownName, "--home-only", "--zone", parentZone, "--server", parentServerIP, "--key-name", publicname.TSIGKeyName)
		cmd.Stdin = strings.NewReader(publicname.TSIGKey + "\n")
		n.output(cmd)
		for _, b := range []*box{mill, oak, attic} {
			b.waitForName("a certificate for the home name", func(s boxapi.DomainStatus) bool { return s.HomeNameURL != "" })
		}
		if s := mill.waitForName("the home name", func(s boxapi.DomainStatus) bool { return s.HomeURL != "" }); s.ProblemCode != "" || s.URL != "" {
			n.Errorf("the status is %+v", s)
		}
		oak.waitForAnswer("DNS rebind protection")
		n.must(equalStrings(mill.home.openPorts(), []string{"4717"}))
		n.must(checkRecords(parentServerIP, ownName, dns.TypeA))
		for range 2 { // a whole round knows both boxes, so the home name has settled on one of them
			start := time.Now()
			mill.waitForName("a new check", func(s boxapi.DomainStatus) bool { return s.Reachability.CheckedAt.After(start) })
		}
		named, other := mill, attic
		if checkRecords(parentServerIP, homeHost, dns.TypeA, attic.Address.String()) == nil {
			named, other = attic, mill
		}

		phone, plainURL, login := mill.home.addPhone("anna"), "http://"+named.Address.String(), mill.keeper().Login
		n.waitFor("the router's cache to expire", func() error {
			return containsAll(phone.shell("getent ahostsv4 %s || true", homeHost), named.Address.String())
		})
		trusting := phone.startBrowser(webdriver.Chromium)
		trusting.waitForLoginMove(plainURL, "https://"+homeHost)
		n.must(containsAll(phone.shell("curl -s --noproxy '*' -o /dev/null -w '%%{http_code}' %s/login", plainURL), "200"))
		trusting.checkLoginStays("http://"+other.Address.String(), login) // the home name leads to another box
		oak.home.addPhone("ben").startBrowser(webdriver.Chromium).checkLoginStays("http://oak.local", login)
		// This browser rejects the certificate, as it would an expired one.
		(&browser{webdriver.Chromium.Start(n, webdriver.Config{NewCommand: phone.Command, Dial: phone.Dial}), n}).checkLoginStays(plainURL, login)
		// Packets to the home name get lost, as they do after a change of address or without internet.
		phone.shell("nft 'table inet lost { chain out { type filter hook output priority 0; tcp dport 443 drop; }; }'")
		trusting.checkLoginStays(plainURL, login)

		mill.run("domain", "home-only", "off")
		mill.waitForURL(ownURL)
	})
}
