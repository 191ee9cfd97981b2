//go:build long

package appliancetest_test

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/datakind"
)

// waitForPartnerText is like WaitForText, but allows for the minutes that a link between two NATs takes.
func waitForPartnerText(br *appliancetest.Browser, path, text string) (p pagetest.Response) {
	br.T.Helper()
	if !testkit.Poll(10*time.Minute, 5*time.Second, func() bool { p = br.Get(path); return p.HasText(text) }) {
		br.T.Fatalf("timed out waiting for %q in %v", text, p)
	}
	return p
}

// pairOnPages makes the inviter store for the joiner, and the other way round if mutual is "yes". It
// returns the pages that follow the approvals.
func pairOnPages(joiner, inviter *appliancetest.Browser, mutual string) (atJoiner, atInviter pagetest.Response) {
	link := linkOnPage(inviter.Get("/backups").Click("@backups.add.partner").Submit("@backups.invite.button", "quota", "100 MB", "mutual", mutual))
	path := joiner.Get("/b").Submit("@backups.accept.button", "ticket", link).FinalPath
	atJoiner = confirmAs(joiner, waitForPartnerText(joiner, path, "@waiting.compare").Submit("@waiting.yes", "quota", "100 MB"), "@admit.button")
	return atJoiner, confirmAs(inviter, waitForPartnerText(inviter, path, "@waiting.compare").Submit("@waiting.yes"), "@admit.button")
}

// backUpOnPages presses the button of the box's first target, and returns the result.
func backUpOnPages(w *appliancetest.Env, br *appliancetest.Browser) (result status.BackupResult) {
	w.T.Helper()
	backups, began := backupsOf(br.TargetBox), time.Now()
	br.PostForm("/backups/run", "target", backups.Targets()[0].ID).WantText("@backups.run.done")
	w.WaitUntil("the backup of "+br.Login+" is checked", 10*time.Minute, func() bool {
		result = backups.Targets()[0].History.BackupResult
		return result.LastCheck.After(began)
	})
	return result
}

