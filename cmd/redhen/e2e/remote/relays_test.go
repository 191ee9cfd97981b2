//go:build night

package remote

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/feature/losthouse"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/webdriver"
)

func TestSecondRelay_TakesOverLoginAndRenewal(t *testing.T) {
	simulateWithCertLifetime(t, 3*time.Minute, func(n *internet) {
		first := n.addRelay()
		second := n.startRelay("relay2", "--join", first.invite("--relay"))
		n.addParentRecords(second.records...)
		mill := n.addHouse("mill", homeConfig{carrierNAT: true}, "--renew-look=3s")
		oak := n.addHouse("oak", homeConfig{carrierNAT: true}, "--renew-look=3s")
		first.createCircle(mill, oak)
		for _, r := range []*relayServer{first, second} {
			n.waitForRecords(r.ipv4, hensName, dns.TypeA, r.ipv4)
		}
		dora := n.addVisitor("dora")
		browser := dora.startBrowser(webdriver.Chromium)
		restore := second.drop("udp dport 53") // the worst case is a cache that has the first relay
		n.waitForRecords(resolverIP, hensName, dns.TypeA, first.ipv4)
		restore()

		first.disconnect()
		outage := time.Now()
		first.kill()
		oldExpiry := mill.waitForName("a certificate", hasCertificate).CertExpiry
		dora.waitForLoginPage(hensURL)
		browser.logIn(hensURL, mill.keeper().Login)
		n.measure("loss of the first relay to login", outage, dnsFailoverGoal)
		// The CA's resolver may ask the dead relay for a minute, so the first attempts can fail. The
		// wait therefore begins only when the renewal is due.
		time.Sleep(time.Until(oldExpiry.Add(-time.Minute)))
		for _, b := range []*box{mill, oak} {
			b.waitForName("a renewed certificate", func(s boxapi.DomainStatus) bool { return s.CertExpiry.After(oldExpiry.Add(time.Minute)) })
		}
		dora.waitForLoginPage(hensURL)
	})
}

// wantRefusal runs a redhen command that must fail for the given reason.
func (b *box) wantRefusal(reason string, args ...string) {
	b.n.Helper()
	out, err := b.redhen(b.StateDir, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), reason) {
		b.n.Errorf("redhen %s: got %v, want a refusal with %q:\n%s", args, err, reason, out)
	}
}

// The circle is offline while the relay restarts, so the relay has only its stored state to go by.
func TestRelayRestart_KeepsNamesAndRefusals(t *testing.T) {
	simulate(t, func(n *internet) {
		relay, boxes := n.addRelay(), n.addCarrierNATCircle("mill", "oak", "hill")
		mill, oak, stolen := boxes[0], boxes[1], boxes[2]
		spent := relay.invite()
		mill.run("name", "relay", spent, hensLabel)
		stolen.waitForURL(hensURL)
		n.closePairingRoutes(boxes...)
		stolen.Stop()
		n.declareStolen(stolen, mill, oak)
		mill.run("name", "relay", spent, hensLabel) // repeating is harmless, and presents the new roster
		boxproc.StopAll(mill.Box, oak.Box)
		relay.kill()
		relay.start()
		n.waitForRecords(relay.ipv4, hensName, dns.TypeA, relay.ipv4)

		stolen.start(stolen.Config)
		stolen.wantRefusal("doesn’t accept this box", "name", "relay", relay.invite(), "loot")
		stolen.Stop()

		other := n.addHouse("farm", homeConfig{carrierNAT: true})
		n.createCircle(other)
		other.wantRefusal("already been used", "name", "relay", spent, "geese")
		other.wantRefusal("already taken", "name", "relay", relay.invite(), hensLabel)
		other.run("name", "relay", relay.invite())
		for _, name := range []string{hensName, "shop." + hensName} {
			other.run("name", "set", name, "--by-hand", "--port", "443")
			n.waitFor("the relay to refuse "+name, func() error { return n.logContains("relay", "refused host names", name) })
		}

		mill.start(mill.Config)
		oak.start(oak.Config)
		n.addVisitor("dora").waitForLoginPage(hensURL) // the other circle has no certificate
	})
}

// declareStolen has the keepers of the other boxes lock a box out.
func (n *internet) declareStolen(stolen *box, others ...*box) {
	for _, b := range others {
		n.waitFor("the signature of "+b.keeper().Login, func() error {
			_, err := losthouse.DeclareLost.Call(n.Context(), b.Client, losthouse.DeclareLostRequest{
				BoxNameOrID: stolen.Namespace, IsStolen: true, KeeperLogin: b.keeper().Login, Password: password, TypedHouseName: stolen.houseName(),
			})
			return err
		})
	}
}

func TestRelayCheck_NamesEachMistake(t *testing.T) {
	simulate(t, func(n *internet) {
		relay := n.startRelay("relay", "--zone", relayZone)
		link, laptop := relay.invite(), n.addHome("operator", homeConfig{ipv6: true}).addDevice("operator")
		wantFailures := func(want ...string) {
			n.Helper()
			n.waitFor("the findings", func() error { return equalStrings(laptop.failedRelayChecks(link), want) })
		}
		isNS := func(record string) bool { return slices.Contains(strings.Fields(record), "NS") }
		n.addParentRecords(slices.DeleteFunc(slices.Clone(relay.records), isNS)...)
		wantFailures("delegation " + relayZone)
		n.addParentRecords(relay.records...)
		wantFailures()

		ipv4, ipv6 := relay.ipv4, "["+relay.ipv6+"]"
		for _, c := range []struct {
			blocked string
			want    []string
		}{
			{"tcp dport 443", []string{"port " + ipv4 + ":443", "port " + ipv6 + ":443"}},
			{"meta nfproto ipv6 tcp dport 443", []string{"port " + ipv6 + ":443"}},
			{"tcp dport 53", []string{"dns-tcp " + ipv4 + ":53", "dns-tcp " + ipv6 + ":53"}},
			{"meta l4proto { tcp, udp } th dport 53", []string{"dns-tcp " + ipv4 + ":53", "dns-tcp " + ipv6 + ":53", "dns-udp " + ipv4 + ":53", "dns-udp " + ipv6 + ":53"}},
		} {
			restore := relay.drop(c.blocked)
			if err := equalStrings(laptop.failedRelayChecks(link), c.want); err != nil {
				n.Errorf("with %q blocked: %v", c.blocked, err)
			}
			restore()
		}
	})
}

// failedRelayChecks runs "redhen relay check" and returns the kind and target of each failure.
func (h *host) failedRelayChecks(link string) (failed []string) {
	out, exitErr := h.redhen(h.n.TempDir(), "--json", "relay", "check", link).Output()
	var report struct {
		Findings []struct{ Check, Target, Result, Sentence string }
	}
	h.n.must(json.Unmarshal(out, &report))
	for _, f := range report.Findings {
		if f.Result == "failed" {
			failed = append(failed, f.Check+" "+f.Target)
			h.n.Log(f.Sentence)
		}
	}
	if (exitErr == nil) != (len(failed) == 0) {
		h.n.Errorf("the check found %q but exited with %v", failed, exitErr)
	}
	slices.Sort(failed)
	return failed
}
