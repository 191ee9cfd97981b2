//go:build e2e && night

package upgrade

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/images/update/selfupdate/updatetest"
)

// Boxes with the first release are upgraded one by one while users write at all houses. The writes
// go to spaces that are held by old boxes, by new boxes, or by both. A box can be downgraded until
// all boxes have the new release, and not afterwards.
func TestLevel_RisesWhenLastOldBoxIsUpgraded(t *testing.T) {
	t.Parallel()
	old, current := buildFirstRelease(t, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 3)
	c.reduceToSingleCopies()
	l := c.startWorkloadWithNameCollisions()
	l.restartAndWait(0, current)
	l.restartAndWait(1, current)
	l.checkReplicasIdentical(1, c.boxes...)
	const outdatedText = " runs an older version of redhen"
	c.waitForOutput(c.boxes[0], "House 2"+outdatedText, "status")
	c.checkContains(c.mustBrowse(0, "/box/care", nil), "House 2"+outdatedText, "eeper2")
	c.waitUntil("box 1 has told", func() bool {
		return !pagetest.Contains(c.mustBrowse(0, "/box/care", nil), "@fault.old-box.what|place=House 1")
	})
	c.checkSharingRefused(0, "House 2")
	c.checkSiteRefused(0)
	l.restartAndWait(1, old)
	c.waitForOutput(c.boxes[0], "House 1"+outdatedText, "status")
	l.restartAndWait(2, current)
	l.checkReplicasIdentical(1, c.boxes...)
	l.restartAndWait(1, current)
	l.checkMigrated(c.boxes...)

	c.boxes[1].Stop()
	c.checkOldProgramRefusesToRun(c.boxes[1].Config, old)
	l.restartAndWait(1, current)
	l.stopAndVerify(c.boxes...)
	l.checkReplicasIdentical(layout.FormatLevel, c.boxes...)
	c.checkSharingWorks(0, 2)
	c.checkWebxdcAppReplicates(0, 2)
}

// The circle's format level (data format version) rises when its last box with an old release
// leaves. The space that only this box stored reaches the other boxes as a Raft snapshot in the
// format of the first release.
func TestLevel_RisesWhenLastOldBoxRetires(t *testing.T) {
	t.Parallel()
	old, current := buildFirstRelease(t, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 3)
	c.reduceToSingleCopies()
	l := c.startWorkloadWithNameCollisions()
	l.restartAndWait(0, current)
	l.restartAndWait(1, current)
	c.mustBrowse(2, "/me/copies", url.Values{"copies": {"3"}}) // request more copies first, because the first release cannot hand over the only copy of a space
	c.waitUntil("the new boxes hold its space", func() bool { return len(stateFilePaths(c.boxes[0])) == 3 && len(stateFilePaths(c.boxes[1])) == 4 })
	l.checkReplicasIdentical(1, c.boxes...)
	c.waitUntilSafe(3)
	l.stopFuncs[2]()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	must(t, maintenance.Retire.Run(ctx, c.boxes[2].Client, maintenance.RetireRequest{TypedBoxName: "box2"}, func(maintenance.RetireProgress) {}))
	l.checkMigrated(c.boxes[:2]...)
	l.stopAndVerify(c.boxes[:2]...)
}

// The circle's format level (data format version) rises when its last box with an old release is
// declared lost. That box's journal holds writes that it has not replicated. They reach the already
// migrated circle once the box has been upgraded and has rejoined.
func TestLevel_RisesWhenLastOldBoxIsDeclaredLost(t *testing.T) {
	t.Parallel()
	old, current := buildFirstRelease(t, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 3)
	l := c.startWorkloadWithNameCollisions()
	l.restartAndWait(0, current)
	l.restartAndWait(1, current)
	c.boxes[2].Kill()
	l.stopFuncs[2]()
	for i, more := 0, 1; more > 0; i++ {
		c.retryUntilOK(func() error {
			result, err := losthouse.DeclareLost.Call(t.Context(), c.boxes[0].Client, losthouse.DeclareLostRequest{BoxNameOrID: "box2", TypedHouseName: "House 2", KeeperLogin: keeperLogin(i), Password: password})
			more = result.SignaturesNeeded
			return err
		})
	}
	l.checkMigrated(c.boxes[:2]...)
	l.stop()
	l.checkRejoinRefusedAsTooOld(2)
	l.upgradeAndRejoin(2)
}

// In a circle of two houses, the new box declares the old box lost, and the format level rises.
// When the old box returns, it fetches the release from its peer by itself and rejoins with all of
// its data.
func TestFirstRelease_RemovedBoxUpdatesAndRejoins(t *testing.T) {
	t.Parallel()
	card := buildFirstRelease(t, "card")
	c := createCircle(t, buildFirstRelease(t, "redhen"), 2)
	c.installUpdate(0, makeUpdateFile(t, buildCurrent(t, ""), 2))
	c.waitForOutput(c.boxes[1], "was updated", "diary")
	l := c.startWorkloadWithNameCollisions()
	l.waitForProgress(c.boxes...)
	l.stop()
	c.takeOver()
	c.waitForLevel(layout.FormatLevel, c.boxes[0])
	if !l.runRound(c.newDAVClient(0, 1), "meanwhile/", true) {
		t.Error("the house that went on does not serve")
	}
	l.checkRejoinRefusedAsTooOld(1)
	c.checkContains(c.mustBrowse(0, "/circle/home", nil), "box1 needs an update first.")
	b := c.boxes[1]
	b.Stop()
	runCommand(t, "", card, b.StateDir, fmt.Sprint(b.P2PPort), t.TempDir(), fmt.Sprintf("%x", updatetest.NewStamp(2).TrustedKeys[0]))
	l.upgradeAndRejoin(1)
}