func TestBackupPartner_CircleReturnsAfterAFireThroughThePages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(30 * 365 * 24 * time.Hour) // share links need a date that boxes accept
		// With Encryption, the blank box restarts by itself.
		w := newSimulation(t, appliancetest.Config{EnableWebUI: true, Encryption: true, NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}})
		w.Net.StartMainlineDHT(t, 100, 10)
		bensRouter := w.Net.AddRouter(p2ptest.PortRestricted)
		mill := startBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddRouter(p2ptest.PortRestricted).AddMachine())
		oak := startBoxWithCircle(w, "oak", "Oak Street", "Ducks", "ben", bensRouter.AddMachine())
		anna, ben, video := mill.LoggedInBrowser("anna"), oak.LoggedInBrowser("ben"), randomBytes(1, 3<<20)
		atAnna, atBen := pairOnPages(anna, ben, "yes")
		code := saveBackupCode(waitForSheet(atAnna))
		saveBackupCode(waitForSheet(atBen))
		mill.AddAccount("robin")
		mill.MustWrite("anna", "/video", video)
		sam := newSampleOwner(t, mill, "sam").createSamples()
		sam.recordStates()
		backUpOnPages(w, ben)
		first := backUpOnPages(w, anna)
		mill.MustWrite("robin", "/newer", []byte("only on a laptop"))
		fingerprint, oldKey := fetchDataFingerprint(t, mill), partnerRemote(t, mill)

		mill.Destroy()
		bensRouter.ChangeWANAddr()
		blank := w.StartBox("new", "", w.Net.AddRouter(p2ptest.PortRestricted).AddMachine())
		help := ben.Get("/backups").Click("@backups.stored.last").Submit("@backups.help-restore")
		visitor := blank.NewBrowser()
		path := "/restore/" + visitor.Get("/").Click("@rebuild.title").Submit("@rebuild.continue", "ticket", linkOnPage(help), "backup-code", code).Field("id")
		const picture = `class="picture"[^>]*>([^<]+)<`
		words := waitForPartnerText(visitor, path, "@joining.wait.text").Matches(picture)
		request := ben.WaitForText("/", "@backups.pairing.card").Click("@home.waiting.link").WantText("@backups.pairing.restores")
		if len(words) != 4 || !slices.Equal(words, request.Matches(picture)) {
			t.Fatalf("Anna sees %v, and Ben %v", words, request.Matches(picture))
		}
		confirmAs(ben, request.Submit("@waiting.yes"), "@admit.button")
		waitForPartnerText(visitor, path, "@rebuild.login").Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna"))
		ben.WaitForText("/backups", "@backup-partner.replaced").WantText("@backup.state.never").WantNo("@backup.state.checked")
		w.WaitUntil("the box is restored", 10*time.Minute, func() bool { return blank.IsOpen() && blank.Circle().IsClaimed() })

		sam.settle(blank)
		for _, k := range datakind.All() {
			sam.want(blank, k, cmp.Or(map[*datakind.Kind]datakind.Effect{datakind.LoginLinks: datakind.Ended, datakind.CircleSecret: datakind.Replaced}[k], datakind.Kept))
		}
		blank.MustHaveFile("anna", "/video", video)
		if fetchDataFingerprint(t, blank) == fingerprint {
			t.Error("a sync client would delete its newer file instead of uploading it")
		}
		anna = blank.LoggedInBrowser("anna")
		anna.Get("/").WantText("@rebuild.review")
		anna.Get("/backups").WantText("@backup.state.last").WantNo("@backups.stored.usage", "@backup.state.never")
		if next := backUpOnPages(w, anna); next.UploadedBytes > first.UploadedBytes/10 || partnersOf(oak).Stored()[0].Usage.Snapshots < 2 {
			t.Errorf("the backups have uploaded %d and %d bytes, and Ben stores %+v", first.UploadedBytes, next.UploadedBytes, partnersOf(oak).Stored())
		}

		ben.PostForm("/backups/run", "target", backupsOf(oak).Targets()[0].ID)
		if c, err := partnersOf(blank).Dial(t.Context(), "Ben", oldKey); err == nil {
			c.Close()
			t.Error("the old sending key still works")
		}
		w.WaitUntil("Ben's attempt ends", 10*time.Minute, func() bool { return !backupsOf(oak).Report(i18n.English())[0].IsRunning })
		lost := ben.Get("/backups").WantText("@backup-partner.replaced").WantNo("@backup.state.checked")
		confirmAs(ben, lost.Submit("@backups.remove"), "@backups.remove")
		pairOnPages(ben, anna, "")
		waitForPartnerText(ben, "/backups", "@backups.first")
		backUpOnPages(w, ben)
		anna.Get("/backups").WantText("@backups.stored.last")
		for _, secret := range []string{code, strings.ReplaceAll(code, "-", ""), appliancetest.PasswordFor("anna"), strings.TrimPrefix(path, "/restore/")} {
			if lines := slices.Concat(blank.Log.LinesContaining(secret), oak.Log.LinesContaining(secret)); len(lines) > 0 {
				t.Errorf("a log has a secret: %q", lines)
			}
		}
	})
}

