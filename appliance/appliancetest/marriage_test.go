//go:build !race || long

package appliancetest_test

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/circle/circlemerge"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/raftnode/fsm/circlestate"
)

func inTwoCircles(t *testing.T, story func(t *testing.T, w *appliancetest.World)) {
	synctest.Test(t, func(t *testing.T) {
		story(t, appliancetest.New(t, appliancetest.Config{Pages: true, Net: p2ptest.Config{Latency: 20 * time.Millisecond}}))
	})
}

// spouse is somebody who is logged in at a box of either circle.
type spouse struct {
	w  *appliancetest.World
	br *appliancetest.Browser
}

func visits(w *appliancetest.World, at *appliancetest.Box, login string) spouse {
	return spouse{w, at.LoggedIn(login)}
}

func (s spouse) Opens(path string) shownPage { return shownPage{s.w, s.br.Get(path)} }

func (s spouse) Posts(path string, fields ...string) shownPage {
	return shownPage{s.w, s.br.Post(path, fields...)}
}

type shownPage struct {
	w *appliancetest.World
	appliancetest.Page
}

func (p shownPage) Text() string {
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(p.Body, " "))), " ")
}

func (p shownPage) Says(texts ...string) shownPage {
	p.w.T.Helper()
	for _, text := range texts {
		if !strings.Contains(p.Text(), text) {
			p.w.T.Fatalf("no %q in %s (%d): %s", text, p.Path, p.Status, p.Text())
		}
	}
	return p
}

func programAt(w *appliancetest.World, at *appliancetest.Box, method, path, body, authorization string) shownPage {
	return shownPage{w, at.Browser().Do(method, path, strings.NewReader(body), "Authorization", authorization)}
}

func basicAuth(login, password string) string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(login, password)
	return r.Header.Get("Authorization")
}

// digestAuth answers the challenge of a page for a GET, as Windows does.
func digestAuth(asked shownPage, login, password, path string) string {
	sum := func(parts ...string) string { return fmt.Sprintf("%x", md5.Sum([]byte(strings.Join(parts, ":")))) }
	_, nonce, _ := strings.Cut(strings.Join(asked.Header.Values("WWW-Authenticate"), " "), `nonce="`)
	nonce, _, _ = strings.Cut(nonce, `"`)
	return fmt.Sprintf(`Digest username=%q, realm=%q, nonce=%q, uri=%q, cnonce="c", nc=00000001, qop=auth, response=%q`,
		login, account.Realm, nonce, path, sum(sum(login, account.Realm, password), nonce, "00000001", "c", "auth", sum("GET", path)))
}

// ownCircle is a box that has begun one, at level 2.
func ownCircle(w *appliancetest.World, name, house, circle, keeper string, at *p2ptest.Spot) *appliancetest.Box {
	b := w.Box(name, house, at)
	b.Found(circle, keeper)
	w.Until(name+" has level 2", time.Minute, func() bool { return b.Node().Level() >= 2 })
	return b
}

// readsSoon waits until a page has a text.
func readsSoon(w *appliancetest.World, v spouse, path, text string) (page shownPage) {
	w.T.Helper()
	for range 90 {
		if page = v.Opens(path); strings.Contains(page.Text(), text) {
			break
		}
		time.Sleep(time.Second)
	}
	return page.Says(text)
}

// proposes has a keeper ask to join, and a keeper there answer when both see the same pictures.
func proposes(w *appliancetest.World, comes, stays *appliancetest.Box, invite, say string) {
	w.T.Helper()
	asks, host := visits(w, comes, comes.Keeper), visits(w, stays, stays.Keeper)
	asks.Posts("/circle/join/ask", "ticket", invite, "password", appliancetest.Password(comes.Keeper)).Says("has to say yes")
	pictures := regexp.MustCompile(`<ol class="pictures">.*</ol>`)
	here := pictures.FindString(readsSoon(w, asks, "/circle/joining", "Are they these?").Body)
	host.Opens("/").Says("asks to join")
	there := host.Opens("/invite/box").Says("Whoever keeps a box can read what lies on it. In their circle that is ", "The person "+comes.Keeper)
	if pictures.FindString(there.Body) != here {
		w.T.Errorf("other pictures at %s than %s", stays.Name, here)
	}
	for _, l := range comes.Marriage().Standing().Engagement.Outlook.Logins {
		there.Says("who comes with it will log in as " + l.Now)
	}
	host.Posts("/invite/circle/answer", "which", string(comes.ID()), "say", say)
}

