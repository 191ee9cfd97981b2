//go:build night

package remote

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"redhen/appliance/media/phototest"
	"redhen/cmd/redhen/e2e/webdriver"
)

// The goals for remote access, as people experience it.
const (
	setupGoal         = 2 * time.Minute
	relayFailoverGoal = 5 * time.Second
	dnsUpdateGoal     = 30 * time.Second
	dnsFailoverGoal   = 2 * time.Minute
)

// A friend without a box joins from her own home. After the house that served her has burned, she
// carries on at the same address, in the browser and with a sync client.
func TestFriend_ThreeHousesBehindCarrierNAT(t *testing.T) {
	simulate(t, func(n *internet) {
		f := n.inviteFriend(webdriver.Chromium, "mill", "oak", "hill")
		before := f.laptop.files()
		fire := f.burnServingHouse()
		f.laptop.syncUntilSuccess()
		n.Logf("fire to finished sync: %.1f s", time.Since(fire).Seconds())
		f.laptop.wantFiles(before)
		f.addPhoto("after.jpg", 200)
		f.laptop.addFile("after.txt", 100_000)
		f.laptop.mustSync()
		n.must(containsAll(f.laptop.files(), "before.jpg", "after.jpg"))
		f.laptop.checkServerCopy()
	})
}

// With two houses the browser carries on too. The remaining house cannot know whether it has
// everything, so it gives no listing to a sync client that starts after the fire.
func TestFriend_TwoHousesBehindCarrierNAT(t *testing.T) {
	simulate(t, func(n *internet) {
		f := n.inviteFriend(webdriver.Firefox, "mill", "oak")
		before := f.laptop.files()
		f.burnServingHouse()
		f.addPhoto("after.jpg", 200)
		if f.laptop.sync(n.Context()) == nil {
			n.Error("a house without a quorum gave a listing to the sync client")
		}
		n.must(n.logContains("dora-nextcloudcmd", "Service Unavailable"))
		f.laptop.wantFiles(before)
		n.addVisitor("library").startBrowser(webdriver.Chromium).logIn(hensURL, f.laptop.login)
	})
}

// friend is Dora, who has an account but no box.
type friend struct {
	*browser
	laptop      *syncClient
	boxes       []*box
	usesFirefox bool
}

// addCarrierNATCircle returns a circle whose houses nobody can reach, although their routers would
// map ports.
func (n *internet) addCarrierNATCircle(houses ...string) (boxes []*box) {
	for _, name := range houses {
		boxes = append(boxes, n.addHouse(name, homeConfig{carrierNAT: true, upnp: true, pcp: true}))
	}
	n.createCircle(boxes[0], boxes[1:]...)
	n.waitForReplication(boxes...)
	return boxes
}

// inviteFriend has a keeper set up remote access and invite Dora, who adds a photo and syncs.
func (n *internet) inviteFriend(kind webdriver.BrowserKind, houses ...string) *friend {
	relay, boxes, dora := n.addRelay(), n.addCarrierNATCircle(houses...), n.addVisitor("dora")
	keeper := boxes[0].home.addPhone("keeper").startBrowser(webdriver.Chromium)
	keeper.logIn("http://"+houses[0]+".local", boxes[0].keeper().Login)
	if link := keeper.invitePerson("Early Bird"); !strings.HasPrefix(link, "http://") {
		n.Errorf("without a public name, the invitation is %s", link)
	}
	f := &friend{browser: dora.startBrowser(kind), boxes: boxes, usesFirefox: kind.Name == webdriver.Firefox.Name}

	link, start := relay.invite(), time.Now()
	keeper.open(link)
	keeper.submit("label", hensLabel, "password", password)
	keeper.find("//a[@data-verified]")
	_, err := dora.get(hensURL + "/login")
	n.must(err) // the page must not announce the name before it works
	n.measure("relay invitation to working name", start, setupGoal)

	link = keeper.invitePerson("Dora Egg")
	n.must(containsAll(link, hensURL+"/welcome/"))
	f.open(link)
	f.submit("password", password)
	f.waitForText(hensURL, "Welcome, Dora Egg")
	n.measure("relay invitation to friend's login", start, setupGoal)

	n.closePairingRoutes(boxes...)
	n.must(checkRecords(resolverIP, hensName, dns.TypeA, relay.ipv4))
	n.waitForCAA(hensName, "*."+hensName, "*."+relayZone)
	f.addPhoto("before.jpg", 160)
	f.laptop = dora.newSyncClient(boxes[0], hensURL, "dora.egg")
	f.laptop.addFile("before.txt", 100_000)
	f.laptop.mustSync()
	n.must(containsAll(f.laptop.files(), "before.jpg"))
	n.waitForReplication(boxes...)
	return f
}

