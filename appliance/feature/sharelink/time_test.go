//go:build !race || long

package sharelink_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/sharelink"
	"redhen/provision/testtier"
)

const (
	lostTouch = "has lost touch with the others"
	noTime    = "does not know what day it is"
)

// Rule: of three houses the two that are left open a link at once and for good, until its end or one press.
func TestOfThreeHousesOneBurns(t *testing.T) {
	inCircle(t, 3, func(c *circle) {
		ada := c.oak.LoggedIn("ada")
		lasting, short := c.link(ada), c.link(ada)
		c.opens(lasting, c.hill) // in the moment in which it is made
		list, err := c.oak.Links().Of(c.ada)
		if c.must(err); time.Until(time.UnixMilli(list[0].Until)).Round(time.Minute) != 30*24*time.Hour {
			c.t.Errorf("it ends at %v", time.UnixMilli(list[0].Until))
		}
		c.must(c.oak.Links().Change(c.t.Context(), c.ada, list[0].Hash, sharelink.Terms{Look: true, For: time.Minute}, false))

		c.oak.Burn()
		c.opens(lasting, c.mill, c.hill)
		c.opens(short, c.mill, c.hill)
		time.Sleep(time.Minute)
		c.ended(short, c.mill, c.hill)
		if testtier.Night {
			time.Sleep(sharelink.Alone)
		}
		c.opens(lasting, c.mill, c.hill)

		ada.At = c.mill // which never saw the key
		c.says(ada.Get("/links"), 200, "Opens until", "Ended on")
		c.says(ada.Get(lasting.page), 200, lasting.at)
		c.says(ada.Post(lasting.page+"/end"), 200, "The link has ended.")
		c.ended(lasting, c.hill, c.mill)
	})
}

// Rule: a box that has just made a link has heard a majority, whatever comes of its next question.
func TestANewLinkDoesNotRest(t *testing.T) {
	inCircle(t, 2, func(c *circle) {
		done := make(chan error, 1)
		go func() {
			_, err := c.mill.Links().Make(c.t.Context(), c.ada, sharelink.Wish{Terms: sharelink.Terms{Look: true}, Space: c.album, Path: "/", Once: "first"})
			done <- err
		}()
		for list := []sharelink.Link(nil); len(list) == 0 && len(done) == 0; list, _ = c.mill.Links().Of(c.ada) {
			time.Sleep(5 * time.Millisecond)
		}
		c.mill.Spot.Cut(true)
		if c.must(<-done); c.mill.Links().Rests(c.t.Context()) {
			c.t.Error("it rests")
		}
	})
}

// Rule: what was ended opens nowhere after an hour, and a restart does not renew the hour. What
// was ended at a house that is apart is ended everywhere when that is back, also after a power cut.
func TestAHouseIsApart(t *testing.T) {
	inCircle(t, 3, func(c *circle) {
		ada := c.oak.LoggedIn("ada")
		there, here, third, fourth := c.link(ada), c.link(ada), c.link(ada), c.link(ada)

		c.hill.Stop()
		c.says(ada.Post(fourth.page+"/end"), 200, "The link has ended.")
		c.hill.Start()
		c.Until("it has caught up", time.Minute, func() bool {
			status := c.hill.Browser().Get(fourth.at).Status
			if status == 200 {
				c.t.Fatal("it opens at a box that has just started")
			}
			return status == 404
		})

		c.hill.Spot.Cut(true)
		c.says(ada.Post(there.page+"/end"), 200, "The link has ended.")
		c.ended(there, c.oak, c.mill)
		c.opens(there, c.hill)
		ada.At = c.hill
		c.says(ada.Post(here.page+"/end"), 200, "ended at this house only", "it may still open there")
		c.ended(here, c.hill)
		c.opens(here, c.oak)

		c.hill.Crash()
		c.hill.Start()
		c.hill.Spot.Cut(true)
		c.rests(there, c.hill, lostTouch)
		c.ended(here, c.hill)

		c.hill.Spot.Cut(false)
		c.Until("the others have heard", 5*time.Minute, func() bool { return c.oak.Browser().Get(here.at).Status == 404 })
		c.ended(there, c.hill)
		c.opens(third, c.hill)
	})
}

// Rule: a box that does not know the time opens no link that has an end, and the others as ever.
func TestABoxDoesNotKnowTheTime(t *testing.T) {
	disk := filepath.Join(t.TempDir(), "oak")
	var ending, lasting made
	var album string
	inCircle(t, 1, func(c *circle) {
		ada := c.oak.LoggedIn("ada")
		ending, lasting, album = c.link(ada), c.link(ada, "end", "never"), c.album
		c.oak.Stop()
		c.must(os.CopyFS(disk, os.DirFS(c.oak.Dir)))
	})
	for _, clock := range []time.Time{{}, today().AddDate(0, 0, -1)} { // never set, and behind
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(clock))
			c := newWorld(t)
			oak := c.Off("oak", "Oak Street", c.Net.Spot())
			c.must(os.CopyFS(oak.Dir, os.DirFS(disk)))
			oak.Start()
			c.Until("it opens", time.Minute, func() bool { return oak.Browser().Get(lasting.at).Status == 200 })
			c.rests(ending, oak, noTime)
			if clock.IsZero() {
				c.says(oak.LoggedIn("ada").Post("/links/new", "space", album, "look", "on"), 422, noTime)
			}
		})
	}
}
