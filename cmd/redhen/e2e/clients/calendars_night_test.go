//go:build night

package clients

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
)

// TestThunderbird_SyncsThroughRestartAndFire checks Thunderbird's calendar and address book, which
// both rely on sync tokens.
func TestThunderbird_SyncsThroughRestartAndFire(t *testing.T) {
	if rerunIsolated(t) {
		return
	}
	c := newCircle(t, 3)
	proxy, client := newRecordingProxy(t, c.boxes[0]), c.startThunderbird()
	for _, kind := range collectionKinds() {
		client.connect(c.testAccount(proxy.URL), kind, "Personal")
	}
	c.checkSyncThroughRestartAndFire(client, proxy)
}

// TestVdirsyncer_SyncsThroughRestartAndFire checks vdirsyncer, which compares ETags.
func TestVdirsyncer_SyncsThroughRestartAndFire(t *testing.T) {
	c := newCircle(t, 3)
	proxy := newRecordingProxy(t, c.boxes[0])
	c.checkSyncThroughRestartAndFire(vdirsyncerFolder{newVdirsyncerClient(t, c.testAccount(proxy.URL)), "Personal"}, proxy)
}

// checkSyncThroughRestartAndFire restarts the first box and then destroys it. The client reaches
// that box through the proxy, which afterwards leads to the second house. Before each fault, a
// device at the third house adds, edits and deletes items. The client must receive these changes
// after the fault, and send changes of its own.
func (c *testCircle) checkSyncThroughRestartAndFire(client syncClient, proxy *recordingProxy) {
	other := vdirsyncerFolder{newVdirsyncerClient(c.t, c.testAccount(c.boxes[2].URL())), "Personal"}
	var collections []*syncedCollection
	for _, kind := range collectionKinds() {
		collections = append(collections, c.fillCollection(kind, client, other))
	}
	for _, fault := range []struct {
		name   string
		inject func()
	}{
		{"restart", func() { c.boxes[0].Stop(); c.restartBox(0) }},
		{"fire", func() { c.burnFirstHouse(proxy) }},
	} {
		for _, s := range collections {
			s.change(other, "before the "+fault.name)
		}
		c.waitUntilReplicated(2)
		fault.inject()
		for _, s := range collections {
			s.waitUntilSynced(client)
			s.change(client, "after the "+fault.name)
			s.waitUntilSynced(other, client)
		}
	}
}

// TestSharedCalendar_SurvivesFireAtOwnersHouse has two people edit one calendar. Anna, the owner,
// uses vdirsyncer at the first house, and Mia uses Thunderbird at the second. Mia can also view an
// address book of Anna's. Anna's house burns before Mia has fetched the latest changes.
func TestSharedCalendar_SurvivesFireAtOwnersHouse(t *testing.T) {
	if rerunIsolated(t) {
		return
	}
	c := newCircle(t, 3)
	device, err := boxapi.AddAppPassword.Call(c.ctx, c.boxes[0].Client, boxapi.AddAppPasswordRequest{Login: "anna", Label: "laptop"})
	if err != nil {
		t.Fatal(err)
	}
	session := c.newKeeperSession(t)
	calendarFolder := session.createSharedCollection("/calendar", "Family", "edit")
	bookFolder := session.createSharedCollection("/contacts", "Relatives", "view")
	c.waitUntilReplicated(0)

	proxy := newRecordingProxy(t, c.boxes[0])
	laptop := newVdirsyncerClient(t, davAccount{proxy.URL, "anna", device.Password})
	anna, annaContacts := vdirsyncerFolder{laptop, calendarFolder}, vdirsyncerFolder{laptop, bookFolder}
	mia := c.startThunderbird()
	mia.connect(c.testAccount(c.boxes[1].URL()), kindCalendar, "Family")
	mia.connect(c.testAccount(c.boxes[1].URL()), kindAddressBook, "Relatives")
	calendar, book := c.fillCollection(kindCalendar, anna, mia), c.fillCollection(kindAddressBook, annaContacts, mia)

	calendar.change(mia, "by Mia before the fire")
	calendar.change(anna, "by Anna before the fire")
	book.change(annaContacts, "before the fire")
	calendar.waitUntilSynced(anna)
	c.waitUntilReplicated(0)
	c.burnFirstHouse(proxy)
	calendar.waitUntilSynced(mia, anna)
	book.waitUntilSynced(mia)

	calendar.change(anna, "by Anna after the fire")
	calendar.change(mia, "by Mia after the fire")
	book.change(annaContacts, "after the fire")
	newLaptop := newVdirsyncerClient(t, davAccount{c.boxes[2].URL(), "anna", device.Password})
	calendar.waitUntilSynced(mia, anna, vdirsyncerFolder{newLaptop, calendarFolder})
	book.waitUntilSynced(mia)
}

// createSharedCollection creates a calendar or an address book on the page at sectionPath, and shares
// it with the test user. It returns the name that the collection has in its owner's URLs.
func (s *keeperSession) createSharedCollection(sectionPath, title, access string) string {
	page, _ := s.submit(sectionPath+"/create", url.Values{"title": {title}, "id": {rand.Text()}})
	match := regexp.MustCompile(`action="(` + sectionPath + `/settings\?in=([\w-]+))"`).FindStringSubmatch(page)
	if match == nil {
		s.t.Fatalf("creating %s did not lead to its settings:\n%s", title, page)
	}
	s.submit(match[1], url.Values{"what": {"people"}, "who": {s.userAccountID}, "may-" + s.userAccountID: {access}})
	return match[2]
}

