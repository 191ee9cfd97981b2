//go:build !race || long

package appliancetest_test

import (
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/raftnode/fsm/circlestate"
)

// A thief uses a box before anybody misses it. Once it is marked as stolen, its app passwords and
// all Digest hashes are dead, the people are told, and a keeper revokes the rest.
func TestStolen_RevokesAndQueuesCredentials(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo"}, func(v village, boxes []*appliancetest.Box) {
		t, ctx, mill, oak, elm := v.t, v.t.Context(), boxes[0], boxes[1], boxes[2]
		v.Until("level 3", time.Minute, func() bool { return elm.Node().Level() >= circlestate.OriginLevel })
		appPassword := func(at *appliancetest.Box, name string) string {
			_, password, err := at.Circle().AddDevice(ctx, "robin", name)
			must(t, err)
			return password
		}
		opens := func(password string) (basic, digest bool) {
			const path = "/dav/robin/before.txt"
			challenge := programAt(v.World, oak, "GET", path, "", "")
			return programAt(v.World, oak, "GET", path, "", basicAuth("robin", password)).Status == http.StatusOK,
				programAt(v.World, oak, "GET", path, "", digestAuth(challenge, "robin", password, path)).Status == http.StatusOK
		}
		own, taken := appPassword(mill, "Laptop"), appPassword(elm, "Burner")
		elm.AddAccount("eve")
		invite, err := elm.Circle().InviteAccount(ctx, accountIDAt(t, elm, "cleo"), "mallory", "Mallory")
		must(t, err)
		must(t, elm.Circle().SetPassword(ctx, "robin", appliancetest.Password("robin"), "the thief chose this one"))
		time.Sleep(5 * time.Second)
		if basic, digest := opens(taken); !basic || !digest {
			t.Fatalf("before the theft: Basic %t, Digest %t", basic, digest)
		}

		for _, keeper := range []string{"anna", "bela"} {
			_, err := mill.Circle().Stolen(ctx, "elm", "", keeper, appliancetest.Password(keeper))
			must(t, err)
		}
		v.Until("oak knows", time.Minute, func() bool { return !member(t, oak, elm.ID()) })
		fresh := appPassword(oak, "New laptop")
		for _, c := range []struct {
			name, password string
			basic, digest  bool
		}{{"made at the stolen box", taken, false, false}, {"older", own, true, false}, {"newer", fresh, true, true}} {
			if basic, digest := opens(c.password); basic != c.basic || digest != c.digest {
				t.Errorf("an app password that is %s: Basic %t, Digest %t", c.name, basic, digest)
			}
		}
		if _, open := oak.Circle().Invited(invite.Code); open {
			t.Error("the thief's invitation is still open")
		}
		for _, want := range []string{"An app password of The person robin was revoked", "the account of The person eve", "the password of The person robin", "Digest"} {
			if !strings.Contains(diaryFor(t, oak, "bela"), want) {
				t.Errorf("the event log lacks %q:\n%s", want, diaryFor(t, oak, "bela"))
			}
		}
		robin := reader{t, oak.Browser()}
		robin.posts("/login", "login", "robin", "password", "the thief chose this one")
		robin.opens("/").says("Check your account", "“Burner” was made there and no longer works", "Your password was last set there")

		anna := v.logsIn(mill, "anna")
		anna.opens("/").says("Review what came from the stolen box", "2 accounts, passwords or links", "Choose a new, long password")
		must(t, oak.Circle().SetPassword(ctx, "cleo", appliancetest.Password("cleo"), "one that the thief has no hash of"))
		stolen, _ := oak.Circle().Roster().Box(elm.ID())
		if oak.Circle().AtRisk(accountIDAt(t, oak, "cleo"), stolen).Password {
			t.Error("a password that was chosen after the theft is at risk")
		}
		var form []string
		for _, m := range regexp.MustCompile(`name="(r[^"]*)" value="revoke"`).FindAllStringSubmatch(anna.opens("/circle/review").Body, -1) {
			form = append(form, m[1], "revoke")
		}
		anna.posts("/circle/review", append(form, "password", "a guess")...).says("That is not your password")
		anna.signs("/circle/review", "anna", form...).says("There is nothing to review")
		for login, password := range map[string]string{"eve": appliancetest.Password("eve"), "robin": "the thief chose this one"} {
			if _, _, err := mill.Accounts().Login(ctx, login, password); !errors.Is(err, account.ErrWrong) {
				t.Errorf("%s logs in after the review: %v", login, err)
			}
		}
		time.Sleep(5 * time.Second)
		if basic, _ := opens(fresh); basic {
			t.Error("an app password that is younger than the thief's password still works")
		}
		v.awaits(anna, "/circle", "certificate keys have been changed")
	})
}