// invitePerson returns the link in the message that the page offers for sending.
func (b *browser) invitePerson(name string) string {
	b.open(b.evaluate("location.origin") + "/invite/person")
	b.submit("person", name)
	b.waitForText("Invitation for " + name)
	return b.linkInMessage()
}

func (b *browser) linkInMessage() string {
	return regexp.MustCompile(`https?://\S+`).FindString(b.evaluate(`document.querySelector("textarea").value`))
}

func (b *browser) addPhoto(name string, width int) {
	b.n.Helper()
	path := b.n.writeFile(filepath.Join(b.n.TempDir(), name), string(phototest.Photo{Width: width, Height: 120}.JPEG()))
	b.open(hensURL + "/photos")
	b.n.must(b.find(fieldPath("files")).ChooseFiles(path))
	b.waitForText(name + "” uploaded")
}

// servingBox finds the box at the other end of the browser's connection. It has the browser download
// a stylesheet many times, and sees which uplink carries the data.
func (f *friend) servingBox() *box {
	traffic := map[*box]int{}
	for _, b := range f.boxes {
		traffic[b] = -b.home.router.wanBytes()
	}
	_, err := webdriver.RunScript[any](f.Browser, `
		const download = () => fetch(document.styleSheets[0].href, {cache: "no-store"}).then(r => r.blob());
		return Promise.all(Array.from({length: 60}, download)).then(() => null)`)
	f.n.must(err)
	for _, b := range f.boxes {
		traffic[b] += b.home.router.wanBytes()
	}
	return slices.MaxFunc(f.boxes, func(a, b *box) int { return traffic[a] - traffic[b] })
}

// burnServingHouse burns the house that serves the browser. A new connection and the browser's next
// click, both started at once, must succeed. It returns the time of the fire.
func (f *friend) burnServingHouse() time.Time {
	n, victim := f.n, f.servingBox()
	fire := victim.burn()
	n.Logf("%s burns", victim.houseName())
	var newConnection sync.WaitGroup
	defer newConnection.Wait()
	newConnection.Go(func() {
		if _, err := f.laptop.get(hensURL+"/login", "--max-time", "60"); err != nil {
			n.Error(err)
		}
		n.measure("fire to page on a new connection", fire, relayFailoverGoal)
	})
	f.clickOnPhotos(fire)
	n.waitFor("the photo to load", func() error {
		return containsAll(f.evaluate(`document.querySelector(".shots img").naturalWidth > 0`), "true")
	})
	return fire
}

// clickOnPhotos opens the photos while the browser's connection still leads to the burned house.
// Chromium repeats the request when the relay closes that connection. Firefox drops the request and
// stays on the old page, so Dora clicks again every five seconds.
func (f *friend) clickOnPhotos(fire time.Time) {
	goal := relayFailoverGoal
	if f.usesFirefox {
		goal += 5 * time.Second
		f.evaluate(`(document.body.id = "old", setInterval(() => location = "/photos", 5000), location = "/photos")`)
	} else {
		f.open(hensURL + "/photos")
	}
	f.find(`//body[not(@id="old")]//ul[@class="shots"]//img`)
	f.n.measure("fire to photos in the open browser", fire, goal)
}
