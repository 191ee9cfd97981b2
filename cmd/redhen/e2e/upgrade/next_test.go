//go:build e2e

package upgrade

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"redhen/images/layout"
)

// Rule: a gift with this release gets the next one from its giver, restarts and joins; of one that
// takes no updates the giver is told. A member that finds itself too old takes the release from a
// friend, or from its keeper.
func TestABoxThatIsTooOldGetsTheNextRelease(t *testing.T) {
	t.Parallel()
	now, next := installed(t), release(t, build(t, "redhen_next"), layout.Level+1)
	c := found(t, now, 1)
	c.writes(c.door(0, 0), "kept")
	c.updates(0, next)
	c.agree(layout.Level+1, c.boxes[0])
	c.has(c.invite(0).Image, "take redhen 0.2")

	gift := c.gift(now)
	c.prints(c.boxes[0], "The gift for House 1 is plugged in, but", "status")
	c.prints(c.boxes[gift], "Tell your friend that the box is plugged in.", "status")
	c.runs(gift, now, "--updates")
	c.hasRelease(c.boxes[gift], 2)
	c.safe(2)

	c.boxes[0].Stop()
	c.refuses(c.boxes[0].Config, now)
	c.losesRelease(0)
	c.hasRelease(c.boxes[0], 2)
	c.safe(2)

	c.boxes[gift].Stop()
	c.losesRelease(0)
	c.prints(c.boxes[0], "This box needs an update", "status")
	c.has(c.door(0, 0).do("GET", "kept", "").body, "This box needs an update", "/update")
	if a := c.door(0, 7).upload(nil); a.code != http.StatusUnauthorized {
		t.Errorf("an update from a stranger: %+v", a)
	}
	c.has(c.door(0, 0).upload([]byte("a picture, and no update")).body, "This is no update file.")
	c.has(c.door(0, 0).upload(next).body, "Release 0.2 is installed.")
	c.hasRelease(c.boxes[0], 2)
	must(t, c.door(0, 0).shows("", files{"kept": "kept"}))
}

// Rule: a box with this release that was given up by a friend with the next takes that at once, and comes home.
func TestABoxGetsTheNextReleaseAndComesHome(t *testing.T) {
	t.Parallel()
	now, next := installed(t), release(t, build(t, "redhen_next"), layout.Level+1)
	c := found(t, now, 2)
	c.updates(0, next)
	c.agree(layout.Level, c.boxes...)
	c.takesOver()
	c.agree(layout.Level+1, c.boxes[0])
	c.runs(1, now)
	c.prints(c.boxes[1], "needs a newer redhen before it can come home", "status")
	c.writes(c.door(1, 1), "apart")
	c.runs(1, now, "--updates")
	c.hasRelease(c.boxes[1], 2)
	must(t, c.asksHome(1, false).Approve(t.Context(), "box1"))
	c.soon(func() error { return c.door(0, 1).shows("", files{"apart": "apart"}) })
}

// losesRelease starts an installed box without the releases that it has taken, as on an older card.
func (c *circle) losesRelease(i int) {
	c.t.Helper()
	b := c.boxes[i]
	b.Stop()
	for _, name := range []string{"programs", "update.json"} {
		must(c.t, os.RemoveAll(filepath.Join(b.Dir, name)))
	}
	c.runs(i, b.Program, "--updates")
}

// upload sends an update as the form of a box that is too old does.
func (d door) upload(file []byte) answer {
	var body bytes.Buffer // writing to it never fails
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("update", "redhen.update")
	part.Write(file)
	form.Close()
	return d.send("POST", d.at+"/update", body.String(), "Content-Type", form.FormDataContentType())
}
