package web

import (
	"context"
	"strings"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// admitSecondBox admits box n into the house of old, with the same keeper.
func (te *testEnv) admitSecondBox(n int, name string, old roster.Box) {
	te.t.Helper()
	house, _ := te.Roster().House(old.House)
	te.mustCommit(circlestate.Command{AdmitBox: &circlestate.AdmitBox{RosterChange: roster.NewAdmitChange(roster.AdmitBody{
		Circle: te.Roster().Circle(), InviterBox: te.key.BoxID(), JoiningBox: testBoxKey(n).BoxID(), BoxName: name,
		House: house.ID, HouseName: house.Name, KeeperID: old.KeeperID, KeeperKey: old.KeeperKey, Time: time.Now().UnixMilli(),
	}, te.key, testBoxKey(n))}})
}

// TestReplaceBox_FriendsConfirmAndOwnerSeesProgress follows the pages from the moment at which the
// new box has joined until the old box is removed.
func TestReplaceBox_FriendsConfirmAndOwnerSeesProgress(t *testing.T) {
	w, ada := newThreeHouseEnv(t)
	old, _ := w.Roster().Box(testBoxKey(3).BoxID())
	gone := "/circle/gone?box=" + string(old.ID)
	w.offlineBoxes[old.ID] = true
	ben, cleo := w.newLoggedInBrowser("ben"), w.newLoggedInBrowser("cleo")
	ada.Get(gone).WantNo(`name="replacement"`) // Olive is older than Hilda

	w.inviter.pending = []pair.PendingJoin{{Box: testBoxKey(4).BoxID(), VerificationWords: sampleVerificationWords(), HasExistingAccount: true, JoinsExistingHouse: true,
		Application: pair.JoinApplication{BoxName: "Hetty", HouseName: "Hill Farm", HouseID: old.House, KeeperName: "cleo", KeeperID: old.KeeperID}}}
	ada.Get("/invite/box").WantHTML("@space.late.away|house=Hilda at Hill Farm,").WantNo("@waiting.same")
	w.inviter.pending = nil
	w.admitSecondBox(4, "Hetty", old)

	cleo.Get("/").WantHTML("0 of 2 confirmed. Waiting for Ada Brown and Ben Carter.", `href="/circle/new"`)
	ada.Get("/").WantHTML("Cleo Dunn has set up a new box.", `href="`+gone+`"`)
	res := ada.Get(gone + "&options=all")
	if options := pagetest.Between(res.Body, `<select id="f-replacement"`, "</select>"); strings.Count(options, "<option") != 2 || !strings.Contains(options, " selected>Hetty<") {
		t.Errorf("replacements: %s", options)
	}
	res = ada.Get(gone).WantHTML("@gone.replaced|box=Hetty", `<input type="hidden" name="confirm" value="Hill Farm">`, `name="replacement" value="Hetty"`)
	res.WantNo("@gone.fate")
	res = ada.PostForm("/circle/gone", "box", string(old.ID), "confirm", "Hill Farm", "replacement", "Hetty", "password", "wrong")
	res.WantHTML("@guest.password.wrong", "@gone.replaced|box=Hetty")
	res = ada.PostForm("/circle/gone", "box", string(old.ID), "confirm", "Hill Farm", "replacement", "Hetty", "password", testPassword).WantHTML("@replace.count|done=1|all=2")
	pagetest.Want(t, cleo.firstLiveEvent("/live/circle/new"), "1 of 2 confirmed.", "@replace.waiting|names=Ben Carter", "Hetty has joined")

	if res = ben.Get("/"); strings.Count(res.Body, `href="`+gone+`"`) != 1 {
		t.Error("Ben is not asked exactly once")
	}
	ben.PostForm("/circle/gone", "box", string(old.ID), "confirm", "Hill Farm", "password", testPassword) // names no replacement
	if b, _ := w.Roster().Box(old.ID); b.Status != roster.StatusLost || b.ReplacedBy != testBoxKey(4).BoxID() {
		t.Fatalf("the old box is %+v", b)
	}
	cleo.Get("/circle/new").WantHTML("@new.gone.done", "@new.gone.former|place=Hilda at Hill Farm", "New box set up")
	cleo.Get("/").WantNo("/circle/new")
	ada.Get("/circle/lost").WantHTML("Old box: Hilda at Hill Farm", `href="`+gone+`"`).WantNo("@circle.left")
}

func TestReplaceBoxForm_KeepsInvitationAndExplainsErrors(t *testing.T) {
	w := newTestEnv(t)
	go w.server.Run(t.Context())
	b, link := w.newBrowser(), newTestTicket(t, w).Link()
	b.Get("/").WantHTML(`href="/p/replace"`, "@first-run.replace")
	b.PostForm("/p/replace", "ticket", link).WantHTML("@new.title", link, "@join.there").WantNo("@replace.ask", `name="person"`)
	fields := []string{"replace", "yes", "ticket", link, "house", "Oak Street", "password", "weak"}
	b.PostForm("/join", fields...).WantHTML("@replace.login.need", "@new.title")
	for reason, want := range map[string]string{circle.ReasonLoginExists: "Wrong password.", circle.ReasonNoSuchLogin: "has no account named ben.carter"} {
		w.joinFunc = func(context.Context, func(pair.JoinProgress)) error {
			return &circle.JoinError{Reason: reason, HouseOrLoginName: "ben.carter"}
		}
		b.PostForm("/join", append(fields, "login", "Ben Carter")...)
		w.waitForJoinEnd()
		b.Get("/joining").WantHTML(want, "@new.title")
	}
	if a := w.server.joinTracker.lastAttempt; !a.user.HasAccount || !a.location.IsReplacement {
		t.Errorf("the attempt is %+v", a)
	}
}

func TestJoinRequest_WarnsOfSecondAccount(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	for name, wantWarning := range map[string]bool{"Ben Carter": true, "Dora Quinn": false} {
		w.inviter.pending = []pair.PendingJoin{{Box: testBoxKey(9).BoxID(), VerificationWords: sampleVerificationWords(), Application: pair.JoinApplication{
			BoxName: "Quentin", HouseName: "Quay", KeeperName: "other", NewAccountRecord: wire.MustMarshal(circlestate.Account{LoginName: "other", FullName: name})}}}
		if res := b.Get("/invite/box"); strings.Contains(res.Body, "a second, empty one") != wantWarning {
			t.Errorf("%s: want a warning: %t", name, wantWarning)
		}
	}
}
