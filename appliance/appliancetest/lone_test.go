//go:build !race || long

package appliancetest_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/maintenance/scrub"
)

// lone is the only box of its circle. Ada has a photo there, of one chunk.
type lone struct {
	*appliancetest.Box
	w     *appliancetest.World
	photo []byte
}

func atLoneBox(t *testing.T, fn func(t *testing.T, b lone)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		b := lone{w.Box("oak", "Oak Street", w.Net.Spot()), w, random(1, 50_000)}
		b.Found("Henhouse", "ada")
		b.Write("ada", "/photo.jpg", b.photo)
		b.Write("ada", "/note.txt", []byte("eggs"))
		fn(t, b)
	})
}

func (b lone) must(err error) {
	b.w.T.Helper()
	if err != nil {
		b.w.T.Fatal(err)
	}
}

// last is the last file that fits a pattern, and is not of the circle's own records.
func (b lone) last(pattern string) string {
	files, _ := filepath.Glob(filepath.Join(b.Dir, pattern))
	return slices.Max(slices.DeleteFunc(files, func(f string) bool { return strings.Contains(f, ident.CircleShard.String()) }))
}

// soon is what the box says some seconds from now.
func (b lone) soon() status.Report {
	time.Sleep(10 * time.Second) // simulated
	r, err := b.Watch().Report(b.w.T.Context())
	b.must(err)
	return r
}

func (b lone) scrubbed() string {
	last, err := b.Node().Scrub(b.w.T.Context(), nil)
	b.must(err)
	return status.CheckOf(nil, scrub.Status{Last: last}, time.Now()).Sentence(nil)
}

func (b lone) reading() space.Trouble {
	_, err := b.TryRead(b.w.T.Context(), "ada", "/photo.jpg")
	return space.Explain(err)
}

// Rule: the only box waits for no other house. It names a damaged file to its owner at once, until that is uploaded again.
func TestALoneBoxNamesWhatItHasLost(t *testing.T) {
	atLoneBox(t, func(t *testing.T, b lone) {
		chunk := b.last(statedir.Chunks + "/??/*")
		for i, harm := range []func(){
			func() { b.must(os.WriteFile(chunk, random(2, 50_000), 0o600)); b.reading() },
			func() { b.must(os.Remove(chunk)); b.reading() },
			func() { b.Stop(); b.must(os.Remove(chunk)); b.Start() },
		} {
			harm()
			r := b.soon()
			mine, told := r.Mine(nil, "ada", false), r.ToldTo("ada", false)
			if r.Safe != status.No || !slices.Equal(r.Broken("ada"), []string{"photo.jpg"}) || mine.Text != "One photo is lost." || !strings.Contains(mine.Note, "photo.jpg") || strings.Contains(r.Sentence, "photo") {
				t.Errorf("harm %d: all read %q, ada %+v", i, r.Sentence, mine)
			}
			if len(told) != 1 || !strings.Contains(told[0].What, "no other house") || strings.Contains(fmt.Sprint(r.Faults), "Nothing is lost") {
				t.Errorf("harm %d: told %+v of %+v", i, told, r.Faults)
			}
			if read, check := b.reading(), b.scrubbed(); !strings.Contains(read.Do, "upload it again") || !strings.Contains(check, "had gone bad") {
				t.Errorf("harm %d: reading: %v; scrub: %s", i, read, check)
			}
			b.Write("ada", "/photo.jpg", b.photo)
			if r, check := b.soon(), b.scrubbed(); r.Safe == status.No || !strings.Contains(check, "All is good") {
				t.Errorf("harm %d, uploaded again: %s; scrub: %s", i, r.Sentence, check)
			}
		}
		b.must(os.Remove(chunk))
		b.reading()
		b.Write("ada", "/photo.jpg", random(3, 50_000))
		b.soon()
		time.Sleep(11 * time.Minute)
		if r := b.soon(); r.Safe == status.No {
			t.Errorf("with another version in its place: %s", r.Sentence)
		}
	})
}

func TestAFriendWhoJoinsBringsNoLostFileBack(t *testing.T) {
	atLoneBox(t, func(t *testing.T, b lone) {
		b.must(os.Remove(b.last(statedir.Chunks + "/??/*")))
		b.reading()
		b.soon()
		b.w.Box("mill", "Mill Lane", b.w.Net.Spot()).Join(b.Box, "bert")
		if r := b.soon(); r.Sentence != "One file is lost." {
			t.Error(r.Sentence)
		}
	})
}

// Rule: a list that cannot be restored now is told of as that, and one that is gone is not called "all here".
func TestALoneBoxWithoutItsList(t *testing.T) {
	atLoneBox(t, func(t *testing.T, b lone) {
		b.Stop()
		state := b.last(statedir.Shards + "/*" + statedir.DotDB)
		inTheWay := state + statedir.DotSnapshot + "salvaged" // of a new list, as a full disk is
		b.must(errors.Join(os.Remove(state), os.RemoveAll(state+statedir.DotSecond), os.MkdirAll(filepath.Join(inTheWay, "x"), 0o700)))
		b.Start()
		if r, got := b.soon(), b.reading(); got.Status != http.StatusServiceUnavailable || !strings.Contains(got.What, "damaged the list") || r.Safe != status.No {
			t.Errorf("%s Reading: %d %v", r.Sentence, got.Status, got)
		}
		b.must(os.RemoveAll(inTheWay))
		b.Shows("ada", "/photo.jpg", b.photo, 3*time.Minute)

		b.Stop()
		b.must(errors.Join(os.Remove(state), os.RemoveAll(state+statedir.DotSecond), os.RemoveAll(filepath.Join(b.Dir, statedir.Log))))
		b.Start()
		if mine := b.soon().Mine(nil, "ada", true); mine.Egg != status.RedEgg {
			t.Errorf("without list and log: %+v", mine)
		}
	})
}
