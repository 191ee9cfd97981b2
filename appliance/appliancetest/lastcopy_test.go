//go:build !race || long

package appliancetest_test

import (
	"archive/zip"
	"encoding/base64"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
	"redhen/provision/p2p/p2ptest"
	"redhen/raftnode/fsm/circlestate"
)

// noticeDay is how long a day of a notice takes in these tests.
const noticeDay = 24 * 30 * time.Millisecond

// hosts are houses with pages, and an account without a box: zoe, who has a photo.
type hosts struct {
	*appliancetest.World
	keepers map[*appliancetest.Box]visitor
	photo   []byte
}

func withHosts(t *testing.T, n int, fn func(t *testing.T, h hosts, boxes []*appliancetest.Box)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 5 * time.Millisecond}, Pages: true, NoticeHour: noticeDay / 24})
		h := hosts{w, map[*appliancetest.Box]visitor{}, random(1, 50_000)}
		oak := w.Box("oak", "Oak Street", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		for _, names := range [][3]string{{"mill", "Mill Lane", "bert"}, {"hill", "Hill Top", "carl"}}[:n-1] {
			w.Box(names[0], names[1], w.Net.Spot()).Join(oak, names[2])
		}
		oak.AddAccount("zoe")
		w.AwaitComplete(n, 5*time.Minute)
		oak.Write("zoe", "/photo", h.photo)
		fn(t, h, w.Boxes())
	})
}

// visitor is somebody who is logged in, and sighted what they were answered.
type (
	visitor struct {
		*appliancetest.Browser
		t     testing.TB
		login string
	}
	sighted struct {
		appliancetest.Page
		by visitor
	}
)

func (h hosts) visit(b *appliancetest.Box, login string) visitor {
	return visitor{b.LoggedIn(login), h.T, login}
}

func (v visitor) opens(path string) sighted { return sighted{v.Get(path), v} }

func (v visitor) posts(path string, form ...string) sighted { return sighted{v.Post(path, form...), v} }

// runs is a program that was just started: it has the password, and no cookie.
func (v visitor) runs(method, path, body string, header ...string) sighted {
	secret := base64.StdEncoding.EncodeToString([]byte(v.login + ":" + appliancetest.Password(v.login)))
	return sighted{v.At.Browser().Do(method, path, strings.NewReader(body), append(header, "Authorization", "Basic "+secret)...), v}
}

func (s sighted) text() string {
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(s.Body, " "))), " ")
}

func (s sighted) says(texts ...string) sighted {
	s.by.t.Helper()
	for _, text := range texts {
		if !strings.Contains(s.text(), text) {
			s.by.t.Fatalf("%s at %s does not read %q in (%d): %s", s.by.login, s.by.At.Name, text, s.Status, s.text())
		}
	}
	return s
}

func (h hosts) keeperOf(b *appliancetest.Box) visitor {
	if h.keepers[b].Browser == nil {
		h.keepers[b] = h.visit(b, b.Keeper)
	}
	return h.keepers[b]
}

// ticks has a keeper tick all keepers under "My box", and these people.
func (h hosts) ticks(b *appliancetest.Box, people ...string) sighted {
	var form []string
	for _, login := range append(people, "ada", "bert", "carl") {
		form = append(form, "hold", login)
	}
	return h.keeperOf(b).posts("/box", form...)
}

func (h hosts) report(at *appliancetest.Box) (status.Report, status.Space) {
	r, err := at.Watch().Report(h.T.Context())
	must(h.T, err)
	s, _ := r.Space("zoe")
	return r, s
}

// after lets days pass, and checks how many copies are under notice then.
func (h hosts) after(days time.Duration, at *appliancetest.Box, going int) {
	h.T.Helper()
	time.Sleep(days * noticeDay) // simulated
	if _, s := h.report(at); len(s.Going) != going || s.Lost {
		h.T.Fatalf("after %d days: %+v, want %d copies under notice", days, s, going)
	}
}

// untilLost waits, for two weeks at most: the circle looks every few seconds, which are days here.
func (h hosts) untilLost(at *appliancetest.Box) {
	h.T.Helper()
	h.Until("it is lost", 14*noticeDay, func() bool { _, s := h.report(at); return s.Lost })
}

const fingerprint = `<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns"><d:prop><oc:data-fingerprint/></d:prop></d:propfind>`

