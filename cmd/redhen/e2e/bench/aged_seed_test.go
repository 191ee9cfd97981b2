//go:build bench

package bench

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
)

// What a household gains in one year.
const (
	photosPerYear = 10_000
	eventsPerYear = 1000
	albumsPerYear = 20
	sharesPerYear = 20
	peoplePerYear = 5
)

// These numbers do not grow, so that a page shows equally many rows in both households.
const (
	photosPerAlbum  = 10
	favouriteCount  = 20
	invoiceCount    = 10  // the shared documents that the recipient's search finds
	lettersPerOwner = 100 // they fill the list of recent files
)

const year = 365 * 24 * time.Hour

// seedHousehold fills dir with the state of a stopped box that Anna has used for some years. She
// shares her albums, folders and files with Ben.
func seedHousehold(t *testing.T, dir string, years int) {
	b := startBlankBox(t, newTestNetwork(t, 1).houses[0], *programFlag, dir)
	keeper := boxapi.KeeperCredentials{Login: "anna", Password: testPassword}
	must(t, boxapi.CreateCircle.Run(t.Context(), b.Client, boxapi.CreateCircleRequest{
		CircleName: "Hens", HouseName: "Mill", BoxName: "mill", KeeperCredentials: keeper,
	}))
	h := &agedHousehold{testBox: b, years: years}
	h.anna = h.logIn(t, "anna")
	h.anna.writeLetters(t)
	annasState := b.spaceStatePath(t)

	h.addPeople(t)
	h.logInAsBen(t)
	h.ben.writeLetters(t)
	h.addAlbums(t)
	h.anna.send(t, "MKCOL", h.anna.davPath("Docs"), "")
	for range years * sharesPerYear {
		h.shareDocument(t)
	}
	for range favouriteCount {
		h.markFavourite(t)
	}
	b.Stop()

	h.generatePhotosAndEvents(t, annasState)
	b.startProcess(t)
	h.waitUntilReady(t)
	h.anna.send(t, http.MethodGet, "/files/anna?q="+unmatchedQuery, "") // a search starts the indexing of names
	b.process().waitUntilIdle(t)
	b.Stop()
}

func (u agedUser) writeLetters(t *testing.T) {
	u.putMany(t, "Letters", lettersPerOwner, 100, u.putFile)
}

func (h *agedHousehold) addPeople(t *testing.T) {
	for n := 1; n < h.years*peoplePerYear; n++ {
		login := fmt.Sprint("person", n)
		if n == 1 {
			login = "ben"
		}
		_, err := boxapi.AddAccount.Call(t.Context(), h.Client, boxapi.AddAccountRequest{Login: login, FullName: login, Password: testPassword})
		must(t, err)
	}
}

// addAlbums uploads the photos that are in albums, and creates the albums on the web pages.
func (h *agedHousehold) addAlbums(t *testing.T) {
	h.anna.send(t, "MKCOL", h.anna.davPath("Camera"), "")
	for album := range h.years * albumsPerYear {
		form := url.Values{
			"title":                  {fmt.Sprint("Trip ", album)},
			"key":                    {rand.Text()},
			"who":                    {string(h.benID)},
			"may-" + string(h.benID): {"add"},
		}
		var uploads errgroup.Group
		for i := range photosPerAlbum {
			n := album*photosPerAlbum + i
			form.Add("pick", "/Camera/"+photoName(n))
			uploads.Go(func() error { return h.putPhoto(n) })
		}
		must(t, uploads.Wait())
		h.anna.post(t, "/albums/show", form)
	}
}

// generatePhotosAndEvents writes the remaining photos and all events into the state of the stopped box.
func (h *agedHousehold) generatePhotosAndEvents(t *testing.T, state string) {
	defer debug.FreeOSMemory()
	first := h.years * albumsPerYear * photosPerAlbum
	photos := h.years*photosPerYear - first
	now := time.Now()
	takenAt := func(n int) time.Time { return now.Add(-time.Duration(photos-n) * (year / photosPerYear)) }
	versions, err := raftnodetest.AddFilesToState(state, photos+h.years*eventsPerYear, func(n int) raftnodetest.GeneratedFile {
		if n < photos {
			return raftnodetest.GeneratedFile{Folder: "Camera", Name: photoName(first + n), Content: photoStub(first + n), AddedAt: takenAt(n)}
		}
		event := n - photos
		return raftnodetest.GeneratedFile{Folder: "Calendars/Personal", Name: fmt.Sprint(event, ".ics"), Content: []byte(eventText(event, "Event"))}
	})
	must(t, err)
	h.fillThumbnailStore(t, state, versions[:photos], takenAt)
}

func photoName(n int) string { return fmt.Sprintf("IMG_%07d.avif", n) }

// photoStub returns the beginning of an AVIF file. A box shows it in the timeline, and spends no time
// on a thumbnail.
func photoStub(n int) []byte {
	return fmt.Appendf(nil, "\x00\x00\x00\x1cftypavif\x00\x00\x00\x00avifmif1miaf\x00\x00\x00\x14free%012d", n)
}

const icalTimeLayout = "20060102T150405Z"

// eventText returns the nth event of a calendar whose events reach from two months ahead into the past.
func eventText(n int, title string) string {
	start := time.Now().UTC().AddDate(0, 2, 0).Truncate(24 * time.Hour).Add(-time.Duration(n) * (year / eventsPerYear))
	return fmt.Sprintf("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:bench\r\nBEGIN:VEVENT\r\nUID:%[1]d\r\nDTSTAMP:%[2]s\r\n"+
		"DTSTART:%[2]s\r\nDURATION:PT30M\r\nSUMMARY:%[3]s %[1]d\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n", n, start.Format(icalTimeLayout), title)
}

// seededDir returns the directory of the given name below $AGED_DIR, or else a temporary one. It calls
// seed unless an earlier run has filled that directory.
func seededDir(t *testing.T, name string, seed func(dir string)) string {
	root := os.Getenv("AGED_DIR")
	if root == "" {
		root = t.TempDir()
	}
	dir := filepath.Join(root, name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	unfinished := dir + statedir.SuffixNew
	must(t, os.RemoveAll(unfinished))
	must(t, os.MkdirAll(unfinished, 0o700))
	seed(unfinished)
	must(t, os.Rename(unfinished, dir))
	return dir
}

// accountID returns the ID of the account with the given login name.
func (b *testBox) accountID(t *testing.T, login string) ident.AccountID {
	accounts, err := boxapi.ListAccounts.Get(t.Context(), b.Client)
	must(t, err)
	for _, a := range accounts {
		if a.Login == login {
			return a.ID
		}
	}
	t.Fatalf("%s has no account", login)
	return ""
}
