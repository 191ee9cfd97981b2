package appliancetest_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

const (
	lostDeviceForm      = "/devices/lost"
	lostDeviceFormRobin = "/circle/people/robin/lost-device"
)

// addPasskey gives Robin a passkey, and returns the name of its checkbox.
func addPasskey(t *testing.T, box *appliancetest.Box, name string) string {
	id := bytes.Repeat([]byte(name), 16)[:16]
	passkey := circlestate.Passkey{ID: id, Name: name, PublicKey: []byte{1}}
	must(t, box.Circle().AddPasskey(t.Context(), circlestate.AddPasskey{Account: appliancetest.MustAccountID(t, box, "robin"), Passkey: passkey}))
	return "key-" + base64.RawURLEncoding.EncodeToString(id)
}

// statusForApp returns the status with which a box answers one of Robin's apps.
func statusForApp(box *appliancetest.Box, app appliancetest.Phone) int {
	return phoneApp{box, "robin", app.Password, androidAppAgent}.send("PROPFIND", robinFiles, "", "Depth", "0").StatusCode
}

func isLoggedIn(b *appliancetest.Browser) bool { return b.Get("/me").FinalPath == "/me" }

func TestLostDevice_EndsWhatThePhoneHoldsAtEveryBox(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bert"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill, oak := v.T, v.T.Context(), boxes[0], boxes[1]
		anna, robin := appliancetest.MustAccountID(t, mill, "anna"), appliancetest.MustAccountID(t, mill, "robin")
		photos, calendar := appliancetest.ConnectPhone(t, mill, "Pixel photos"), appliancetest.ConnectPhone(t, mill, "Pixel calendar")
		laptop := appliancetest.ConnectPhone(t, mill, "Laptop")
		phoneKey := addPasskey(t, mill, "Pixel key")
		addPasskey(t, mill, "Laptop key")
		mill.MustWrite("robin", "/film.mp4", []byte(streamedFilm))
		stream := phoneApp{mill, "robin", photos.Password, androidAppAgent}.streamPath("/film.mp4")
		loginCode := testkit.Value(oak.Authenticator().IssueCode(account.PurposeLogin, robin, robin, time.Hour))
		resetCode := testkit.Value(oak.Circle().IssueResetCode(anna, "robin")).Code
		_, session, err := oak.Authenticator().IssueSession(robin)
		must(t, err)
		programTicket := testkit.Value(oak.Authenticator().IssueScopedTicket(session, "wiki"))
		testkit.Value(servicesOf(mill).Create(ctx, robin, "wiki", service.Change{}))
		own, phoneBrowser := mill.LoggedInBrowser("robin"), oak.LoggedInBrowser("robin")
		own.PostForm("/links/new", "space", "robin", "path", "film.mp4", "look", "on")
		v.WaitSettled()
		for _, box := range boxes { // a box may cache a password that it has checked
			wantPlays(t, box, stream)
			statusForApp(box, calendar)
		}

		form := own.Get("/devices").Click("@me.elsewhere").WantText("@lost-device.text", "Pixel photos", "Laptop", "Pixel key")
		phoneBrowser.PostForm("/me/devices", "device", "Added by the thief")
		done := form.Submit("@lost-device.button", "app-"+photos.ID, "on", "app-"+calendar.ID, "on", phoneKey, "on")
		done.WantText("@lost-device.done.browsers", "@me.device.removed|name=Pixel calendar", "@lost-device.done.passkey|name=Pixel key")
		done.WantText("@lost-device.password", "@lost-device.links.one", "@lost-device.programs.names|names=“wiki”")
		done.WantNo("@lost-device.failed", "@lost-device.offline.one", "@lost-device.told", "@lost-device.reset-links")
		pagetest.Want(t, listWithID(done, "kept"), "Laptop key", "Added by the thief")
		pagetest.WantNo(t, listWithID(done, "kept"), "Pixel")

		time.Sleep(time.Second)
		if !isLoggedIn(own) || isLoggedIn(phoneBrowser) {
			t.Errorf("logged in: this browser %v, the phone's browser %v", isLoggedIn(own), isLoggedIn(phoneBrowser))
		}
		for _, box := range boxes {
			got := [3]int{statusForApp(box, photos), statusForApp(box, calendar), statusForApp(box, laptop)}
			if got != [3]int{401, 401, 207} {
				t.Errorf("at %s, the apps get %v", box.Name, got)
			}
			play(box, stream).WantStatus(404)
			for _, code := range []string{loginCode, resetCode} {
				if _, err := box.Authenticator().VerifyCode(code); !errors.Is(err, account.ErrCodeUsed) {
					t.Errorf("a code at %s: %v", box.Name, err)
				}
			}
			if _, err := box.Authenticator().VerifyScopedTicket(programTicket, "wiki", time.Hour); err == nil {
				t.Errorf("the program's ticket still works at %s", box.Name)
			}
		}
		own.Get("/").WantNo("@audit.lost-device")
	})
}