func desktopList(v visitor) sighted {
	return v.runs("PROPFIND", "/remote.php/dav/files/zoe/", fingerprint, "Depth", "1", "User-Agent", "Mozilla/5.0 (Linux) mirall/3.7.3")
}

func saysLostAtEveryDoor(t *testing.T, zoe visitor) {
	t.Helper()
	for door, answer := range map[string]sighted{
		"files":  zoe.opens("/files/zoe"),
		"photos": zoe.opens("/photos"),
		"WebDAV": zoe.runs("PROPFIND", "/dav/zoe/", "", "Depth", "1"),
		"upload": zoe.runs("PUT", "/dav/zoe/new", "new"),
		"app":    desktopList(zoe),
		"phone":  zoe.runs("PROPFIND", "/remote.php/dav/files/zoe/", "", "Depth", "1", "User-Agent", "Mozilla/5.0 (Android) Nextcloud-android/3.29.0"),
	} {
		if answer.Status != http.StatusServiceUnavailable || !strings.Contains(answer.text(), "No house has these files any more.") {
			t.Errorf("%s: %d %.300s", door, answer.Status, answer.text())
		}
	}
}

func inZip(t *testing.T, s sighted) (names []string) {
	z, err := zip.NewReader(strings.NewReader(s.Body), int64(len(s.Body)))
	must(t, err)
	for _, f := range z.File {
		names = append(names, f.Name)
	}
	return names
}

// All refuse zoe. She reads of it after 40 days, has 30 more, and begins anew when a keeper thinks better of it.
func TestTheLastCopyGoesThirtyDaysAfterItsPersonHasRead(t *testing.T) {
	withHosts(t, 2, func(t *testing.T, h hosts, boxes []*appliancetest.Box) {
		oak, mill := boxes[0], boxes[1]
		zoe := h.visit(mill, "zoe")
		before := desktopList(zoe).says("redhen").text()
		h.ticks(oak).says("Your box still keeps the files of The person zoe", "30 days after their owner has read of it, whichever comes first")
		h.ticks(mill).says("Your box keeps one of the last copies of the files of The person zoe, against your word")
		h.keeperOf(mill).opens("/").says("Your box keeps one of the last copies of the files of The person zoe")
		h.after(40, oak, 2)
		if text := zoe.opens("/").says("All yours will be lost on", "No house will keep your files", "in 30 days", "Download everything").text(); strings.Contains(text, "hatch") {
			t.Errorf("eggs under a notice: %s", text)
		}
		zoe.opens("/files/zoe").says("No house will go on keeping what is here.", "See what to do")
		if names := inZip(t, zoe.opens("/going/zip")); !slices.Contains(names, "zoe/photo") {
			t.Errorf("everything: %q", names)
		}
		h.after(29, oak, 2)
		if r, _ := h.report(oak); r.Safe != status.No {
			t.Errorf("safe: %s. %s", r.Safe, r.Sentence)
		}
		h.untilLost(mill)
		saysLostAtEveryDoor(t, zoe)
		home := zoe.opens("/").says("All yours is lost", "the notice for the last copy has run out", "Begin anew", "Nothing can be shown")
		tells(t, home.Page, http.StatusOK, "data-lost") // which hides "Add photos"
		h.keeperOf(oak).opens("/box").says("They can begin anew once you tick them.")
		zoe.posts("/lost/zoe").says("First a house must be willing")
		if s := h.keeperOf(oak).posts("/lost/zoe"); s.Status != http.StatusNotFound {
			t.Errorf("a keeper begins anew for zoe: %d", s.Status)
		}
		h.ticks(oak, "zoe")
		zoe.posts("/lost/zoe").says("It has begun anew")
		if now := desktopList(zoe); now.Status != http.StatusMultiStatus || now.text() == before || !strings.Contains(now.text(), "anew") {
			t.Errorf("a desktop app that was off meanwhile hears %d %s", now.Status, now.text())
		}
		mill.Write("zoe", "/new", h.photo)
		zoe.posts("/lost/zoe").says("There is nothing to begin anew")
		oak.Holds("zoe", "/new", h.photo)
	})
}