// reduceToSingleCopies reduces the spaces of the second and third keeper to one copy each, on their
// own boxes.
func (c *testCircle) reduceToSingleCopies() {
	c.t.Helper()
	for i := 1; i < 3; i++ {
		c.mustBrowse(i, "/me/copies", url.Values{"copies": {"1"}})
	}
	c.waitUntil("two spaces have one copy each", func() bool {
		return len(stateFilePaths(c.boxes[0])) == 2 && len(stateFilePaths(c.boxes[1])) == 3 && len(stateFilePaths(c.boxes[2])) == 3
	})
}

// startWorkloadWithNameCollisions writes file names to each space that are distinct at format level
// 1 but collide at level 2. It then starts the workload.
func (c *testCircle) startWorkloadWithNameCollisions() *workload {
	c.t.Helper()
	for owner := range c.boxes {
		c.writeFiles(c.newDAVClient(0, owner), "Maße.txt", "Masse.txt", "Busse.txt", "Buße.txt", "ılık.txt")
	}
	return c.startWorkload()
}

// restartAndWait restarts box i with the given program and waits until all boxes serve all spaces.
func (w *workload) restartAndWait(i int, program string) {
	w.circle.t.Helper()
	w.circle.restartBox(i, program)
	w.waitForProgress(w.circle.boxes...)
	w.circle.waitUntilSafe(len(w.circle.boxes))
}

// checkMigrated checks that the circle and its spaces have the current format level, and that the
// colliding file names were resolved.
func (w *workload) checkMigrated(boxes ...*boxproc.Box) {
	c := w.circle
	c.t.Helper()
	c.waitForLevel(layout.FormatLevel, boxes...)
	want := fileContents{
		"Maße.txt": "Maße.txt", "Masse (2).txt": "Masse.txt", "Busse.txt": "Busse.txt", "Buße (2).txt": "Buße.txt",
		"ılık.txt": "ılık.txt", "ilik.txt": "",
	}
	for _, b := range boxes {
		for owner := range w.stopFuncs {
			c.retryUntilOK(func() error { return davClient{b.URL(), keeperLogin(owner)}.checkFiles("", want) })
		}
	}
	w.waitForProgress(boxes...)
	w.checkReplicasIdentical(layout.FormatLevel, boxes...)
}

// checkRejoinRefusedAsTooOld restarts box i, which was removed from the circle, with its old
// release. The box must keep serving requests and store the writes in its local journal, and the
// circle must refuse to let it rejoin.
func (w *workload) checkRejoinRefusedAsTooOld(i int) {
	c := w.circle
	c.t.Helper()
	c.restartBox(i, c.boxes[i].BinaryPath)
	at := c.waitForRejoinRequest(i, true)
	c.checkContains(fmt.Sprint(boxapi.ApproveBox.Run(c.t.Context(), at.Client, boxapi.PendingBoxRequest{Box: fmt.Sprint("box", i)})), "too old for this circle")
	c.waitForOutput(at, "It needs an update to rejoin", "status")
	c.waitForOutput(c.boxes[i], "Call whoever looks after", "status")
	if !w.runRound(c.newDAVClient(i, i), "apart/", false) {
		c.t.Error("the box that is back does not serve")
	}
	c.writeFiles(c.newDAVClient(i, i), "Floß.txt", "Floss.txt")
	if a := c.newDAVClient(i, i).requestFile("PUT", "Masse.txt", "changed apart"); a.header.Get("Redhen-Kept") != "1" {
		c.t.Errorf("a write for the journal: %+v", a)
	}
}

// upgradeAndRejoin upgrades the removed box i and lets it rejoin. It then checks that every box has
// every write.
func (w *workload) upgradeAndRejoin(i int) {
	c := w.circle
	c.t.Helper()
	c.restartBox(i, buildCurrent(c.t, ""))
	must(c.t, boxapi.ApproveBox.Run(c.t.Context(), c.waitForRejoinRequest(i, false).Client, boxapi.PendingBoxRequest{Box: fmt.Sprint("box", i)}))
	c.waitUntilSafe(len(c.boxes))
	w.stopAndVerify(c.boxes...)
	w.checkReplicasIdentical(layout.FormatLevel, c.boxes...)
	list, err := fileapi.SpaceTree(c.boxes[0].Client, keeperLogin(i)).List(c.t.Context(), "")
	must(c.t, err)
	names := map[string]string{} // keyed by file content
	for _, e := range list {
		names[c.newDAVClient(0, i).requestFile("GET", e.Name, "").body] = e.Name
	}
	// The box wrote two files with colliding names while it was removed from the circle. Those
	// writes can be reordered when it rejoins, so either file may be the one that is renamed as a
	// conflict copy.
	for content, want := range map[string]string{"Maße.txt": "Maße.txt", "changed apart": "Masse (", "Floß.txt": "Floß", "Floss.txt": "Floss"} {
		if !strings.HasPrefix(names[content], want) {
			c.t.Errorf("%q is called %q, want %q", content, names[content], want)
		}
	}
}
