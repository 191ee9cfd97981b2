package appliancetest_test

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/eventlog"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

// Bert and Dora turn the setting on, and their circle then joins one that has another dora with the
// same password.
func TestOnlyAtHome_CoversEveryFrontendAfterAMerge(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		oak, mill := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine()), appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		oak.AddAccount("dora")
		mill.AddAccount("dora")
		for _, login := range []string{"bert", "dora"} {
			mill.LoggedInBrowser(login).PostWithPassword("/me/password-only-at-home", login, "turn", "on").WantText("@only-at-home.on.done")
		}
		if !slices.ContainsFunc(mill.RecentEvents(), func(l eventlog.Line) bool {
			return strings.Contains(l.Description, "was turned on for bert")
		}) {
			t.Errorf("events: %v", mill.RecentEvents())
		}
		record, appPassword := account.NewAppPassword("bert", "phone")
		_, err := mill.RaftNode().ProposeCommand(t.Context(), circlestate.Command{AddAppPassword: &circlestate.AddAppPassword{Account: appliancetest.MustAccountID(t, mill, "bert"), AppPassword: record}})
		must(t, err)
		mergestest.RequestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(w, mill, oak)
		mill.WaitSettled()

		send := func(box *appliancetest.Box, from, route, login, password string, header ...string) pagetest.Response {
			br := box.NewBrowser()
			br.ClientAddr, br.SimulateTLS = netip.MustParseAddr(from), true
			method, path, _ := strings.Cut(route, " ")
			return br.Do(method, path, nil, append(header, "Authorization", appliancetest.BasicAuth(login, password), "Depth", "0", "OCS-APIRequest", "true")...)
		}
		const home, away = "192.168.1.20", "198.51.100.9"
		password := appliancetest.PasswordFor("bert")
		for _, route := range []string{"PROPFIND /dav/bert/", "PROPFIND /remote.php/dav/calendars/bert/", "GET /ocs/v2.php/core/getapppassword", "GET /v1/status", "GET /metrics"} {
			if got := send(mill, home, route, "bert", password); got.StatusCode >= 300 {
				t.Errorf("%s at home: %d", route, got.StatusCode)
			}
			for _, box := range []*appliancetest.Box{oak, mill} {
				right, wrong := send(box, away, route, "bert", password), send(box, away, route, "bert", "wrong horse")
				if right.StatusCode != http.StatusUnauthorized || right.Body != wrong.Body || !strings.Contains(right.Body, "Password only at home") {
					t.Errorf("%s at %s: %d %q, and for a wrong password %q", route, box.Name, right.StatusCode, right.Body, wrong.Body)
				}
			}
			send(mill, home, route, "bert", password, "X-Forwarded-For", away).WantStatus(http.StatusUnauthorized)
		}
		send(oak, away, "PROPFIND /dav/bert/", "bert", appPassword).WantStatus(http.StatusMultiStatus)

		// At mill, "dora" means the renamed dora2. Her client must not get the other Dora's files.
		const whoAmI = "GET /ocs/v2.php/cloud/user"
		send(mill, home, whoAmI, "dora", appliancetest.PasswordFor("dora")).WantStatus(http.StatusOK)
		send(mill, away, whoAmI, "dora", appliancetest.PasswordFor("dora")).WantStatus(http.StatusUnauthorized)
		send(oak, away, whoAmI, "dora2", appliancetest.PasswordFor("dora")).WantStatus(http.StatusUnauthorized)
		send(oak, away, whoAmI, "dora", appliancetest.PasswordFor("dora")).WantStatus(http.StatusOK)
	})
}

func TestOnlyAtHome_TellsTheUserWhenTheSocketTurnsItOff(t *testing.T) {
	testtier.LongOnly(t)
	withAuditedBox(t, appliancetest.Config{}, func(t *testing.T, _ *appliancetest.Env, b *appliancetest.Box) {
		ben := b.LoggedInBrowser("ben")
		ben.PostWithPassword("/me/password-only-at-home", "ben", "turn", "on").WantText("@only-at-home.on.done")
		appliancetest.NewAPIUser(t, b, "ada").Call("PUT /v1/accounts/ben/password-only-at-home", `{"enabled":false}`).WantStatus(http.StatusForbidden)
		appliancetest.NewAPIUser(t, b, "ben").Call("PUT /v1/accounts/ben/password-only-at-home", `{}`).WantStatus(http.StatusBadRequest)
		ben.Get("/me").WantText("@only-at-home.on")

		appliancetest.AtSocket(t, b, boxapi.SetPasswordOnlyAtHome, boxapi.SetPasswordOnlyAtHomeRequest{Login: "ben", Enabled: new(false)})
		ben.WaitForText("/", "@audit.only-at-home")
		ben.WaitForText("/circle/log", "@eventlog.socket-only-at-home").WantText("@eventlog.home-password-off")
		ben.Get("/me").WantText("@only-at-home.off")
	})
}
