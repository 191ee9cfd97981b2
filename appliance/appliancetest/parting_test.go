//go:build !race || long

package appliancetest_test

import (
	"archive/zip"
	"encoding/base64"
	"html"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/p2p/p2ptest"
)

// village is a circle with pages, in which robin keeps no box.
type village struct {
	*appliancetest.World
	t *testing.T
}

// inVillage runs a test with a house for each keeper.
func inVillage(t *testing.T, keepers []string, fn func(v village, boxes []*appliancetest.Box)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}, Pages: true})
		for i, keeper := range keepers {
			name := []string{"Mill", "Oak", "Elm", "Ash"}[i]
			if b := w.Box(strings.ToLower(name), name+" Lane", w.Net.Spot()); i == 0 {
				b.Found("Henhouse", keeper)
			} else {
				b.Join(w.Boxes()[0], keeper)
			}
		}
		first := w.Boxes()[0]
		first.AddAccount("robin")
		w.AwaitComplete(min(len(keepers), 3), 5*time.Minute)
		first.Write("robin", "/before.txt", []byte("from before"))
		w.Until("level 2", time.Minute, func() bool {
			return !slices.ContainsFunc(w.Boxes(), func(b *appliancetest.Box) bool { return b.Node().Level() < 2 })
		})
		fn(village{w, t}, w.Boxes())
	})
}

// reader is somebody who is logged in at a box, and read is a page that they got.
type (
	reader struct {
		t *testing.T
		*appliancetest.Browser
	}
	read struct {
		t *testing.T
		appliancetest.Page
	}
)

func (v village) logsIn(b *appliancetest.Box, login string) reader {
	return reader{v.t, b.LoggedIn(login)}
}

func (r reader) opens(path string) read { return read{r.t, r.Get(path)} }

func (r reader) posts(path string, pairs ...string) read { return read{r.t, r.Post(path, pairs...)} }

// signs posts a form with somebody's password.
func (r reader) signs(path, login string, pairs ...string) read {
	return r.posts(path, append(pairs, "password", appliancetest.Password(login))...)
}

func (r read) text() string {
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(r.Body, " "))), " ")
}

func (r read) says(texts ...string) read {
	r.t.Helper()
	for _, text := range texts {
		if !strings.Contains(r.text(), text) {
			r.t.Fatalf("%s (%d) does not say %q: %s", r.Path, r.Status, text, r.text())
		}
	}
	return r
}

// awaits waits until a page has a text.
func (v village) awaits(who reader, path, text string) {
	v.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !strings.Contains(who.opens(path).text(), text) && time.Now().Before(end); {
		time.Sleep(2 * time.Second)
	}
	who.opens(path).says(text)
}

// keeps waits until a box has a new file of robin's kept in so many houses.
func (v village) keeps(b *appliancetest.Box, path string, houses int) {
	v.t.Helper()
	v.Until(b.Name+" decides, and has its copies", 3*time.Minute, func() bool {
		r, err := b.Watch().Report(v.t.Context())
		s, _ := r.Space("robin")
		return err == nil && !b.Node().Apart() && s.Complete() && len(s.Houses) == houses && s.Deciding == houses
	})
	if a := b.Write("robin", path, []byte(path)); a.Kept < houses {
		v.t.Errorf("%s is kept in %d houses, want %d", path, a.Kept, houses)
	}
}

func (v village) unzips(seen read, name, want string) {
	v.t.Helper()
	z, err := zip.NewReader(strings.NewReader(seen.Body), int64(len(seen.Body)))
	if err != nil {
		v.t.Fatalf("no zip (%d): %v", seen.Status, err)
	}
	f, err := z.Open(name)
	if err != nil {
		v.t.Fatal(err)
	}
	if got, err := io.ReadAll(f); err != nil || string(got) != want {
		v.t.Errorf("%s in the zip: %q, %v", name, got, err)
	}
}

// Two keepers call a running box stolen. Its keeper logs in at home, reads why, takes her files, and goes on with them.
func TestAKeeperWhoIsThrownOutKeepsHerBox(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo"}, func(v village, boxes []*appliancetest.Box) {
		mill, oak, elm := boxes[0], boxes[1], boxes[2]
		elm.Write("cleo", "/hen.txt", []byte("hers"))
		anna := v.logsIn(mill, "anna")
		text := anna.opens("/circle/gone?box=elm").says("do not call it stolen").text()
		if strings.Index(text, "We go separate ways") > strings.Index(text, "It was stolen") {
			v.t.Errorf("stolen is offered first: %s", text)
		}
		anna.signs("/circle/gone", "anna", "box", "elm", "fate", "stolen", "confirm", "Elm Lane").says("One more keeper")
		time.Sleep(time.Second)
		v.logsIn(oak, "bela").signs("/circle/gone", "bela", "box", "elm", "fate", "stolen", "confirm", "Elm Lane").says("shut out")

		time.Sleep(10 * time.Second)
		elm.Crash()
		elm.Start()
		cleo := v.logsIn(elm, "cleo")
		cleo.opens("/").says("This box was reported as stolen.", "stays in this house only")
		cleo.opens("/circle").says("The person anna and The person bela", "Take along: Your files", "Go on as a circle of our own", "Begin anew")
		v.unzips(cleo.opens("/zip/cleo/"), "hen.txt", "hers")
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("cleo:"+appliancetest.Password("cleo")))
		if got := elm.Browser().Do(http.MethodGet, "/dav/cleo/hen.txt", nil, "Authorization", basic); got.Body != "hers" {
			v.t.Errorf("her file by WebDAV: %d %s", got.Status, got.Body)
		}
		robin := v.logsIn(elm, "robin")
		robin.opens("/box/out").says("its keeper decides")
		robin.signs("/box/out/own", "robin", "circle", "Mine")
		cleo.posts("/box/out/own", "circle", "Elms", "password", "a thief's guess").says("That is not your password")
		cleo.signs("/box/out/own", "cleo", "circle", "Elms").says("Elms has begun")
		v.keeps(elm, "/alone.txt", 1)
		elm.Holds("cleo", "/hen.txt", []byte("hers"))
		elm.AddAccount("dora")
		if member(v.t, mill, elm.ID()) {
			v.t.Error("it is back")
		}
	})
}