// A member of zoe's album is told, and begins no notice by reading. A tick ends it; the next one waits 60 days and lasts 30.
func TestANoticeThatNobodyReadsBeginsAfterSixtyDays(t *testing.T) {
	withHosts(t, 1, func(t *testing.T, h hosts, boxes []*appliancetest.Box) {
		oak := boxes[0]
		oak.AddAccount("mia")
		h.share(oak, "Hens")
		h.ticks(oak, "mia")
		h.after(80, oak, 1)
		h.ticks(oak, "mia", "zoe")
		h.after(20, oak, 0)
		h.ticks(oak, "mia")
		h.keeperOf(oak).opens("/").says("Your box keeps the last copy of")
		mia := h.visit(oak, "mia")
		mia.opens("/").says("No house will keep", "Hens", "30 days after their owner has read of it", "Download everything")
		if names := inZip(t, mia.opens("/going/zip")); !slices.Equal(names, []string{"Hens/"}) {
			t.Errorf("what mia may download: %q", names)
		}
		if text := h.keeperOf(oak).opens("/circle").says("albums of The person zoe").text(); strings.Contains(text, "Hens ") {
			t.Errorf("a keeper reads the title: %s", text)
		}
		h.after(89, oak, 1)
		oak.Holds("zoe", "/photo", h.photo)
		h.untilLost(oak)
		mia.opens("/circle").says("none was willing to keep them")
	})
}

// share makes an album of zoe's, with mia in it.
func (h hosts) share(at *appliancetest.Box, title string) {
	zoe, err := at.Circle().Account("zoe")
	must(h.T, err)
	mia, err := at.Circle().Account("mia")
	must(h.T, err)
	s := circlestate.Space{ID: 700, Name: circlestate.AlbumName(700), Title: title, Owner: zoe.ID, Members: []circlestate.Member{{Account: mia.ID, May: circlestate.Look}}}
	first, err := at.Node().First(s.ID, s.Owner, 0)
	must(h.T, err)
	_, err = at.Node().Command(h.T.Context(), circlestate.Command{CreateSpace: &circlestate.NewSpace{Space: s, Replicas: first}})
	must(h.T, err)
}

// Two keepers refuse zoe, their notice runs out, and the third house is given up: all are told each time. She begins anew,
// and when that box comes home, so do her files.
func TestRefusedByTwoAndGoneAtTheThird(t *testing.T) {
	withHosts(t, 3, func(t *testing.T, h hosts, boxes []*appliancetest.Box) {
		oak, mill, hill := boxes[0], boxes[1], boxes[2]
		zoe, gone := h.visit(oak, "zoe"), hill.ID()
		h.ticks(oak)
		h.Until("the first copy goes at once", time.Minute, func() bool { _, s := h.report(oak); return s.Copies == 2 })
		h.ticks(mill)
		zoe.opens("/").says("Backed up in 2 houses.", "only Hill Top keeps it", "The copy at Mill Lane is removed on", "in 30 days")
		h.Until("one house is left", time.Minute, func() bool { _, s := h.report(oak); return s.Copies == 1 && s.Last != "" })
		time.Sleep(10 * time.Second) // simulated; Mill Lane hears that it is counted no more
		zoe.opens("/").says("All yours is in one house only: Hill Top.")

		hill.Spot.Cut(true)
		time.Sleep(15 * time.Second)
		h.keeperOf(oak).opens("/circle/gone?box=hill").says("Hill Top may have the only copy of the files of The person zoe")
		for _, b := range boxes[:2] {
			h.keeperOf(b).posts("/circle/gone", "box", "hill", "confirm", "Hill Top", "password", appliancetest.Password(b.Keeper))
		}
		h.untilLost(oak)
		saysLostAtEveryDoor(t, zoe)
		h.ticks(oak, "zoe")
		h.ticks(mill, "zoe")
		zoe.opens("/lost/zoe").says("If the old box does come back")
		zoe.posts("/lost/zoe").says("It has begun anew")
		oak.Write("zoe", "/new", h.photo)

		hill.Spot.Cut(false)
		h.Until("somebody lets it in", 5*time.Minute, func() bool {
			return slices.ContainsFunc(boxes, func(b *appliancetest.Box) bool { return b.Home().LetIn(t.Context(), gone) == nil })
		})
		oak.Shows("zoe", "/photo", h.photo, 5*time.Minute)
		hill.Shows("zoe", "/new", h.photo, 5*time.Minute)
	})
}
