//go:build night

package browser

import (
	"strings"
	"testing"
)

// TestCircleMerge_RenamesDuplicatesAndKeepsFiles merges the circles of Anna and her friend, who
// have chosen the same login name and the same house name. The friend opens Anna's invitation on
// her own box and stays logged in throughout the merge. Then the friend's house is lost.
func TestCircleMerge_RenamesDuplicatesAndKeepsFiles(t *testing.T) {
	dir := t.TempDir()
	mill, pond := newTestBox(t, dir, "mill"), newTestBox(t, dir, "pond")
	anna, friend := newPhoneBrowser(t, "Anna", ""), newPhoneBrowser(t, "Annabel", "")
	anna.createCircle(mill)
	friend.navigate(pond.URL() + "/claim")
	friend.fillFields("circle", "Duck Pond", "house", "Mill Lane", "person", "Annabel Green", "login", "anna", "password", claraPassword)
	friend.tap("Create circle")
	friend.waitForText("Welcome, Annabel Green")
	friend.navigate(pond.URL() + "/files")
	friend.uploadFiles(writeDistinctPhotos(t, 3))
	friend.waitForText("3 files uploaded")

	anna.showBoxInvite()
	_, invite, _ := strings.Cut(anna.scanQRCode(), "#")
	friend.navigate(pond.URL() + "/p#" + invite)
	friend.waitForText("This box is already in a circle")
	friend.checkPage("marry-taken")
	friend.tap("Merge both circles")
	friend.waitForText("You can merge Duck Pond into a friend’s circle")
	friend.checkPage("marry")
	friend.tap("Preview merge")
	friend.waitForText("Merge Duck Pond into Riverside", "Annabel Green will log in as anna2", "will be renamed Mill Lane 2", "Keepers in their circle: Anna Brown")
	friend.checkPage("marry-brief")
	friend.fillFields("password", claraPassword)
	friend.tap("Request merge")
	friend.waitForText("see the same four pictures")
	friend.checkPage("marry-asking")
	anna.waitForText("Duck Pond wants to join your circle")
	anna.checkPage("marry-suitor")
	if mine, theirs := anna.verificationWords(), friend.verificationWords(); mine != theirs || strings.Count(mine, "\n") != 4 {
		t.Errorf("Anna sees\n%s\nand her friend\n%s", mine, theirs)
	}
	anna.tap("Accept merge")
	anna.confirmAdmission(annaPassword)
	anna.waitForText("Merge accepted.")
	friend.waitForText("Welcome to Riverside", "Log in as anna2")
	friend.checkPage("marry-done")
	friend.navigate(pond.URL() + "/")
	friend.unfoldNotices("Your username is now anna2", "Stored in 2 houses.")
	friend.checkPage("marry-home")

	pond.destroy(t)
	friend.logIn(mill, "anna", claraPassword) // with her login name from before the merge
	friend.navigate(mill.URL() + "/files")
	friend.waitForText("p01.jpg", "p03.jpg")
}
