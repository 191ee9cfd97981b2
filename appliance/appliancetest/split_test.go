package appliancetest_test

import (
	"archive/zip"
	"encoding/base64"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier"
)

// webCircleEnv is a circle with the web UI enabled. The user robin has an account but no box.
type webCircleEnv struct {
	*appliancetest.Env
	t *testing.T
}

// withWebCircle runs fn in simulated time with a circle that has one house for each of the given
// keepers.
func withWebCircle(t *testing.T, keepers []string, fn func(v webCircleEnv, boxes []*appliancetest.Box)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}, EnableWebUI: true})
		for i, keeper := range keepers {
			name := []string{"Mill", "Oak", "Elm", "Ash"}[i]
			if b := w.StartBox(strings.ToLower(name), name+" Lane", w.Net.AddMachine()); i == 0 {
				b.CreateCircle("Henhouse", keeper)
			} else {
				b.Join(w.Boxes()[0], keeper)
			}
		}
		first := w.Boxes()[0]
		first.AddAccount("robin")
		w.WaitForReplication(min(len(keepers), 3), 5*time.Minute)
		first.MustWrite("robin", "/before.txt", []byte("from before"))
		w.WaitSettled()
		fn(webCircleEnv{w, t}, w.Boxes())
	})
}

// webSession is the browser of a user who is logged in on a box. A webPage is a response that such
// a user received.
type (
	webSession struct {
		t *testing.T
		*appliancetest.Browser
	}
	webPage struct {
		t *testing.T
		pagetest.Response
	}
)

func (e webCircleEnv) logIn(b *appliancetest.Box, login string) webSession {
	return webSession{e.t, b.LoggedInBrowser(login)}
}

func (s webSession) getPage(path string) webPage { return webPage{s.t, s.Get(path)} }

func (s webSession) postForm(path string, fields ...string) webPage {
	return webPage{s.t, s.PostForm(path, fields...)}
}

// postWithPassword submits a form together with the password of the given user.
func (s webSession) postWithPassword(path, login string, fields ...string) webPage {
	return s.postForm(path, append(fields, "password", appliancetest.PasswordFor(login))...)
}

func (p webPage) plainText() string {
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(p.Body, " "))), " ")
}

func (p webPage) mustContain(texts ...string) webPage {
	p.t.Helper()
	for _, text := range texts {
		if !strings.Contains(p.plainText(), text) {
			p.t.Fatalf("%s (%d) does not say %q: %s", p.FinalPath, p.StatusCode, text, p.plainText())
		}
	}
	return p
}

// waitForPageText reloads a page until it contains the text, and stops the test after two minutes.
func (e webCircleEnv) waitForPageText(session webSession, path, text string) {
	e.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !strings.Contains(session.getPage(path).plainText(), text) && time.Now().Before(deadline); {
		time.Sleep(2 * time.Second)
	}
	session.getPage(path).mustContain(text)
}

// checkDurableWrite waits until box b can commit writes and robin's space is replicated in the
// given number of houses. It then checks that a new file is durable in that many houses.
func (e webCircleEnv) checkDurableWrite(b *appliancetest.Box, path string, houses int) {
	e.t.Helper()
	e.WaitUntil(b.Name+" decides, and has its copies", 3*time.Minute, func() bool {
		r, err := b.StatusMonitor().Report(e.t.Context())
		s, _ := r.SpaceByName("robin")
		return err == nil && !b.RaftNode().Partitioned() && s.IsComplete() && len(s.HousesWithCompleteCopy) == houses && s.VotingHouseCount == houses
	})
	if a := b.MustWrite("robin", path, []byte(path)); a.DurableCopyCount < houses {
		e.t.Errorf("%s is kept in %d houses, want %d", path, a.DurableCopyCount, houses)
	}
}

func (e webCircleEnv) checkZipEntry(response webPage, name, want string) {
	e.t.Helper()
	z, err := zip.NewReader(strings.NewReader(response.Body), int64(len(response.Body)))
	if err != nil {
		e.t.Fatalf("no zip (%d): %v", response.StatusCode, err)
	}
	f, err := z.Open(name)
	if err != nil {
		e.t.Fatal(err)
	}
	if got, err := io.ReadAll(f); err != nil || string(got) != want {
		e.t.Errorf("%s in the zip: %q, %v", name, got, err)
	}
}

// TestStolen_RemovedKeeperKeepsBoxAndFiles lets two keepers report a running box as stolen. The
// keeper of that box must still be able to log in at home, read the reason, download her files, and
// continue with them in a circle of her own.
func TestStolen_RemovedKeeperKeepsBoxAndFiles(t *testing.T) {
	testtier.LongOnly(t)
	withWebCircle(t, []string{"anna", "bela", "cleo"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		mill, oak, elm := boxes[0], boxes[1], boxes[2]
		elm.MustWrite("cleo", "/hen.txt", []byte("hers"))
		anna := v.logIn(mill, "anna")
		text := anna.getPage("/circle/gone?box=elm").mustContain("don’t report it as stolen").plainText()
		if i := strings.Index(text, "Split the circle"); i < 0 || i > strings.Index(text, "Stolen or in the wrong hands") {
			v.t.Errorf("stolen is offered first: %s", text)
		}
		anna.postWithPassword("/circle/gone", "anna", "box", "elm", "fate", "stolen", "confirm", "Elm Lane").mustContain("1 more keeper needs to confirm")
		time.Sleep(time.Second)
		bela := v.logIn(oak, "bela")
		bela.getPage("/circle/gone?box=elm").mustContain("Once enough keepers report it as stolen")
		bela.postWithPassword("/circle/gone", "bela", "box", "elm", "fate", "stolen", "confirm", "Elm Lane").mustContain("is permanently blocked from the circle")

		time.Sleep(10 * time.Second)
		elm.Crash()
		elm.Start()
		cleo := v.logIn(elm, "cleo")
		cleo.getPage("/").mustContain("This box was reported as stolen.", "is only stored in this house")
		cleo.getPage("/circle").mustContain("The person anna and The person bela", "Download: Your files", "Start your own circle", "Erase this box and set it up as new")
		v.checkZipEntry(cleo.getPage("/zip/cleo/"), "hen.txt", "hers")
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("cleo:"+appliancetest.PasswordFor("cleo")))
		if got := elm.NewBrowser().Do(http.MethodGet, "/dav/cleo/hen.txt", nil, "Authorization", basic); got.Body != "hers" {
			v.t.Errorf("her file by WebDAV: %d %s", got.StatusCode, got.Body)
		}
		robin := v.logIn(elm, "robin")
		robin.getPage("/box/out").mustContain("Only this box’s keeper can start a new circle")
		robin.postWithPassword("/box/out/own", "robin", "circle", "Mine")
		cleo.postForm("/box/out/own", "circle", "Elms", "password", "a thief's guess").mustContain("Wrong password")
		cleo.postWithPassword("/box/out/own", "cleo", "circle", "Elms").mustContain("Elms was created with all your existing data")
		v.checkDurableWrite(elm, "/alone.txt", 1)
		elm.MustHaveFile("cleo", "/hen.txt", []byte("hers"))
		elm.AddAccount("dora")
		if isActiveMember(v.t, mill, elm.ID()) {
			v.t.Error("it is back")
		}
	})
}
