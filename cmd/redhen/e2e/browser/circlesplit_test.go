//go:build night

package browser

import "testing"

// setUpTwoHousesWithFiles sets up a circle of two houses. Anna and Ben are each logged in at their
// own house, and Ben's pictures are stored in both houses.
func setUpTwoHousesWithFiles(t testing.TB) (anna, ben *phoneBrowser, mill, oak *testBox) {
	anna, ben, mill, oak = setUpTwoHouseCircle(t, false)
	ben.logIn(oak, "ben", benPassword)
	ben.navigate(oak.URL() + "/files")
	ben.waitForText("No files yet")
	ben.uploadFiles(writeDistinctPhotos(t, 2))
	ben.waitForText("2 files uploaded", "Copied to another house.")
	return anna, ben, mill, oak
}

// startOwnCircle starts a new circle on a box that is no longer part of its old one.
func (p *phoneBrowser) startOwnCircle(at *testBox, password string) {
	p.t.Helper()
	p.tap("Start your own circle")
	p.waitForText("Nothing is erased.")
	p.checkPage("out-own")
	p.fillFields("circle", "Oakside", "password", password)
	p.tap("Create circle")
	p.waitForText("Oakside was created")
	p.checkPage("home-own")
	p.navigate(at.URL() + "/files")
	p.uploadFiles(writeDistinctPhotos(p.t, 3)[2:])
	p.waitForText("” uploaded.")
}

// TestCircleSplit_UsersChooseASide has Ben split off from the circle with his files. Each side then
// asks its users which side they want to stay on.
func TestCircleSplit_UsersChooseASide(t *testing.T) {
	anna, ben, mill, oak := setUpTwoHousesWithFiles(t)
	ben.navigate(oak.URL() + "/circle/join")
	ben.waitForText("Which boxes are leaving?")
	ben.checkPage("part-which")
	ben.tap("Oak Street")
	ben.tap("Preview split")
	ben.waitForText("Both sides have everyone’s files.")
	ben.checkPage("part")
	ben.fillFields("password", benPassword)
	ben.tap("Confirm split")
	ben.waitForText("This box has split from Riverside.")
	ben.checkPage("out")
	ben.startOwnCircle(oak, benPassword)

	anna.navigate(mill.URL() + "/")
	anna.waitForText("This circle has split from Oak Street.")
	anna.checkPage("home-parted")
	anna.tap("Choose a side")
	anna.waitForText("Where do you want to stay?")
	anna.checkPage("side")
	anna.tap("Only here")
	anna.fillFields("password", annaPassword)
	anna.tap("Confirm choice")
	anna.waitForText("You’re staying with Mill Lane.")
	anna.logIn(oak, "anna", annaPassword)
	anna.waitForText("Your account and files on this side of the split will be deleted in 30 days.")
	anna.tap("Review or undo")
	anna.waitForText("Your choice was received at")
	anna.checkPage("side-leaves")
	anna.tap("Stay on both sides")
	anna.waitForText("You’re staying on both sides of the split.")
}

// TestRemovedBox_KeeperCanStillLogIn has Anna report Ben's running box as stolen, against the
// advice of the page. Ben can still log in at his own house.
func TestRemovedBox_KeeperCanStillLogIn(t *testing.T) {
	anna, ben, mill, oak := setUpTwoHousesWithFiles(t)
	anna.navigate(mill.URL() + "/circle")
	anna.tap("Lost or stolen boxes")
	anna.waitForText("Select the box to report.")
	anna.followLink("#lost ul.links a")
	anna.waitForText("Split the circle", "as stolen if its keeper still has it")
	anna.checkPage("gone-in-reach")
	anna.tap("Stolen or in the wrong hands")
	anna.fillFields("confirm", "Oak Street", "password", annaPassword)
	anna.tap("Report as lost")
	anna.waitForText("is permanently blocked from the circle")

	ben.logIn(oak, "ben", benPassword)
	ben.unfoldNotices("This box was reported as stolen.")
	ben.checkPage("home-out")
	ben.tap("View options")
	ben.waitForText("Confirmed by Anna Brown", "Download: Your files")
	ben.checkPage("out-stolen")
	ben.tap("Reset")
	ben.waitForText("Ask everyone to download their files first.")
	ben.checkPage("out-anew")
	ben.tap("Back")
	ben.waitForText("Next steps")
	ben.startOwnCircle(oak, benPassword)
}
