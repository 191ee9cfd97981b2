package appliancetest_test

import (
	"archive/zip"
	"encoding/base64"
	"flag"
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
	"redhen/appliance/status"
	"redhen/provision/p2ptest"
	"redhen/raftnode/directory"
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

// startsAgain waits until a box has ended to move into another circle, and starts it, as its program does.
func (v village) startsAgain(b *appliancetest.Box) {
	v.t.Helper()
	v.Until(b.Name+" moves", time.Minute, func() bool { return len(b.Log.Lines("moves to another circle")) > 0 })
	time.Sleep(time.Second)
	b.Stop()
	b.Start()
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

// Four houses become two circles of two. Both go on with everybody's files, each under a new secret, and
// although their boxes are in reach of each other, only what a person chooses goes across.
func TestFourHousesGoSeparateWays(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo", "dora"}, func(v village, boxes []*appliancetest.Box) {
		t, mill, oak, elm, ash := v.t, boxes[0], boxes[1], boxes[2], boxes[3]
		if err := vaultOf(t, elm).Put(t.Context(), "domain/test", []byte("the token")); err != nil {
			t.Fatal(err)
		}
		secret := keysOfSecrets(t, elm)
		anna, bela := v.logsIn(mill, "anna"), v.logsIn(oak, "bela")
		anna.opens("/circle/part").says("Which boxes go their own way?")
		v.awaits(anna, "/circle/part?box=mill&box=oak", "Both sides have everybody’s files.")
		anna.signs("/circle/part", "anna", "box", "mill", "box", "oak").says("One more keeper")
		v.awaits(bela, "/", "Separate ways for Mill Lane and Oak Lane?")
		bela.signs("/circle/part", "bela", "box", "oak", "box", "mill").says("This box and Henhouse go separate ways.", "Go on as a circle of our own")

		v.awaits(anna, "/", "This box and Henhouse go separate ways.")
		mill.Write("robin", "/between.txt", []byte("while it is out"))
		anna.opens("/files/anna").says("This box is on its own. What you add here stays in this house only.")
		anna.signs("/box/out/own", "anna", "circle", "Bantams", "with", string(oak.ID())).says("Bantams has begun")
		v.startsAgain(oak)
		v.keeps(oak, "/went.txt", 2)
		v.keeps(ash, "/stayed.txt", 2)
		oak.Shows("robin", "/between.txt", []byte("while it is out"), time.Minute)
		for _, b := range boxes {
			b.Shows("robin", "/before.txt", []byte("from before"), time.Minute)
			v.Until("a new secret at "+b.Name, 2*time.Minute, func() bool { now := keysOfSecrets(t, b); return len(now) == 1 && !slices.Equal(now, secret) })
			if _, err := vaultOf(t, b).Get("domain/test"); (err == nil) != (b == elm || b == ash) {
				t.Errorf("the token at %s: %v", b.Name, err)
			}
		}
		v.logsIn(mill, "anna").opens("/").says("This circle has parted from Ash Lane and Elm Lane.")

		v.logsIn(elm, "cleo").opens("/circle").says("parted as friends", "Become one again")

		here, there := v.logsIn(oak, "robin"), v.logsIn(elm, "robin")
		here.posts("/me/side", "stay", "2", "password", "not the password").says("That is not your password")
		here.signs("/me/side", "robin", "stay", "2").says("You stay with Mill Lane and Oak Lane.")
		v.awaits(there, "/", "In 30 days your account and your files are removed on this side.")
		there.posts("/me/side", "stay", "1").says("You stay on both sides.")
		v.Until("the other side hears of it", time.Minute, func() bool { return sideOf(t, mill, "robin").Stay == directory.OnBoth })

		if _, err := mill.TryRead(t.Context(), "robin", "/stayed.txt"); err == nil || len(elm.Home().Returns()) > 0 || elm.Circle().Roster().Circle() == oak.Circle().Roster().Circle() {
			t.Error("the two sides find together")
		}
		if _, err := elm.TryRead(t.Context(), "robin", "/went.txt"); err == nil {
			t.Error("what was written after the parting went across")
		}
	})
}