func TestLostDevice_KeeperNeedsOwnPasswordAndUserIsTold(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bert"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, oak := v.T, boxes[0], boxes[1]
		phone := appliancetest.ConnectPhone(t, mill, "Pixel")
		choice := []string{"disconnect", "yes", "app-" + phone.ID, "on"}
		anna, robin := mill.LoggedInBrowser("anna"), oak.LoggedInBrowser("robin")
		robin.Get("/circle/people/anna").WantNo("@me.elsewhere")
		robin.PostWithPassword("/circle/people/anna/lost-device", "robin", choice...).WantText("@keepers.title")
		anna.PostForm(lostDeviceForm, choice...) // her own form cannot name Robin's app
		anna.PostForm(lostDeviceFormRobin, choice...).WantText("@lost-device.confirm").WantNo("Pixel")
		anna.PostWithPassword(lostDeviceFormRobin, "robin", choice...).WantText("@lost-device.confirm").WantNo("Pixel")
		permitForBert := anna.PostWithPassword("/circle/people/bert/lost-device", "anna").Field("permit")
		anna.PostForm(lostDeviceFormRobin, append(choice, "permit", permitForBert)...).WantText("@lost-device.confirm")
		anna.PostWithPassword("/circle/people/robi/lost-device", "anna", choice...).WantStatus(404)
		if statusForApp(mill, phone) != 207 || !isLoggedIn(robin) {
			t.Fatal("a refused form has had an effect")
		}

		question := anna.Get("/circle/people/robin").Click("@me.elsewhere").WantNo("Pixel")
		form := question.Submit("@lost-device.continue", "password", appliancetest.PasswordFor("anna")).WantText("Pixel")
		time.Sleep(time.Hour) // she must enter her password again, and her choice is kept
		done := form.Submit("@lost-device.button", "app-"+phone.ID, "on").Submit("@lost-device.continue", "password", appliancetest.PasswordFor("anna"))
		done.WantText("@lost-device.done.browsers.other|name=The person robin", "@me.device.removed|name=Pixel", "@lost-device.told")
		done.Click("@circle.help").WantText("@help.button")
		time.Sleep(time.Minute)
		if statusForApp(oak, phone) != 401 || isLoggedIn(robin) || !isLoggedIn(anna) {
			t.Errorf("the app gets %d; logged in: Robin %v, Anna %v", statusForApp(oak, phone), isLoggedIn(robin), isLoggedIn(anna))
		}
		robin = oak.LoggedInBrowser("robin")
		robin.Get("/").WantText("@audit.lost-device", "@audit.lost-device.by|names=The person anna")
		robin.Get("/me/security").WantText("@audit.lost-device", "@audit.revoked.do~Change your password")
		robin.Get("/circle/log").WantText("@eventlog.socket-revoked|by=The person anna|name=The person robin").WantNo("Pixel")
	})
}

func TestLostDevice_AsksForNoChoiceWithoutAppsOrPasskeys(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(_ appliancetest.WebCircle, boxes []*appliancetest.Box) {
		form := boxes[0].LoggedInBrowser("anna").Get(lostDeviceForm)
		form.WantText("@lost-device.browsers").WantNo("@lost-device.text", "@lost-device.apps")
		form.Submit("@lost-device.button").WantText("@lost-device.done.browsers")
	})
}

