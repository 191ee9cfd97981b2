//go:build night

package browser

import (
	"encoding/json"
	"os"
	"testing"

	"redhen/appliance/feature/handovers"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
)

// TestKeepers_PasswordResetHandoverAndInheritance runs a scenario with three keepers who take turns
// on one phone. Anna forgets her password and Clara's house is lost, but the house can still be
// removed from the circle. Then Ben hands his box over to Dora, and Clara tries to inherit Anna's
// box while Anna is still alive.
func TestKeepers_PasswordResetHandoverAndInheritance(t *testing.T) {
	const annaNewPassword, doraPassword = "a new nest of straw", "dew on the barn door"
	mill, oak, hill := setUpThreeKeepers(t)
	p := newPhoneBrowser(t, "everybody", "")

	p.switchUser("ben", benPassword, oak)
	p.waitForText("Stored in 3 houses.")
	p.navigate(oak.URL() + "/circle/help?who=anna")
	p.waitForText("a keeper other than you")
	p.fillFields("password", benPassword)
	p.tap("Create link")
	p.waitForText("It can be used once")
	link := p.scanQRCode()
	p.clearCookies()
	p.navigate(link)
	p.fillFields("password", annaNewPassword)
	p.tap("Save password")
	p.waitForText("You can’t vote because your password was reset.", "go to Mill Lane")
	p.checkPage("keepers-home")

	hill.destroy(t)
	p.switchUser("ben", benPassword, oak)
	p.declareHillTopLost(oak, benPassword, "Ask Anna Brown to log in")
	p.waitForText("1 more keeper needs to confirm")
	p.switchUser("anna", annaNewPassword, mill)
	p.navigate(mill.URL() + "/circle/gone?box=Hill+Top")
	p.waitForText("Your password was reset, so restore your voting rights first.")
	p.checkPage("keepers-gone")
	p.tap("Restore voting rights")
	p.waitForText("run this command in a terminal on the box:", "sudo redhen keeper code")
	p.checkPage("keepers-word")
	p.tap("Other options")
	p.checkPage("keepers-word-blind")
	p.fillFields("code", mill.readKeeperCode(t), "password", annaNewPassword)
	p.tap("Send request")
	p.waitForText("Call Clara Dale")
	p.confirmPendingRequest("clara", claraPassword, oak, "keepers-confirm", "Yes, it’s Anna Brown", "can vote again")
	p.switchUser("anna", annaNewPassword, mill)
	p.declareHillTopLost(mill, annaNewPassword, "Only your confirmation is needed.")
	p.waitForText("was removed from the circle")

	p.switchUser("ben", benPassword, oak)
	invitation := p.inviteUser("Dora")
	p.clearCookies()
	p.navigate(invitation)
	p.fillFields("person", "Dora", "password", doraPassword)
	p.tap("Get started")
	p.waitForText("Welcome, Dora")
	p.switchUser("ben", benPassword, oak)
	p.navigate(oak.URL() + "/settings/box")
	p.tapSetting("Transfer this box")
	p.waitForText("New keeper")
	p.checkPage("keepers-hand")
	evalJS[bool](p, `document.querySelector("[name=taker]").value = "dora", true`)
	p.fillFields("password", benPassword)
	p.tap("Transfer this box")
	p.waitForText("Dora can now log in on any box to accept")
	p.checkPage("keepers")
	p.confirmPendingRequest("dora", doraPassword, mill, "keepers-take", "Accept box", "You’re now the keeper of Oak Street.")
	p.switchUser("dora", doraPassword, oak)
	p.navigate(oak.URL() + "/settings/box")
	p.waitForText("Transfer this box")

	p.switchUser("clara", claraPassword, oak)
	p.navigate(oak.URL() + "/keepers")
	p.tap("Inherit a box")
	p.waitForText("Has Anna Brown died?")
	p.checkPage("keepers-inherit")
	p.fillFields("password", claraPassword)
	p.tap("Request transfer")
	p.waitForText("Waiting for Dora.")
	p.confirmPendingRequest("dora", doraPassword, oak, "keepers-died", "Confirm", "The box will be transferred on")
	p.switchUser("anna", annaNewPassword, mill)
	p.unfoldNotices("The box is still yours") // the warning about the reset password comes first
	p.checkPage("keepers-alive")
}

