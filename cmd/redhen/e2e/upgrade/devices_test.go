//go:build e2e && night

package upgrade

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/apps/nextcloud/fileprovidertest"
)

// The laptop uploads its video in several parts. The content cannot be compressed.
const (
	laptopVideo      = "Videos/holiday.mp4"
	laptopVideoBytes = 24 << 20
)

// The files that are edited after each update, and the one that is deleted before it.
const (
	editedOnLaptop = "Documents/letter.txt"
	editedOnServer = "Documents/Taxes/sums.txt"
	obsoleteFile   = "Documents/obsolete.txt"
)

// userDevices are the sync apps of one keeper, each with its own app password.
type userDevices struct {
	*testCircle
	keeper     int
	laptop     *laptop
	mac        *fileprovidertest.Mac
	macProxy   *deviceProxy
	vdirsyncer *vdirsyncer
	phone      *calendarPhone
	round      int // makes names and contents unique
}

// connectDevices connects the apps at the keeper's own box, and has each of them store something.
func (c *testCircle) connectDevices(keeper int) *userDevices {
	c.t.Helper()
	d := &userDevices{testCircle: c, keeper: keeper, laptop: c.newLaptop(keeper)}
	video := make([]byte, laptopVideoBytes)
	rand.Read(video)
	d.laptop.save(laptopVideo, string(video))
	d.laptop.save("Camera/Größe ß.jpg", numberedPhoto(1))
	d.laptop.save("Documents/empty.txt", "")
	d.laptop.save(editedOnLaptop, "first")
	d.laptop.save(editedOnServer, "first")
	transfers, _ := d.laptop.sync(keeper)
	if !slices.Contains(transfers, "PUT "+editedOnLaptop) {
		c.t.Fatalf("the first sync has sent %q", transfers)
	}

	mac := c.connectApp(keeper, "Mac", false)
	d.macProxy = mac.proxy
	d.mac = &fileprovidertest.Mac{Transport: mac.proxy.Client().Transport, BaseURL: mac.proxy.URL, Login: mac.login, Password: mac.secret}

	d.phone = &calendarPhone{syncApp: c.connectApp(keeper, "DAVx5", false)}
	d.phone.request(keeper, "MKCALENDAR", "", "")
	d.phone.addEvent(keeper, "first")
	d.phone.token = d.phone.checkChanges(keeper, "first")
	d.vdirsyncer = c.newVdirsyncer(keeper)
	d.vdirsyncer.checkSync(keeper, "first")
	return d
}

// syncMac syncs the Mac at a box, and returns its transfers.
func (d *userDevices) syncMac(box int) []string {
	d.t.Helper()
	transfers, _ := d.macProxy.record(d.boxes[box], d.mac.Login, func() { d.retryUntilOK(d.mac.Sync) })
	return transfers
}

// changeFile sends a write for one of the keeper's files to a box.
func (d *userDevices) changeFile(box int, method, name, content string) {
	d.t.Helper()
	if r := d.newDAVClient(box, d.keeper).requestFile(method, name, content); r.statusCode/100 != 2 {
		d.t.Fatalf("%s %s at box %d: %d %s", method, name, box, r.statusCode, r.body)
	}
}

// checkUnaffectedBy syncs all apps at a box, calls change, and checks at every box that no app transfers
// anything again, is paused, or stops syncing.
func (d *userDevices) checkUnaffectedBy(box int, change func()) {
	d.t.Helper()
	d.round++
	d.changeFile(box, "PUT", obsoleteFile, "obsolete")
	d.laptop.catchUp(box)
	d.syncMac(box)
	// A laptop that is told of lost changes would upload this file again instead of deleting it.
	d.changeFile(box, "DELETE", obsoleteFile, "")

	change()

	d.laptop.checkSync(box)
	if d.laptop.read(obsoleteFile) != "" {
		d.t.Errorf("at box %d, the laptop has kept a deleted file", box)
	}
	for i := range d.boxes {
		d.laptop.checkTransfersNothing(i)
		if transfers := d.syncMac(i); len(transfers) > 0 {
			d.t.Errorf("at box %d, the Mac sends %q", i, transfers)
		}
		d.vdirsyncer.checkSync(i)
		d.phone.checkChanges(i)
	}
	other := (box + 1) % len(d.boxes)
	d.checkEditsSync(box, other)
	d.checkEventsSync(box, other)
}

// checkEditsSync checks that edits travel in both directions between the laptop, which uses one box, and
// another box.
func (d *userDevices) checkEditsSync(box, other int) {
	d.t.Helper()
	text := fmt.Sprint("edit ", d.round)
	d.laptop.save(editedOnLaptop, text)
	d.changeFile(other, "PUT", editedOnServer, text)
	d.waitForFile(box, editedOnServer, text)
	d.laptop.checkSync(box, "GET "+editedOnServer, "PUT "+editedOnLaptop)
	if got := d.laptop.read(editedOnServer); got != text {
		d.t.Errorf("the laptop has %q, want %q", got, text)
	}
	d.waitForFile(other, editedOnLaptop, text)
}

func (d *userDevices) waitForFile(box int, name, content string) {
	d.t.Helper()
	d.retryUntilOK(func() error { return d.newDAVClient(box, d.keeper).checkFiles("", fileContents{name: content}) })
}

// checkEventsSync adds an event with each calendar app. Every box must report only those two for the
// token that the phone had before the change.
func (d *userDevices) checkEventsSync(box, other int) {
	d.t.Helper()
	fromLaptop, fromPhone := fmt.Sprint("laptop", d.round), fmt.Sprint("phone", d.round)
	d.phone.addEvent(box, fromPhone)
	d.vdirsyncer.addEvent(fromLaptop)
	d.vdirsyncer.checkSync(box, fromLaptop, fromPhone)
	for i := range d.boxes {
		d.waitUntil(fmt.Sprint("box ", i, " has the event"), func() bool {
			event := d.newDAVClient(i, d.keeper).requestURL("GET", d.boxes[i].URL()+calendarPath(d.phone.login)+fromLaptop+".ics", "")
			return event.statusCode == http.StatusOK && strings.Contains(event.body, fromLaptop)
		})
		d.phone.checkChanges(i, fromLaptop, fromPhone)
	}
	d.phone.token = d.phone.checkChanges(other, fromLaptop, fromPhone)
}
