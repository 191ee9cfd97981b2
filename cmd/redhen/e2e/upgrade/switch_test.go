//go:build e2e

package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/images/update/selfupdate/updatetest"
)

// Rule: boxes with the first release are upgraded one by one while people write at all houses, in
// spaces that old boxes hold, new ones, or both. One goes back as long as not all have the new
// release; afterwards none does.
func TestTheLastOldBoxIsUpgraded(t *testing.T) {
	t.Parallel()
	old, now := buildFirst(t, "redhen"), build(t, "")
	c := found(t, old, 3)
	c.keepAtHome()
	l := c.twinsAndLoad()
	l.step(0, now)
	l.step(1, now)
	l.alike(1, c.boxes...)
	const behind = " has an older redhen"
	c.prints(c.boxes[0], "House 2"+behind, "status")
	c.has(c.page(0, "/box/care", nil), "House 2"+behind, "eeper2")
	c.until("box 1 has told", func() bool { return !strings.Contains(c.page(0, "/box/care", nil), "House 1"+behind) })
	c.sharesNothing(0, "House 2")
	c.hasNoSite(0)
	l.step(1, old)
	c.prints(c.boxes[0], "House 1"+behind, "status")
	l.step(2, now)
	l.alike(1, c.boxes...)
	l.step(1, now)
	l.switched(c.boxes...)

	c.boxes[1].Stop()
	c.refuses(c.boxes[1].Config, old)
	l.step(1, now)
	l.isAt(c.boxes...)
	l.alike(layout.Level, c.boxes...)
	c.sharesWith(0, 2)
	c.sharesAnApp(0, 2)
}

// Rule: the circle rises when its last old box leaves. What that alone held came to the
// others as a snapshot of the first release.
func TestTheLastOldBoxLeaves(t *testing.T) {
	t.Parallel()
	old, now := buildFirst(t, "redhen"), build(t, "")
	c := found(t, old, 3)
	c.keepAtHome()
	l := c.twinsAndLoad()
	l.step(0, now)
	l.step(1, now)
	c.page(2, "/me/copies", url.Values{"copies": {"3"}}) // the first release cannot hand an only copy over
	c.until("the new boxes hold its space", func() bool { return len(stateFiles(c.boxes[0])) == 3 && len(stateFiles(c.boxes[1])) == 4 })
	l.alike(1, c.boxes...)
	c.safe(3)
	l.ends[2]()
	ctx, end := context.WithTimeout(t.Context(), patience)
	defer end()
	must(t, c.boxes[2].Retire(ctx, api.Retire{Confirm: "box2"}, func(api.Retiring) {}))
	l.switched(c.boxes[:2]...)
	l.isAt(c.boxes[:2]...)
}

// Rule: the circle rises when its last old box is given up. What that wrote into its journal
// arrives after the switch, once it is upgraded and home.
func TestTheLastOldBoxIsGivenUp(t *testing.T) {
	t.Parallel()
	old, now := buildFirst(t, "redhen"), build(t, "")
	c := found(t, old, 3)
	l := c.twinsAndLoad()
	l.step(0, now)
	l.step(1, now)
	c.boxes[2].Kill()
	l.ends[2]()
	for i, more := 0, 1; more > 0; i++ {
		c.soon(func() error {
			said, err := c.boxes[0].Gone(t.Context(), api.Gone{Box: "box2", Confirm: "House 2", Keeper: keeper(i), Password: password})
			more = said.More
			return err
		})
	}
	l.switched(c.boxes[:2]...)
	l.stop()
	l.isBackTooOld(2)
	l.comesHome(2)
}

// Rule: of two houses the new one gave the old one up, and rose. The old one is back: it takes the
// release from its friend, by itself, and comes home with all that it has.
func TestAnOldBoxGetsTheReleaseAndComesHome(t *testing.T) {
	t.Parallel()
	card := buildFirst(t, "card")
	c := found(t, buildFirst(t, "redhen"), 2)
	c.updates(0, release(t, build(t, ""), 2))
	c.prints(c.boxes[1], "was updated", "diary")
	l := c.twinsAndLoad()
	l.goesOn(c.boxes...)
	l.stop()
	c.takesOver()
	c.agree(layout.Level, c.boxes[0])
	if !l.play(c.door(0, 1), "meanwhile/", true) {
		t.Error("the house that went on does not serve")
	}
	l.isBackTooOld(1)
	c.has(c.page(0, "/circle/home", nil), "First box1 needs a newer redhen.")
	b := c.boxes[1]
	b.Stop()
	run(t, "", card, b.Dir, fmt.Sprint(b.P2P), t.TempDir(), fmt.Sprintf("%x", updatetest.Stamp(2).Keys[0]))
	l.comesHome(1)
}