// Oak stores for Ben, and its circle sends to him.
func TestBackupPartner_OutlastsHandoverSplitAndMerge(t *testing.T) {
	withDatedCircle(t, []string{"anna", "bela"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		t, mill, oak := v.t, boxes[0], boxes[1]
		ben := startBoxWithCircle(v.Env, "ben", "Far Away", "Coop", "ben", v.Net.AddMachine())
		pairAsPartners(t, v.Env, oak, ben, true)
		mustRunBackup(t, oak)
		mustRunBackup(t, ben)
		shared := partnerRemote(t, oak)
		wantBensBackups := func(event string) {
			t.Helper()
			before := len(testkit.Value(backupsOf(ben).Snapshots(t.Context(), backupsOf(ben).Targets()[0].ID)))
			if b := mustRunBackup(t, ben); b.DamagedObjects > 0 || before == 0 || partnersOf(oak).Stored()[0].Usage.Snapshots <= before {
				t.Errorf("after the %s, Ben has %+v, and oak stores %+v", event, b, partnersOf(oak).Stored())
			}
		}

		oak.AddAccount("zoe")
		zoe := mustAccountID(t, oak, "zoe")
		testkit.Value(handoverManagerOf(oak).OfferBox(t.Context(), mustAccountID(t, oak, "bela"), oak.ID(), zoe, appliancetest.PasswordFor("bela")))
		testkit.Value(handoverManagerOf(oak).Sign(t.Context(), zoe, testkit.Value(handoverManagerOf(oak).State()).PendingTransfers[0].ID, appliancetest.PasswordFor("zoe")))
		v.WaitForReplication(2, 3*time.Minute)
		oak.KeeperLogin = "zoe"
		keeper := oak.LoggedInBrowser("zoe")
		keeper.WaitForText("/backups", "@backups.stored.last")
		oak.LoggedInBrowser("bela").Get("/backups").WantNo("@backups.stored.last")
		wantBensBackups("handover")

		keeper.PostWithPassword("/circle/part", "zoe", "box", string(oak.ID()), "anyway", "yes")
		keeper.WaitForText("/box/out", "@out.own")
		keeper.PostWithPassword("/box/out/own", "zoe", "circle", "Ducks").WantText("@own.done|circle=Ducks")
		v.WaitUntil("the backup code is replaced", 30*time.Minute, func() bool { return backupsOf(mill).CodeState() == status.BackupCodeReplaced })
		if mustRunBackup(t, mill); bytes.Equal(partnerRemote(t, mill).Seed, shared.Seed) || len(backupsOf(oak).Targets()) > 0 {
			t.Error("the box that has split off can still reach the old circle's backup")
		}
		wantBensBackups("split")

		requestMerge(v.Env, oak, mill, mill.CreateTicket(), "yes")
		restartIntoMergedCircle(v.Env, oak, mill)
		v.WaitUntil("oak knows the target", 3*time.Minute, func() bool { return len(backupsOf(oak).Targets()) == 1 })
		mustRunBackup(t, oak)
		wantBensBackups("merge")
	})
}

func TestBackupPartner_StoringBoxEncryptsAndLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, appliancetest.Config{EnableWebUI: true, Encryption: true})
		mill := startBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		oak := startBoxWithCircle(w, "oak", "Oak Street", "Ducks", "ben", w.Net.AddMachine())
		pairAsPartners(t, w, mill, oak, false)
		mustRunBackup(t, mill)
		elm := w.StartBox("elm", "Elm Street", w.Net.AddMachine())
		elm.Join(oak, "cleo")
		for _, b := range []*appliancetest.Box{oak, elm} {
			b.WaitSettled()
		}
		w.EnableLocking(oak)
		elm.Stop()
		oak.Crash()
		oak.Start()
		w.WaitUntil("oak is locked", time.Minute, oak.IsLocked)
		if _, err := runAllBackups(t, mill); err == nil {
			t.Error("a locked box has accepted a backup")
		}
		elm.Start()
		oak.WaitOpen()
		if b := mustRunBackup(t, mill); b.DamagedObjects > 0 || partnersOf(oak).Stored()[0].Usage.Snapshots < 2 {
			t.Errorf("Anna has %+v, and Ben stores %+v", b, partnersOf(oak).Stored())
		}
	})
}

func TestRestore_PageForgetsAnAbandonedCode(t *testing.T) {
	withBackup(t, nil, func(t *testing.T, w *appliancetest.Env, dir backupDirectory) {
		browser := w.StartBox("new", "New Street", w.Net.AddMachine()).NewBrowser()
		choice := browser.PostForm("/restore", "folder", dir.path, "backup-code", dir.code).WantText("@rebuild.login")
		time.Sleep(61 * time.Minute)
		browser.Get(choice.FinalPath).WantText("@rebuild.code").WantNo("@rebuild.login")
	})
}