func sideOf(t *testing.T, b *appliancetest.Box, login string) (s directory.Side) {
	err := b.Node().Directory(func(v directory.View) error {
		a, _ := v.AccountByName(login)
		s, _ = v.Side(a.ID)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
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

// Of two houses one lets the other go. Files that only one has are copied first; the other box begins anew.
func TestOneOfTwoHousesIsLetGo(t *testing.T) {
	atNight(t)
	inVillage(t, []string{"anna", "bela"}, func(v village, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], boxes[1]
		anna, bela := v.logsIn(mill, "anna"), v.logsIn(oak, "bela")
		oak.Write("bela", "/only.txt", []byte("at oak"))
		if err := oak.Circle().SetCopies(v.t.Context(), "bela", 1); err != nil {
			v.t.Fatal(err)
		}
		v.awaits(anna, "/circle/part?box=oak", "Only at Oak Lane: the files of The person bela.")
		anna.signs("/circle/part", "anna", "box", "oak").says("Some files are on one side only. Nothing was changed.")
		account, err := mill.Circle().Account("bela")
		if err != nil {
			v.t.Fatal(err)
		}
		anna.posts("/circle/part/copy", "box", "oak", "person", string(account.ID))
		v.awaits(anna, "/circle/part?box=oak", "Both sides have everybody’s files.")
		anna.signs("/circle/part", "anna", "box", "oak").says("This circle has parted from Oak Lane.")
		v.keeps(mill, "/alone.txt", 1)
		mill.Shows("bela", "/only.txt", []byte("at oak"), time.Minute)

		v.awaits(bela, "/box/out", "That was said by The person anna")
		if text := bela.signs("/box/out/anew", "bela", "box-name", "mill").says("Nothing was changed").text(); strings.Contains(text, "would be lost") {
			v.t.Errorf("the other house has everything, but: %s", text)
		}
		bela.signs("/box/out/anew", "bela", "box-name", "oak").says("The box begins again.")
		oak.Stop()
		oak.Start()
		oak.Join(mill, "bela")
	})
}

// One of two houses calls the other stolen while it runs, and goes on deciding.
func TestOneOfTwoHousesIsCalledStolen(t *testing.T) {
	atNight(t)
	inVillage(t, []string{"anna", "bela"}, func(v village, boxes []*appliancetest.Box) {
		v.logsIn(boxes[0], "anna").signs("/circle/gone", "anna", "box", "oak", "fate", "stolen", "confirm", "Oak Lane").says("shut out")
		v.keeps(boxes[0], "/alone.txt", 1)
		v.logsIn(boxes[1], "bela").opens("/").says("This box was reported as stolen.")
	})
}

var partingsFlag = flag.Bool("partings", false, "tell the rarer stories of partings, too")

func atNight(t *testing.T) {
	if !*partingsFlag {
		t.Skip("make night tells it: -partings")
	}
}

// Two houses are let go while one of them is off. It hears of it later, and goes with the other by its keeper's word.
// Somebody whose files stay behind reads where they are.
func TestHousesThatAreLetGoFindTogether(t *testing.T) {
	atNight(t)
	inVillage(t, []string{"anna", "bela", "cleo", "dora"}, func(v village, boxes []*appliancetest.Box) {
		mill, oak, elm, ash := boxes[0], boxes[1], boxes[2], boxes[3]
		if err := mill.Circle().SetCopies(v.t.Context(), "anna", 1); err != nil {
			v.t.Fatal(err)
		}
		anna := v.logsIn(mill, "anna")
		v.awaits(anna, "/circle/part?box=elm&box=ash", "Only at Mill Lane and Oak Lane: the files of The person anna.")
		time.Sleep(20 * time.Second)
		ashID := ash.ID()
		ash.Stop()
		anna.signs("/circle/part", "anna", "box", "elm", "box", "ash", "anyway", "yes").says("One more keeper")
		anna.posts("/circle/part/withdraw", "box", "elm", "box", "ash").says("Your word is taken back.")
		anna.signs("/circle/part", "anna", "box", "elm", "box", "ash", "anyway", "yes").says("One more keeper")
		time.Sleep(time.Second)
		v.logsIn(oak, "bela").signs("/circle/part", "bela", "box", "elm", "box", "ash", "anyway", "yes").says("This circle has parted from Ash Lane and Elm Lane.")

		cleo := v.logsIn(elm, "cleo")
		v.awaits(cleo, "/box/out/own", "The files of The person anna are not on this side.")
		cleo.signs("/box/out/own", "cleo", "circle", "Bantams", "with", string(ashID)).says("Ash Lane is not in reach.")
		ash.Start()
		dora := v.logsIn(ash, "dora")
		v.awaits(dora, "/", "This box and Henhouse go separate ways.")
		time.Sleep(10 * time.Second)
		cleo.signs("/box/out/own", "cleo", "circle", "Bantams", "with", string(ash.ID())).says("Bantams has begun")
		v.awaits(dora, "/box/out", "Go on with Bantams")
		dora.signs("/box/out/own", "dora", "circle", "Bantams", "with", string(elm.ID())).says("This box goes on in Bantams.")
		v.startsAgain(ash)
		v.keeps(ash, "/went.txt", 2)
		v.keeps(mill, "/stayed.txt", 2)
		ash.Shows("robin", "/before.txt", []byte("from before"), time.Minute)

		time.Sleep(time.Minute)
		visiting := v.logsIn(ash, "anna")
		for _, seen := range []read{visiting.opens("/").says("Your files are not on this side, but at Mill Lane and Oak Lane."), dora.opens("/circle")} {
			if text := seen.text(); strings.Contains(text, "yours is lost") || strings.Contains(text, "They are lost") {
				v.t.Errorf("what stayed with the others is called lost: %s", text)
			}
		}
		if r, err := ash.Watch().Report(v.t.Context()); err != nil || r.Safe != status.Yes {
			v.t.Errorf("the new circle says %q, %v", r.Sentence, err)
		}
		visiting.opens("/").says("Nothing can be shown here: your files are on the other side.")
		visiting.opens("/files/anna").says("These files stayed with the other side", "Nothing is lost")
		v.logsIn(mill, "anna").opens("/").says("Your files are on this side only")
		visiting.opens("/lost/anna").says("They stayed with Mill Lane and Oak Lane")
		visiting.posts("/lost/anna").says("It has begun anew")
		ash.Write("anna", "/new.txt", []byte("on this side, too"))
	})
}