// followsInto waits until a box has ended to change its circle, and starts it again after a power cut.
func followsInto(w *appliancetest.World, b, into *appliancetest.Box) {
	w.T.Helper()
	w.Until(b.Name+" follows", 2*time.Minute, func() bool { return len(b.Log.Lines("box follows its circle")) > 0 })
	b.Crash()
	b.Start()
	if got, want := b.Circle().Roster().Circle(), into.Circle().Roster().Circle(); got != want {
		w.T.Fatalf("%s is in circle %s, want %s", b.Name, got, want)
	}
}

func accountIDAt(t *testing.T, b *appliancetest.Box, login string) ident.AccountID {
	a, err := b.Circle().Account(login)
	if err != nil {
		t.Fatal(err)
	}
	return a.ID
}

// Two friends have each begun a circle with one box. Both call their house Home, and each has a Robin. They become
// one circle by the pages, the house of the one who came burns, and nothing is lost.
func TestTwoFriendsMarryTheirCircles(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak := ownCircle(w, "oak", "Home", "Hens", "ada", w.Net.Spot())
		mill := ownCircle(w, "mill", "Home", "Ducks", "bert", w.Net.Router(p2ptest.PortRestricted).Spot())
		oak.AddAccount("robin")
		oak.AddAccount("dora")
		mill.AddAccount("dora") // with the same password
		theirRobin := circle.Person{Login: "robin", FullName: "Robin Duck", Password: "a pond in the rain"}
		robin, err := mill.Circle().AddAccount(t.Context(), accountIDAt(t, mill, "bert"), theirRobin)
		if err != nil {
			t.Fatal(err)
		}
		device, phone := account.NewDevice("robin", "phone")
		if _, err := mill.Node().Command(t.Context(), circlestate.Command{AddDevice: &circlestate.AddDevice{Account: robin.ID, Device: device}}); err != nil {
			t.Fatal(err)
		}
		photo := random(1, 300_000)
		oak.Write("ada", "/hens.jpg", random(2, 300_000))
		mill.Write("bert", "/ducks.jpg", []byte("an older version"))
		mill.Write("bert", "/ducks.jpg", photo)
		bert, invite := visits(w, mill, "bert"), oak.Invite()
		programAt(w, mill, "PUT", "/remote.php/dav/files/robin/pond.txt", "quack", basicAuth("robin", phone))

		bert.Opens("/p").Says("Make one circle of the two")
		bert.Posts("/circle/join", "ticket", mill.Invite()).Says("from this very circle")
		bert.Posts("/circle/join", "ticket", invite).Says("Ducks joins Hens", "which is called Hens", "Robin Duck will log in as robin2",
			"The house Home will be called Home 2", "In their circle that is The person ada")
		bert.Posts("/circle/join/ask", "ticket", invite, "password", "not his password").Says("Ducks joins Hens")
		if len(oak.Marriage().Suitors()) > 0 || mill.Marriage().Standing().Stage != circlemerge.Single {
			t.Fatal("somebody is asked without a keeper's word")
		}
		proposes(w, mill, oak, invite, "no")
		readsSoon(w, bert, "/circle/joining", "Your friend said no")
		proposes(w, mill, oak, invite, "yes")
		mill.Write("bert", "/meanwhile.txt", []byte("written while it happens"))
		followsInto(w, mill, oak)
		visits(w, mill, "bert").Opens("/circle/joining").Says("Welcome to Hens")
		mill.Holds("bert", "/ducks.jpg", photo)
		w.AwaitComplete(2, 3*time.Minute)
		mill.Holds("ada", "/hens.jpg", random(2, 300_000))
		visits(w, mill, "dora").Opens("/").Says("Somebody else was called dora, too", "log out, and in as dora2")
		if _, err := oak.Accounts().ChangePassword(t.Context(), accountIDAt(t, oak, "robin"), theirRobin.Password, "taken from a namesake"); !errors.Is(err, account.ErrWrong) {
			t.Errorf("one Robin's password counts for the other: %v", err)
		}

		mill.Burn()
		time.Sleep(15 * time.Second)
		if err := oak.Circle().TakeOver(t.Context(), []string{"Home 2"}, "ada", appliancetest.Password("ada")); err != nil {
			t.Fatal(err)
		}
		oak.Holds("bert", "/ducks.jpg", photo)
		oak.Holds("bert", "/meanwhile.txt", []byte("written while it happens"))
		files, _ := oak.Files(t.Context(), "bert")
		if versions, err := files.Versions(t.Context(), "/ducks.jpg"); err != nil || len(versions) != 2 {
			t.Errorf("%d versions, %v", len(versions), err)
		}
		ours := visits(w, oak, "robin")
		ours.Opens("/circle").Says("The circle Ducks has joined Hens")
		const pond = "/dav/robin/pond.txt"
		programAt(w, oak, "GET", "/remote.php/dav/files/robin/pond.txt", "", basicAuth("robin", phone)).Says("quack")
		programAt(w, oak, "GET", pond, "", basicAuth("robin", phone)).Says("quack")
		programAt(w, oak, "GET", pond, "", digestAuth(programAt(w, oak, "GET", pond, "", ""), "robin", phone, pond)).Says("quack")
		if got := programAt(w, oak, "GET", pond, "", basicAuth("robin", appliancetest.Password("robin"))); got.Status != http.StatusNotFound {
			t.Errorf("the other Robin gets %d", got.Status)
		}
		ours.Posts("/login", "login", "robin", "password", theirRobin.Password).Says("You log in as robin2 now")
	})
}

