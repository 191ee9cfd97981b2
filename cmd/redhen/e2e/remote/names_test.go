//go:build night

package remote

import (
	"fmt"
	"testing"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/webdriver"
)

func TestNameChange_KeepsLinksAndSyncClients(t *testing.T) {
	simulate(t, func(n *internet) {
		const newName = "geese." + relayZone
		relay, mill, dora := n.addRelay(), n.addHouse("mill", homeConfig{carrierNAT: true}), n.addVisitor("dora")
		relay.createCircle(mill)
		laptop := dora.newSyncClient(mill, hensURL, mill.keeper().Login)
		laptop.addFile("video.bin", largeFileSize)
		laptop.mustSync()
		want := laptop.files()
		browser := dora.startBrowser(webdriver.Chromium)
		browser.logIn(hensURL, mill.keeper().Login)
		invitation, shareLink := browser.invitePerson("Emil"), browser.requestPhotos("The wedding")
		n.must(containsAll(shareLink, hensURL+"/s/"))

		n.must(checkRecords(resolverIP, newName, dns.TypeA)) // the resolver caches that the name is missing
		mill.run("name", "relay", relay.invite(), "geese")
		start := time.Now()
		n.waitForRecords(resolverIP, newName, dns.TypeA, relay.ipv4)
		n.measure("new label in a resolver that had cached its absence", start, dnsUpdateGoal+5*time.Second) // the negative TTL alone is 30 s
		mill.waitForURL("https://" + newName)

		browser.open(shareLink)
		browser.waitForText("https://"+newName+"/s/", "The wedding")
		browser.open(invitation)
		browser.waitForText("https://"+newName+"/welcome/", "Welcome to "+circleName)
		relay.checkBypass(laptop.mustSync)
		laptop.wantFiles(want)
		laptop.addFile("notes.txt", 1000)
		laptop.mustSync()
		laptop.checkServerCopy()

		mill.waitForAnswer(hensName, "laptop of dora")
		mill.run("name", "end", hensName)
		_, err := dora.get("https://"+newName+"/remote.php/webdav/notes.txt", "--user", laptop.login+":"+laptop.appPassword)
		n.must(containsAll(fmt.Sprint(err), "401")) // the next owner of the old name could learn this password
	})
}

// requestPhotos creates an album to which guests can add photos, and returns its share link.
func (b *browser) requestPhotos(title string) string {
	b.open(b.evaluate("location.origin") + "/albums")
	b.n.must(b.tap("Request photos"))
	b.waitForText("Event name")
	b.submit("title", title)
	b.waitForText("Link created.")
	return b.linkInMessage()
}

func TestCertificateWatch_ReportsOnlyUnknownKeys(t *testing.T) {
	simulateWithCertLifetime(t, 90*time.Second, func(n *internet) {
		mill := n.addHouse("mill", homeConfig{carrierNAT: true}, "--renew-look=3s")
		n.addRelay().createCircle(mill)
		first := mill.waitForName("a certificate", hasCertificate).CertExpiry
		mill.waitForName("a renewal", func(s boxapi.DomainStatus) bool { return s.CertExpiry.After(first.Add(20 * time.Second)) })
		checkAlarm := func() error { return containsAll(mill.statusText(), "unknown-certificate") }

		mill.searchCertificates("after-renewal")
		time.Sleep(10 * time.Second) // an alarm would appear within this time
		if checkAlarm() == nil {
			n.Fatalf("the circle's own renewal raised an alarm:\n%s", mill.statusText())
		}
		n.ca.logIssuance([]byte("a key of the relay's operator"), "*."+relayZone)
		mill.searchCertificates("after-wildcard")
		n.waitFor("the alarm", checkAlarm)
	})
}

func (b *box) statusText() string {
	report, err := boxapi.GetStatus.Get(b.n.Context(), b.Client)
	b.n.must(err)
	return boxproc.FormatStatus(report)
}

// searchCertificates waits until the box has read the whole Certificate Transparency log. A box
// searches once a day and whenever the service's URL changes, so each call needs a new path.
func (b *box) searchCertificates(path string) {
	length, _ := b.n.ca.logProgress()
	b.run("name", "ct-search", "https://"+searchHostName+"/mirror/"+path)
	b.n.waitFor("a certificate search", func() error {
		if _, read := b.n.ca.logProgress(); read < length {
			return fmt.Errorf("the box has read %d of %d entries", read, length)
		}
		return nil
	})
}
