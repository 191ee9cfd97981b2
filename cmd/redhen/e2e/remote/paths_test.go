//go:build night

package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/public/domain"
	"redhen/cmd/redhen/e2e/webdriver"
)

// largeFileSize is far more than boxes and relays exchange while they are idle.
const largeFileSize = 4 << 20

// checkBypass checks that the large file does not cross the host's uplink during transfer.
func (h *host) checkBypass(transfer func()) {
	h.n.Helper()
	before := h.wanBytes()
	transfer()
	carried := h.wanBytes() - before
	h.n.Logf("%s carried %d bytes; the file has %d", h.Namespace, carried, largeFileSize)
	if carried > largeFileSize/20 {
		h.n.Errorf("the file went through %s", h.Namespace)
	}
}

func TestDSLite_OnlyIPv4VisitorsUseTheRelay(t *testing.T) {
	simulate(t, func(n *internet) {
		relay, mill := n.addRelay(), n.addHouse("mill", homeConfig{carrierNAT: true, ipv6: true, pcp: true})
		relay.createCircle(mill)
		n.waitForRecords(resolverIP, hensName, dns.TypeA, relay.ipv4)
		n.waitForRecords(resolverIP, hensName, dns.TypeAAAA, mill.ipv6)

		overIPv4 := n.addVisitor("dora").newSyncClient(mill, hensURL, mill.keeper().Login)
		overIPv4.addFile("video.bin", largeFileSize)
		overIPv4.mustSync()
		if carried := relay.wanBytes(); carried < largeFileSize {
			n.Errorf("the relay carried only %d bytes for the IPv4 visitor", carried)
		}
		overIPv6 := n.addIPv6Visitor("emil").newSyncClient(mill, hensURL, mill.keeper().Login)
		relay.checkBypass(overIPv6.mustSync)
		overIPv6.wantFiles(overIPv4.files())
	})
}

// Mill has an open port, but its router has no hairpin NAT and filters private addresses from DNS
// answers. Oak's router has no such filter.
func TestAtHome_NameAndHomeLinkWork(t *testing.T) {
	simulate(t, func(n *internet) {
		relay := n.addRelay()
		mill, oak := n.addHouse("mill", homeConfig{upnp: true, rebindFiltered: true}), n.addHouse("oak", homeConfig{carrierNAT: true})
		relay.createCircle(mill, oak)
		mill.waitForName("a house that only outsiders reach", func(s boxapi.DomainStatus) bool {
			return slices.ContainsFunc(s.Reachability.Houses, func(h domain.HouseReachability) bool {
				return h.IPv4.Result == domain.Reachable && h.OwnWiFi == domain.Unreachable
			})
		})
		n.must(checkRecords(relay.ipv4, hensName, dns.TypeA, relay.ipv4))
		for _, b := range []*box{mill, oak} {
			n.waitForRecords(resolverIP, b.Namespace+"."+hensName, dns.TypeA, relay.ipv4)
			n.waitForRecords(resolverIP, b.Namespace+"-home."+hensName, dns.TypeA, b.Address.String())
		}
		n.waitForRecords(resolverIP, "any-site."+hensName, dns.TypeAAAA, relay.ipv6)

		const homeURL = "https://oak-home." + hensName
		atMill, atOak := mill.home.addPhone("anna"), oak.home.addPhone("ben")
		for _, base := range []string{"http://oak.local", hensURL} {
			n.waitFor("the home link at "+base, func() error {
				page, err := atOak.get(base + "/login")
				return errors.Join(err, containsAll(page, "data-home-link", homeURL))
			})
		}
		for _, base := range []string{"http://mill.local", hensURL} {
			if page, err := atMill.get(base + "/login"); err != nil || strings.Contains(page, "data-home-link") {
				n.Errorf("behind the rebind filter, %s must load without a home link: %v\n%s", base, err, page)
			}
		}

		uploader := atMill.newSyncClient(oak, hensURL, oak.keeper().Login)
		uploader.addFile("video.bin", largeFileSize)
		uploader.mustSync()
		downloader := atOak.newSyncClient(oak, homeURL, oak.keeper().Login)
		n.waitForReplication(mill, oak)
		oak.home.router.checkBypass(downloader.mustSync)
		downloader.wantFiles(uploader.files())
	})
}

func TestFire_OnlyPublishedHouseBurnsDuringSync(t *testing.T) {
	simulate(t, func(n *internet) {
		relay, mill := n.addRelay(), n.addHouse("mill", homeConfig{upnp: true, hairpin: true})
		oak, hill := n.addHouse("oak", homeConfig{carrierNAT: true}), n.addHouse("hill", homeConfig{carrierNAT: true})
		relay.createCircle(mill, oak, hill)
		n.waitForRecords(resolverIP, hensName, dns.TypeA, mill.ipv4)
		dora := n.addVisitor("dora")
		browser := dora.startBrowser(webdriver.Chromium)
		browser.logIn(hensURL, oak.keeper().Login)
		laptop := dora.newSyncClient(oak, hensURL, oak.keeper().Login)
		n.waitForReplication(mill, oak, hill)
		stopSync := laptop.startSlowUpload(oak)
		want := laptop.files()

		fire := mill.burn()
		n.waitForRecords(relay.ipv4, hensName, dns.TypeA, relay.ipv4)
		n.measure("fire to changed DNS records", fire, dnsUpdateGoal)
		dora.waitForLoginPage(hensURL)
		n.measure("fire to page on a new connection", fire, dnsFailoverGoal)
		stopSync() // nextcloudcmd waits five minutes for the responses that are outstanding
		laptop.syncUntilSuccess()
		n.measure("fire to finished sync", fire, dnsFailoverGoal)
		// An open Chromium can miss the goal. If the old address is still in its own cache, it
		// connects there and waits until the kernel gives up.
		n.waitFor("the files in the browser", func() error {
			return errors.Join(browser.Navigate(hensURL+"/files"), containsAll(browser.text(), "part-0.bin"))
		})
		n.Logf("fire to files in the open browser: %.1f s", time.Since(fire).Seconds())
		laptop.wantFiles(want)
		laptop.checkServerCopy()
	})
}

// startSlowUpload starts to sync many new files over a slow link, and returns when the first of them
// have reached the witness. The function stop ends the client, which must not have finished.
func (c *syncClient) startSlowUpload(witness *box) (stop func()) {
	for i := range 40 {
		c.addFile(fmt.Sprintf("part-%d.bin", i), 150_000)
	}
	c.shell("tc qdisc add dev eth0 root tbf rate 2mbit burst 32k latency 200ms")
	ctx, cancel := context.WithCancel(c.n.Context())
	result := make(chan error, 1)
	go func() { result <- c.sync(ctx) }()
	c.n.waitFor("the first uploads", func() error {
		listing, err := witness.get("http://127.0.0.1/dav/"+c.login+"/", "--request", "PROPFIND", "--header", "Depth: 1", "--user", c.login+":"+c.appPassword)
		return errors.Join(err, containsAll(listing, "part-"))
	})
	return func() {
		cancel()
		if <-result == nil {
			c.n.Fatal("the sync finished before it could be interrupted")
		}
		c.shell("tc qdisc del dev eth0 root")
	}
}