// burnFirstHouse kills the first box for good and points the proxy at the second box, as the
// circle's public name would.
func (c *testCircle) burnFirstHouse(proxy *recordingProxy) {
	c.boxes[0].Kill()
	proxy.setTarget(c.boxes[1])
}

// collectionKind distinguishes calendars from address books. Its values are also the names of
// vdirsyncer's pairs and the prefixes of the actions in testdata/thunderbird.js.
type collectionKind string

const (
	kindCalendar    collectionKind = "calendars"
	kindAddressBook collectionKind = "contacts"
)

func collectionKinds() []collectionKind { return []collectionKind{kindCalendar, kindAddressBook} }

// newItem returns the text of a new event or contact.
func (kind collectionKind) newItem(name string) string {
	if kind == kindAddressBook {
		return "BEGIN:VCARD\r\nVERSION:4.0\r\nUID:" + rand.Text() + "\r\nFN:" + name + "\r\nEND:VCARD\r\n"
	}
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//redhen//test//EN\r\nBEGIN:VEVENT\r\nUID:" + rand.Text() +
		"\r\nDTSTAMP:20260101T000000Z\r\nDTSTART:20300326T180000Z\r\nDTEND:20300326T190000Z\r\nSUMMARY:" + name +
		"\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
}

// syncClient is a real program that syncs at most one calendar and one address book. An item is
// identified by its name: the title of an event or the full name of a contact. Any error that the
// program reports fails the test.
type syncClient interface {
	add(kind collectionKind, name string)
	rename(kind collectionKind, name, newName string)
	remove(kind collectionKind, name string)
	// sync synchronizes once, and returns the names of the items that the program then has.
	sync(kind collectionKind) []string
}

// syncedCollection tracks which items a calendar or an address book should have.
type syncedCollection struct {
	c     *testCircle
	kind  collectionKind
	names []string // the least recently changed item is first
}

// fillCollection adds five items in one client and waits until both clients have them.
func (c *testCircle) fillCollection(kind collectionKind, author, reader syncClient) *syncedCollection {
	s := &syncedCollection{c, kind, []string{"Änne", "Bo & Co", "Cem", "Dara", "Eli"}}
	for _, name := range s.names {
		author.add(kind, name)
	}
	s.waitUntilSynced(author, reader)
	return s
}

// change deletes one item, edits one and adds one in a client, and syncs that client.
func (s *syncedCollection) change(client syncClient, label string) {
	edited, added := "edited "+label, "added "+label
	client.remove(s.kind, s.names[0])
	client.rename(s.kind, s.names[1], edited)
	client.add(s.kind, added)
	client.sync(s.kind)
	s.names = append(s.names[2:], edited, added)
}

// waitUntilSynced syncs each client until it has exactly the expected items.
func (s *syncedCollection) waitUntilSynced(clients ...syncClient) {
	s.c.t.Helper()
	want := slices.Sorted(slices.Values(s.names))
	for _, client := range clients {
		s.c.eventually(fmt.Sprintf("%T has synced its %s", client, s.kind), func(context.Context) error {
			if got := slices.Sorted(slices.Values(client.sync(s.kind))); !slices.Equal(got, want) {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}
}

// vdirsyncerFolder implements syncClient for vdirsyncer's collections with the given folder name.
type vdirsyncerFolder struct {
	*vdirsyncerClient
	folder string
}

var itemNamePattern = regexp.MustCompile(`(?m)^(?:SUMMARY|FN):([^\r\n]*)`)

// items returns the names and the file paths of the local items, in the same order.
func (v vdirsyncerFolder) items(kind collectionKind) (names, paths []string) {
	paths, err := filepath.Glob(filepath.Join(v.dataDir, string(kind), v.folder, "*"))
	v.must(err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		v.must(err)
		match := itemNamePattern.FindSubmatch(text)
		if match == nil {
			v.t.Fatalf("%s has no name:\n%s", path, text)
		}
		names = append(names, string(match[1]))
	}
	return names, paths
}

func (v vdirsyncerFolder) itemPath(kind collectionKind, name string) string {
	names, paths := v.items(kind)
	i := slices.Index(names, name)
	if i < 0 {
		v.t.Fatalf("vdirsyncer has %q, but not %q", names, name)
	}
	return paths[i]
}

func (v vdirsyncerFolder) add(kind collectionKind, name string) {
	file := rand.Text() + map[collectionKind]string{kindCalendar: ".ics", kindAddressBook: ".vcf"}[kind]
	v.must(os.WriteFile(filepath.Join(v.dataDir, string(kind), v.folder, file), []byte(kind.newItem(name)), 0o644))
}

func (v vdirsyncerFolder) rename(kind collectionKind, name, newName string) {
	path := v.itemPath(kind, name)
	text, err := os.ReadFile(path)
	v.must(err)
	v.must(os.WriteFile(path, []byte(strings.ReplaceAll(string(text), ":"+name, ":"+newName)), 0o644))
}

func (v vdirsyncerFolder) remove(kind collectionKind, name string) {
	v.must(os.Remove(v.itemPath(kind, name)))
}

func (v vdirsyncerFolder) sync(kind collectionKind) []string {
	v.runTool("", "vdirsyncer", "sync", string(kind))
	names, _ := v.items(kind)
	return names
}
