//go:build e2e

package upgrade

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/images/layout"
)

// A box that was prepared as a gift with the current release downloads the next release from the
// box that invited it, restarts and joins the circle. If the gift box does not accept updates, the
// person who gave it is notified. A member box that finds its release too old gets the new one from
// a peer or from its keeper.
func TestNextRelease_UpdatesOutdatedBox(t *testing.T) {
	t.Parallel()
	current, next := buildUpdatable(t), makeUpdateFile(t, buildCurrent(t, "redhen_next"), layout.FormatLevel+1)
	c := createCircle(t, current, 1)
	c.writeFiles(c.newDAVClient(0, 0), "kept")
	c.installUpdate(0, next)
	c.waitForLevel(layout.FormatLevel+1, c.boxes[0])
	c.checkContains(c.createInvite(0).RequiredVersionHint, "needs redhen 0.2")

	gift := c.startGiftBox(current)
	c.waitForOutput(c.boxes[0], "The gift box for House 1 is plugged in, but", "status")
	c.waitForOutput(c.boxes[gift], "Tell your friend that this box is plugged in", "status")
	c.restartBox(gift, current, "--updates")
	c.waitForRelease(c.boxes[gift], 2)
	c.waitUntilSafe(2)

	c.boxes[0].Stop()
	c.checkOldProgramRefusesToRun(c.boxes[0].Config, current)
	c.restartWithoutUpdates(0)
	c.waitForRelease(c.boxes[0], 2)
	c.waitUntilSafe(2)

	c.boxes[gift].Stop()
	c.restartWithoutUpdates(0)
	c.waitForOutput(c.boxes[0], "This box needs an update", "status")
	c.checkContains(c.newDAVClient(0, 0).requestFile("GET", "kept", "").body, "This box needs an update", "/update")
	if a := c.newDAVClient(0, 7).uploadUpdate(nil); a.statusCode != http.StatusUnauthorized {
		t.Errorf("an update from a stranger: %+v", a)
	}
	c.checkContains(c.newDAVClient(0, 0).uploadUpdate([]byte("a picture, and no update")).body, "This isn’t an update file.")
	c.checkContains(c.newDAVClient(0, 0).uploadUpdate(next).body, "Version 0.2 installed.")
	c.waitForRelease(c.boxes[0], 2)
	must(t, c.newDAVClient(0, 0).checkFiles("", fileContents{"kept": "kept"}))
}

// A box with the current release was removed from the circle by a peer with the next release. The
// removed box installs that release immediately and rejoins.
func TestNextRelease_UpdatesRemovedBoxBeforeRejoin(t *testing.T) {
	t.Parallel()
	current, next := buildUpdatable(t), makeUpdateFile(t, buildCurrent(t, "redhen_next"), layout.FormatLevel+1)
	c := createCircle(t, current, 2)
	c.installUpdate(0, next)
	c.waitForLevel(layout.FormatLevel, c.boxes...)
	c.takeOver()
	c.waitForLevel(layout.FormatLevel+1, c.boxes[0])
	c.restartBox(1, current)
	c.waitForOutput(c.boxes[1], "needs an update before it can rejoin", "status")
	c.writeFiles(c.newDAVClient(1, 1), "apart")
	c.restartBox(1, current, "--updates")
	c.waitForRelease(c.boxes[1], 2)
	must(t, boxapi.ApproveBox.Run(t.Context(), c.waitForRejoinRequest(1, false).Client, boxapi.PendingBoxRequest{Box: "box1"}))
	c.retryUntilOK(func() error { return c.newDAVClient(0, 1).checkFiles("", fileContents{"apart": "apart"}) })
}

// restartWithoutUpdates restarts an installed box without the releases that it has applied, as if
// it ran from an older disk.
func (c *testCircle) restartWithoutUpdates(i int) {
	c.t.Helper()
	b := c.boxes[i]
	b.Stop()
	for _, name := range []string{"programs", "update.json"} {
		must(c.t, os.RemoveAll(filepath.Join(b.StateDir, name)))
	}
	c.restartBox(i, b.BinaryPath, "--updates")
}

// uploadUpdate uploads an update file in the same way as the form on a box that is too old.
func (d davClient) uploadUpdate(file []byte) davResponse {
	var body bytes.Buffer // writes to a bytes.Buffer never fail
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("update", "redhen.update")
	part.Write(file)
	form.Close()
	return d.requestURL("POST", d.baseURL+"/update", body.String(), "Content-Type", form.FormDataContentType())
}
