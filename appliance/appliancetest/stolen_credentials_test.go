package appliancetest_test

import (
	"errors"
	"net/http"
	"regexp"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier"
)

// TestStolen_RevokesAndQueuesCredentials covers a thief who uses a box before anyone notices that
// it is missing. Once the box is reported as stolen, the app passwords created on it and all Digest
// hashes must stop working. The affected users must be notified, and a keeper revokes the remaining
// credentials.
func TestStolen_RevokesAndQueuesCredentials(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill, oak, elm := v.T, v.T.Context(), boxes[0], boxes[1], boxes[2]
		v.WaitSettled()
		appPassword := func(box *appliancetest.Box, name string) string {
			_, password, err := box.Circle().AddAppPassword(ctx, "robin", name)
			must(t, err)
			return password
		}
		canAuthenticate := func(password string) (basic, digest bool) {
			const path = "/dav/robin/before.txt"
			challenge := appliancetest.SendClientRequest(oak, "GET", path, "", "")
			return appliancetest.SendClientRequest(oak, "GET", path, "", appliancetest.BasicAuth("robin", password)).StatusCode == http.StatusOK,
				appliancetest.SendClientRequest(oak, "GET", path, "", appliancetest.DigestAuth(challenge, "robin", password, path)).StatusCode == http.StatusOK
		}
		ownerPassword, thiefPassword := appPassword(mill, "Laptop"), appPassword(elm, "Burner")
		elm.AddAccount("eve")
		invite, err := elm.Circle().InviteUser(ctx, appliancetest.MustAccountID(t, elm, "cleo"), "mallory", "Mallory")
		must(t, err)
		must(t, elm.Circle().ChangePassword(ctx, "robin", appliancetest.PasswordFor("robin"), "the thief chose this one"))
		time.Sleep(5 * time.Second)
		if basic, digest := canAuthenticate(thiefPassword); !basic || !digest {
			t.Fatalf("before the theft: Basic %t, Digest %t", basic, digest)
		}

		for _, keeper := range []string{"anna", "bela"} {
			_, err := mill.Circle().DeclareStolen(ctx, "elm", "", keeper, appliancetest.PasswordFor(keeper))
			must(t, err)
		}
		v.WaitUntil("oak knows", time.Minute, func() bool { return !appliancetest.IsActiveMember(t, oak, elm.ID()) })
		fresh := appPassword(oak, "New laptop")
		for _, c := range []struct {
			name, password string
			basic, digest  bool
		}{{"made at the stolen box", thiefPassword, false, false}, {"older", ownerPassword, true, false}, {"newer", fresh, true, true}} {
			if basic, digest := canAuthenticate(c.password); basic != c.basic || digest != c.digest {
				t.Errorf("an app password that is %s: Basic %t, Digest %t", c.name, basic, digest)
			}
		}
		if _, open := oak.Circle().LookupInvitation(invite.Code); open {
			t.Error("the thief's invitation is still open")
		}
		for _, want := range []string{"One of The person robin’s app passwords or access keys was revoked", "The person eve’s account", "The person robin’s password", "Digest"} {
			pagetest.Want(t, eventLogFor(t, oak, "bela"), want)
		}
		robin := oak.NewBrowser()
		robin.PostForm("/login", "login", "robin", "password", "the thief chose this one")
		robin.Get("/").WantText("@theft.head", "“Burner” was created on the stolen box and no longer works", "@theft.own.2")

		anna := mill.LoggedInBrowser("anna")
		anna.Get("/").WantText("@review.title", "@review.call|n=2", "@theft.own.password")
		must(t, oak.Circle().ChangePassword(ctx, "cleo", appliancetest.PasswordFor("cleo"), "one that the thief has no hash of"))
		stolen, _ := oak.Circle().Roster().Box(elm.ID())
		if oak.Circle().CredentialsAtRisk(appliancetest.MustAccountID(t, oak, "cleo"), stolen).IsPasswordExposed {
			t.Error("a password that was chosen after the theft is at risk")
		}
		var form []string
		for _, m := range regexp.MustCompile(`name="(r[^"]*)" value="revoke"`).FindAllStringSubmatch(anna.Get("/circle/review").Body, -1) {
			form = append(form, m[1], "revoke")
		}
		anna.PostForm("/circle/review", append(form, "password", "a guess")...).WantText("Wrong password")
		anna.PostWithPassword("/circle/review", "anna", form...).WantText("@review.none")
		for login, password := range map[string]string{"eve": appliancetest.PasswordFor("eve"), "robin": "the thief chose this one"} {
			if _, _, err := mill.Authenticator().Login(ctx, login, password); !errors.Is(err, account.ErrWrongCredentials) {
				t.Errorf("%s logs in after the review: %v", login, err)
			}
		}
		time.Sleep(5 * time.Second)
		if basic, _ := canAuthenticate(fresh); basic {
			t.Error("an app password that is younger than the thief's password still works")
		}
		anna.WaitForText("/circle", "@fault.box-stolen.heals")
	})
}