// keepAtHome has the files of the second and the third keeper be at their own boxes alone.
func (c *circle) keepAtHome() {
	c.t.Helper()
	for i := 1; i < 3; i++ {
		c.page(i, "/me/copies", url.Values{"copies": {"1"}})
	}
	c.until("two spaces have one copy each", func() bool {
		return len(stateFiles(c.boxes[0])) == 2 && len(stateFiles(c.boxes[1])) == 3 && len(stateFiles(c.boxes[2])) == 3
	})
}

// twinsAndLoad gives each space names that are two at level 1 and one at level 2, and begins the load.
func (c *circle) twinsAndLoad() *load {
	c.t.Helper()
	for whose := range c.boxes {
		c.writes(c.door(0, whose), "Maße.txt", "Masse.txt", "Busse.txt", "Buße.txt", "ılık.txt")
	}
	return c.load()
}

// step restarts a box with another program; then all boxes serve all spaces.
func (l *load) step(i int, program string) {
	l.c.t.Helper()
	l.c.runs(i, program)
	l.goesOn(l.c.boxes...)
	l.c.safe(len(l.c.boxes))
}

// switched sees that the circle and its spaces have level 2, and what became of the twins.
func (l *load) switched(boxes ...*boxproc.Box) {
	c := l.c
	c.t.Helper()
	c.agree(layout.Level, boxes...)
	want := files{
		"Maße.txt": "Maße.txt", "Masse (2).txt": "Masse.txt", "Busse.txt": "Busse.txt", "Buße (2).txt": "Buße.txt",
		"ılık.txt": "ılık.txt", "ilik.txt": "",
	}
	for _, b := range boxes {
		for whose := range l.ends {
			c.soon(func() error { return door{b.URL(), keeper(whose)}.shows("", want) })
		}
	}
	l.goesOn(boxes...)
	l.alike(layout.Level, boxes...)
}

// isBackTooOld starts a box that was given up with its old program: it serves by its journal, and is not let in.
func (l *load) isBackTooOld(i int) {
	c := l.c
	c.t.Helper()
	c.runs(i, c.boxes[i].Program)
	at := c.asksHome(i, true)
	c.has(fmt.Sprint(at.Approve(c.t.Context(), fmt.Sprint("box", i))), "too old for this circle")
	c.prints(at, "needs a newer redhen before it can come home", "status")
	c.prints(c.boxes[i], "Call whoever looks after", "status")
	if !l.play(c.door(i, i), "apart/", false) {
		c.t.Error("the box that is back does not serve")
	}
	c.writes(c.door(i, i), "Floß.txt", "Floss.txt")
	if a := c.door(i, i).do("PUT", "Masse.txt", "changed apart"); a.header.Get("Redhen-Kept") != "1" {
		c.t.Errorf("a write for the journal: %+v", a)
	}
}

// comesHome upgrades that box and lets it in; all that anybody wrote is everywhere.
func (l *load) comesHome(i int) {
	c := l.c
	c.t.Helper()
	c.runs(i, build(c.t, ""))
	must(c.t, c.asksHome(i, false).Approve(c.t.Context(), fmt.Sprint("box", i)))
	c.safe(len(c.boxes))
	l.isAt(c.boxes...)
	l.alike(layout.Level, c.boxes...)
	list, err := c.boxes[0].List(c.t.Context(), keeper(i), "")
	must(c.t, err)
	names := map[string]string{} // by content
	for _, e := range list {
		names[c.door(0, i).do("GET", e.Name, "").body] = e.Name
	}
	// Writes overtake each other: either twin of the journal may be the one that stands beside the other.
	for content, want := range map[string]string{"Maße.txt": "Maße.txt", "changed apart": "Masse (", "Floß.txt": "Floß", "Floss.txt": "Floss"} {
		if !strings.HasPrefix(names[content], want) {
			c.t.Errorf("%q is called %q, want %q", content, names[content], want)
		}
	}
}

// refuses starts a box with a program that is too old and takes no updates, and sees that it says
// so on its pages and is no part of the circle.
func (c *circle) refuses(cfg boxproc.Config, program string) {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), program, "run", "--state", cfg.Dir, "--http", cfg.HTTP, "--p2p", fmt.Sprint(cfg.P2P), "--no-lan", "--listen", "127.0.0.1")
	var said bytes.Buffer
	cmd.Stderr = &said
	must(c.t, cmd.Start())
	c.until("the page says that the box is too old", func() bool {
		page, _ := read(http.Get("http://" + cfg.HTTP))
		return strings.Contains(page, "older than what its circle keeps by now")
	})
	cmd.Process.Signal(os.Interrupt)
	if err := cmd.Wait(); err == nil || !strings.Contains(said.String(), "nothing is lost") {
		c.t.Errorf("it ended with %v, and said %s", err, said.String())
	}
}
