//go:build night

package browser

import (
	"slices"
	"testing"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
)

// TestRecovery_AsksWhichPhotosToShareAgain has Emil share an album with Ben, and lose the only house
// that stores it. He brings the photos back from Anna's backup, and keeps one of them hidden.
func TestRecovery_AsksWhichPhotosToShareAgain(t *testing.T) {
	mill, oak, hill := setUpCircleWithBoxlessUsers(t)
	emil, keeper := newPhoneBrowser(t, "Emil", ""), newPhoneBrowser(t, "a keeper", "")
	emil.logIn(mill, "emil", claraPassword)
	evalJS[bool](emil, `fetch("/me/copies", {method: "POST", body: new URLSearchParams({copies: 1})}).then(r => r.ok)`)
	keeper.logIn(oak, "ben", benPassword)
	keeper.toggleHostedUsers(oak, "Emil")
	keeper.logIn(mill, "anna", annaPassword)
	keeper.toggleHostedUsers(mill, "Emil")
	emil.navigate(mill.URL() + "/photos")
	emil.uploadPhotos(writeDemoPhotos(t, 4))
	album := emil.shareAllPhotosAsAlbum("Ben")
	emil.waitForText("4 photos")

	request := backupapi.BackupRequest{Dir: t.TempDir()}
	request.KeeperLogin, request.Password = "anna", annaPassword
	testkit.Value(backupapi.AddBackupDirectory.Call(t.Context(), mill.Client, request))
	testkit.Must(t, backupapi.RunBackup.Run(t.Context(), mill.Client, backupapi.RunBackupRequest{}, func(backupapi.BackupProgress) {}))

	for _, name := range []string{"emil", album} {
		mill.waitForSpaceStatus(t, name, func(s status.Space) bool {
			return slices.Equal(s.HousesWithCompleteCopy, []string{"Hill Farm"}) && len(s.LaggingReplicas) == 0
		})
	}
	hill.destroy(t)
	keeper.reloadUntilText(mill.URL()+"/circle/gone?box=Hill%20Farm", "may have the only copy of Emil’s")
	keeper.fillFields("confirm", "Hill Farm", "password", annaPassword)
	keeper.tap("Report as lost")
	keeper.waitForText("File status")
	keeper.logIn(oak, "ben", benPassword)
	keeper.reloadUntilText(oak.URL()+"/circle/gone?box=Hill%20Farm", "Was the box stolen?")
	keeper.fillFields("password", benPassword)
	keeper.tap("Report as lost")
	keeper.waitForText("File status")
	keeper.toggleHostedUsers(oak, "Emil")

	emil.pollPageForText(mill.URL(), "@recovery.card")
	emil.checkPage("recovery-card")
	emil.visitAndCheckPage(mill.URL(), "recovery-offer", "/backups/recovery", "@recovery.hides-photos")
	emil.tap("Bring files back")
	emil.waitForText("@recovery.afterwards", "@recovery.check.text")
	emil.checkPage("recovery-done")
	emil.pollPageForText(mill.URL(), "@recovery.check")
	emil.checkPage("recovery-check-card")
	keeper.pollPageForText(oak.URL()+"/albums/"+album, "@album.empty")

	emil.tap("Check photos")
	emil.waitForText("@brought-back.text")
	emil.waitForJSValue(`[...document.querySelectorAll(".tick img")].filter(img => img.naturalWidth).length`, "4")
	emil.press(`.tick`)
	emil.checkPage("recovered-photos")
	emil.tap("Share unticked photos again")
	emil.waitForText("3 photos are shared again.", "@brought-back.none")
	emil.checkPage("recovered-photos-none")
	keeper.pollPageForText(oak.URL()+"/albums/"+album, "3 photos")
}

// shareAllPhotosAsAlbum selects every photo on the page, and shares them with a user. It opens the new
// album, and returns the name of its space.
func (p *phoneBrowser) shareAllPhotosAsAlbum(user string) string {
	p.t.Helper()
	p.startSelecting()
	evalJS[bool](p, `document.querySelectorAll(".months a:has(img)").forEach(photo => photo.click()), true`)
	p.press(`button[formaction^="/share?"]`)
	p.tap(user)
	p.press(`button[value="send"]`)
	p.tap("Open album")
	p.waitForJSCondition("the album opens", `location.pathname.startsWith("/albums/")`)
	return evalJS[string](p, `location.pathname.split("/")[2]`)
}
