//go:build e2e && night

package upgrade

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
	"redhen/board/container"
	"redhen/board/container/containertest"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/datakind"
)

// The previous release creates an encrypted circle with every kind of data that it knows, a program
// from a compose file, synced devices and a backup partner. The boxes are updated one at a time, each
// while it runs the program. Neither the devices nor the backups may transfer anything again. All houses
// then burn, and a blank box restores the circle from the partner, which was never updated.
func TestPreviousRelease_CircleUpdatesAndRestoresFromOldPartner(t *testing.T) {
	for _, tool := range []string{"crun", "nextcloudcmd", "vdirsyncer", "python3"} {
		testtier.RequireTool(t, tool)
	}
	old, current := buildAtCommit(t, previousReleaseCommit, "redhen"), buildCurrent(t, "")
	image := buildProbeImage(t)
	if !enterOwnNetwork(t) {
		return
	}
	c := createEncryptedCircle(t, old, 3, "--container-runtime", containertest.ProgramDir(t))
	partner := c.pairWithPartner(createCircle(t, old, 1))
	owner := c.createSamples(2, 2)
	notes := owner.installNotes(image)
	owner.createEach(notes.samples())
	owner.createEach(owner.circleSamples())
	owner.createEach(owner.sharingSamples())
	owner.createEach([]sampleRecipe{
		{datakind.DeviceSettings, owner.createDeviceSettings},
		{datakind.Backups, partner.readCodeAndTarget},
	})
	c.checkHasEveryKindExcept()
	checkUploadAgain := owner.deleteLeftOutFolder()
	checkRewinds := owner.damageFolder()
	checkGoesBack := notes.createHistory()
	devices := c.connectDevices(2)
	c.verifySamples()
	partner.backUpAtEachBox()

	c.updateEachBox(current, notes, partner, devices)
	devices.checkUnaffectedBy(0, func() {}) // by now, the spaces have reached the new level too
	checkUploadAgain()
	checkRewinds()
	checkGoesBack()
	c.verifySamples()
	partner.checkSendsOnlyChanges()
	partner.checkExtracts(current)
	video := make([]byte, 48<<20)
	rand.Read(video)
	hasVideo := owner.put(owner.app, owner.davPath("video.mp4"), string(video))
	devices.laptop.sync(0)
	c.waitUntilSafe(len(c.boxes))
	partner.backUpAtEachBox()

	// The video is the newest file, so the box fetches it first. Over a slow line, the samples are
	// still at the partner when they are opened.
	c.burnAllHouses()
	partner.limitUpload("8 Mbit/s")
	c.restoreFrom(partner, current)
	c.waitForLevel(layout.FormatLevel, c.boxes...)
	c.verifySamples(datakind.Programs, datakind.ProgramSecrets) // no box may run the program yet
	t.Logf("the download is at %+v", c.restoreProgress())
	partner.limitUpload("")
	c.waitUntil("all files are back", func() bool { return c.restoreProgress() == nil })
	notes.moveTo(0)
	notes.write(0, "after the restore")
	c.verifySamples()
	partner.checkSendsOnlyChanges()
	devices.laptop.catchUp(0)

	// The restored box must no longer need the partner.
	boxproc.StopAll(partner.boxes...)
	c.restartBox(0, current, c.boxes[0].ExtraFlags...)
	c.verifySamples(datakind.Backups)
	must(t, hasVideo(0))
	for _, w := range c.workloads {
		w.stopAndVerify(c.boxes...)
	}
	owner.box = 0
	owner.checkRestoresDeletedFile()
	c.boxes[0].Stop()
	if found := c.volumes[0].Search(secretText); len(found) > 0 {
		t.Error("the disk of the restored box is not encrypted")
	}
}

// updateEachBox updates one box after the other, each while it runs the program. After each update,
// it checks the devices and all data at every box, and has every box make a backup. The keepers of the
// first two boxes add samples, one while the circle has both releases and one at the new format level.
func (c *encryptedCircle) updateEachBox(program string, notes *notesProgram, partner *backupPartner, devices *userDevices) {
	for i := range c.boxes {
		notes.moveTo(i)
		// The first box has no standby, so the new release continues on the disk that the old one has left.
		for standby := range i {
			notes.allow(standby)
		}
		notes.write(i, fmt.Sprint("before the update of box ", i))
		level := uint64(previousReleaseLevel)
		if i == len(c.boxes)-1 {
			level = layout.FormatLevel
		}
		devices.checkUnaffectedBy(i, func() {
			c.updateBox(i, program)
			c.waitForLevel(level, c.boxes...)
		})
		notes.waitForState(i, "ready", "running")
		notes.write(i, fmt.Sprint("after the update of box ", i))
		switch i {
		case 0:
			c.createSamples(0, 0)
		case len(c.boxes) - 1:
			c.createSamples(1, 1)
		}
		c.verifyCircle(level)
		partner.checkSendsOnlyChanges()
	}
}

// burnAllHouses kills all boxes, and leaves the circle without boxes and disks.
func (c *encryptedCircle) burnAllHouses() {
	for _, b := range c.boxes {
		b.Kill()
	}
	must(c.t, container.CleanUp())
	c.stopAndCheckLogs()
	c.boxes, c.volumes = nil, nil
}

// restoreFrom starts a blank box, and restores the circle through its pages. It returns when users
// can log in, which is before the box has fetched the files.
func (c *encryptedCircle) restoreFrom(partner *backupPartner, program string) {
	t := c.t
	t.Logf("%s: restoring from the partner", time.Now().Format(time.TimeOnly))
	c.volumes = append(c.volumes, fscrypttest.Mount(t, volumeBytes))
	c.startBoxOnVolume(program, "restored")
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := &pagetest.Browser{T: t, Host: boxIP(0), Client: http.Client{Jar: jar, Timeout: waitTimeout}}

	invitation := partner.inviteToRestore()
	form := browser.Get("/").Click("@rebuild.title")
	path := form.Submit("@rebuild.continue", "ticket", invitation.Link, "backup-code", partner.backupCode).FinalPath
	partner.approvePairing(0, invitation.ID)
	c.retryUntilOK(func() error {
		form = browser.Get(path)
		if !form.HasText("@rebuild.login") {
			return fmt.Errorf("the page does not ask for the keeper: %s", form.Text())
		}
		return nil
	})
	form.Submit("@rebuild.button", "login", keeperLogin(0), "password", password).WantStatus(http.StatusOK)
	c.waitUntil("the box has restored the circle", func() bool {
		box, err := boxapi.GetBox.Get(t.Context(), c.boxes[0].Client)
		return err == nil && box.IsClaimed
	})
	c.isRestored = true
}

// restoreProgress says how much the restored box has fetched. It returns nil once all files are back.
func (c *encryptedCircle) restoreProgress() *status.Restore {
	c.t.Helper()
	r, err := boxapi.GetStatus.Get(c.t.Context(), c.boxes[0].Client)
	must(c.t, err)
	return r.Restore
}