func TestLostDevice_SaysWhereThePhoneStillWorks(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bert", "carl"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, elm := v.T, boxes[0], boxes[2]
		phone := appliancetest.ConnectPhone(t, mill, "Pixel")
		v.WaitSettled()
		atElm, keeperAtElm := elm.LoggedInBrowser("robin"), elm.LoggedInBrowser("carl")
		elm.Machine.SetUnplugged(true)
		time.Sleep(time.Minute)

		choice := []string{"disconnect", "yes", "app-" + phone.ID, "on"}
		refused := atElm.Get(lostDeviceForm).WantText("@lost-device.no-majority").Submit("@lost-device.button", choice...)
		refused.WantText("@refusal.needs-house~Another house needs to be online", "@lost-device.refused").WantHTML(`value="on" checked`)
		keeperAtElm.PostWithPassword(lostDeviceFormRobin, "carl", choice...).WantText("@lost-device.refused")
		atElm.Get("/").WantNo("@audit.lost-device")

		mill.LoggedInBrowser("robin").PostForm(lostDeviceForm, choice...).WantText("@me.device.removed|name=Pixel", "@lost-device.offline.one|boxes=elm")
		elm.Machine.SetUnplugged(false)
		v.WaitUntil("the third box has caught up", 5*time.Minute, func() bool { return !isLoggedIn(atElm) })
		v.WaitSettled()
		if got := statusForApp(elm, phone); got != 401 {
			t.Errorf("at the box that was offline, the app gets %d", got)
		}
	})
}

func TestLostDevice_NamesEmailAddressesAndClientSecrets(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		id, robin := appliancetest.MustAccountID(t, mill, "robin"), mill.LoggedInBrowser("robin")
		robin.PostForm("/me/tell", "mail", "alerts@example.org")
		robin.PostForm("/shared/email", "mail", "daily@example.org")
		testkit.Value(servicesOf(mill).Create(t.Context(), id, "wiki", service.Change{}))
		testkit.Value(servicesOf(mill).ResetClientSecret(t.Context(), id, "wiki"))

		left := listWithID(robin.PostForm(lostDeviceForm, "disconnect", "yes"), "remaining")
		pagetest.Want(t, left, "alerts@example.org", `href="/me/tell"`, "daily@example.org", `href="/shared/email"`, `href="/services"`)

		byKeeper := mill.LoggedInBrowser("anna").PostWithPassword(lostDeviceFormRobin, "anna", "disconnect", "yes")
		byKeeper.WantNo("example.org", "wiki")
		byKeeper.WantText("@lost-device.address.other", "@lost-device.daily-mail.other", "@lost-device.client-secrets")
	})
}

func TestRemovePasskey_NeedsPasswordIfThatWorksOnlyAtHome(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		must(t, mill.Circle().SetPasswordOnlyAtHome(t.Context(), testkit.Value(mill.Circle().Account("robin")), true))
		robin := mill.LoggedInBrowser("robin")
		countPasskeys := func() int { return len(testkit.Value(mill.Circle().Account("robin")).Passkeys) }
		// The phone's own passkey is of no use to its owner, so the last one is not the only one that matters.
		addPasskey(t, mill, "Pixel key")
		check := func(path string, fields ...string) {
			before := countPasskeys()
			robin.PostForm(path, fields...)
			question := robin.PostWithPassword(path, "anna", fields...)
			if countPasskeys() != before {
				t.Errorf("%s removed a passkey without the password", path)
				return
			}
			question.Submit("@passkey.remove", "password", appliancetest.PasswordFor("robin"))
			if countPasskeys() == before || !isLoggedIn(robin) {
				t.Errorf("%s with the password left %d passkeys; logged in: %v", path, countPasskeys(), isLoggedIn(robin))
			}
		}
		check(lostDeviceForm, "disconnect", "yes", addPasskey(t, mill, "Laptop key"), "on")
		addPasskey(t, mill, "Tablet key")
		tablet := testkit.Value(mill.Circle().Account("robin")).Passkeys[1]
		check("/me/security/revoke", "id", fmt.Sprintf("#%.12x", sha256.Sum256(slices.Concat(tablet.ID, tablet.PublicKey))))
		check("/me/elsewhere", "passkeys", "yes")
	})
}