// The inviter goes dark while the records are closed. Files go on, people are told, and all goes on when it is back.
func TestAMarriageOutlastsPowerCuts(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak := ownCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.Spot())
		mill := ownCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.Spot())
		proposes(w, mill, oak, oak.Invite(), "yes")
		for mill.Marriage().Standing().Stage != circlemerge.Moving {
			time.Sleep(5 * time.Millisecond)
		}
		oak.Crash()
		mill.Crash()
		mill.Start()
		mill.Write("bert", "/meanwhile.txt", []byte("written while it waits"))
		ctx, end := context.WithTimeout(t.Context(), time.Minute)
		defer end()
		_, err := mill.Circle().AddAccount(ctx, accountIDAt(t, mill, "bert"), appliancetest.PersonOf("late"))
		if no, ok := errors.AsType[*circle.RefusedError](err); !ok || no.Code != circlestate.Moving {
			t.Errorf("an account while the records are closed: %v", err)
		}
		visits(w, mill, "bert").Posts("/circle/joining/no").Says("It is too late for that", "Ducks is joining Hens")
		oak.Start()
		followsInto(w, mill, oak)
		oak.Shows("bert", "/meanwhile.txt", []byte("written while it waits"), 2*time.Minute)
	})
}

// What stands in the way is said before anybody is asked.
func TestWhyCirclesDoNotMarry(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak := ownCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.Spot())
		mill := ownCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.Spot())
		bert, invite := visits(w, mill, "bert"), oak.Invite()
		look := func() shownPage { return bert.Posts("/circle/join", "ticket", invite) }
		bert.Posts("/circle/join", "ticket", "a line of nothing").Says("The line from your friend")
		for range circle.MaxPeople - 1 {
			if _, err := oak.Circle().InviteAccount(t.Context(), accountIDAt(t, oak, "ada"), "", "A Guest"); err != nil {
				t.Fatal(err)
			}
		}
		look().Says("more than 100 people", "Nothing was changed")
		oak.Stop()
		look().Says("does not answer")
	})
}