// setUpThreeKeepers creates a circle of three boxes through their local APIs.
func setUpThreeKeepers(t testing.TB) (mill, oak, hill *testBox) {
	t.Helper()
	dir := t.TempDir()
	mill, oak, hill = newTestBox(t, dir, "mill"), newTestBox(t, dir, "oak"), newTestBox(t, dir, "hill")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(boxapi.CreateCircle.Run(t.Context(), mill.Client, boxapi.CreateCircleRequest{CircleName: "Riverside", HouseName: "Mill Lane", BoxName: "Mill Lane", KeeperCredentials: boxapi.KeeperCredentials{Login: "anna", FullName: "Anna Brown", Password: annaPassword}}))
	for h, j := range map[*testBox]boxapi.JoinRequest{
		oak:  {HouseName: "Oak Street", KeeperCredentials: boxapi.KeeperCredentials{Login: "ben", FullName: "Ben Carter", Password: benPassword}},
		hill: {HouseName: "Hill Top", KeeperCredentials: boxapi.KeeperCredentials{Login: "clara", FullName: "Clara Dale", Password: claraPassword}},
	} {
		ticket, err := boxapi.InviteBox.Call(t.Context(), mill.Client, boxapi.InviteBoxRequest{AutoApprove: true})
		must(err)
		j.TicketText, j.BoxName = ticket.Text, j.HouseName
		must(boxapi.JoinCircle.Run(t.Context(), h.Client, j, func(boxapi.JoinProgress) {}))
	}
	return mill, oak, hill
}

// readKeeperCode returns the code that "redhen keeper code" prints in a terminal on the box. A
// keeper enters this code to prove physical presence at the box.
func (tb *testBox) readKeeperCode(t testing.TB) string {
	t.Helper()
	var shown handovers.PresenceCode
	out, err := boxproc.RunCommand(t.Context(), os.Getenv(boxproc.ProgramEnvVar), tb.StateDir, "", "keeper", "code")
	if err == nil {
		err = json.Unmarshal(out, &shown)
	}
	if err != nil {
		t.Fatal(err)
	}
	return shown.Code
}

// switchUser clears the cookies and logs another user in at a house.
func (p *phoneBrowser) switchUser(login, password string, at *testBox) {
	p.t.Helper()
	p.clearCookies()
	p.navigate(at.URL() + "/login")
	p.fillFields("login", login, "password", password)
	p.tap("Log in")
	p.waitForText("Files")
}

// confirmPendingRequest logs a user in and confirms the pending request on their home page. It
// checks the page under the name page, taps confirmLabel, and waits for wantText.
func (p *phoneBrowser) confirmPendingRequest(login, password string, at *testBox, page, confirmLabel, wantText string) {
	p.t.Helper()
	p.switchUser(login, password, at)
	p.waitForText("Waiting for your answer.")
	p.tap("Review")
	p.waitForText(confirmLabel)
	p.checkPage(page)
	p.fillFields("password", password)
	p.tap(confirmLabel)
	p.waitForText(wantText)
}

// declareHillTopLost opens the page that declares the box Hill Top permanently lost, waits for it
// to show wantText, and confirms the declaration with a keeper's password.
func (p *phoneBrowser) declareHillTopLost(at *testBox, password, wantText string) {
	p.t.Helper()
	p.navigate(at.URL() + "/circle/gone?box=Hill+Top")
	p.waitForText(wantText)
	if !p.hasText("Was the box stolen?") { // only the first keeper types the name of the house
		p.fillFields("confirm", "Hill Top")
	}
	p.fillFields("password", password)
	p.tap("Report as lost")
}
