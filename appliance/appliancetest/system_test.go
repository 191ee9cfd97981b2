package appliancetest_test

import (
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/systemlog"
	"redhen/appliance/system/power"
	"redhen/provision/testtier"
)

func TestPower_KeeperSeesConsequencesAndConfirms(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		var onTrial atomic.Bool
		stopped := make(chan string, 2)
		w := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, ModifyConfig: func(b *appliancetest.Box, c *core.Config) {
			c.Power = &power.Controller{OwnsMachine: b.Name == "mill", IsReleaseOnTrial: onTrial.Load, Stop: func(a power.Action) { stopped <- b.Name + " " + string(a) }}
		}})
		mill, oak := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Hens", "anna", w.Net.AddMachine()), w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		anna, password := mill.LoggedInBrowser("anna"), appliancetest.PasswordFor("anna")
		anna.Get("/settings").WantStatus(http.StatusOK).WantHTML(`href="/box/log"`, `href="/box/restart"`)
		anna.Get("/box/restart").WantHTML(`action="/box/restart"`, `action="/box/shutdown"`)
		anna.Get("/box/shutdown").WantStatus(http.StatusOK).WantHTML("@power.others.none", "presses its power button")
		oak.Join(mill, "ben")
		w.WaitForReplication(2, 5*time.Minute)
		anna.Get("/box/restart").WantStatus(http.StatusOK).WantHTML("@power.others.all", "Oak Street")

		guest := mill.LoggedInBrowser("ben") // the keeper of another box
		for _, got := range []pagetest.Response{
			guest.Get("/box/log"), guest.Get("/box/log.txt"), guest.Get("/box/restart"), guest.PostForm("/box/restart"),
			guest.PostForm("/box/shutdown", "password", appliancetest.PasswordFor("ben")),
		} {
			got.WantStatus(http.StatusOK).WantHTML("@box.not-yours")
		}
		ben := oak.LoggedInBrowser("ben") // oak is an installed box
		ben.Get("/box/restart").WantNo("/box/shutdown")
		ben.PostForm("/box/shutdown", "password", appliancetest.PasswordFor("ben")).WantStatus(http.StatusOK).WantHTML("@power.unsupported")
		ben.Get("/box/restart").WantStatus(http.StatusOK).WantHTML("@power.restart.program")
		anna.PostForm("/box/shutdown").WantStatus(http.StatusUnprocessableEntity).WantHTML("@required.password")
		anna.PostForm("/box/shutdown", "password", "wrong").WantStatus(http.StatusUnprocessableEntity).WantHTML(`id="e-password"`)
		onTrial.Store(true)
		anna.PostForm("/box/restart").WantStatus(http.StatusOK).WantHTML("@power.on-trial")
		anna.PostForm("/box/shutdown", "password", password).WantStatus(http.StatusOK).WantHTML("@power.on-trial")
		onTrial.Store(false)
		if len(stopped) > 0 {
			t.Fatalf("%s without a valid request", <-stopped)
		}

		anna.PostForm("/box/shutdown", "password", password).WantStatus(http.StatusOK).WantHTML("@power.shutdown.done")
		ben.PostForm("/box/restart").WantStatus(http.StatusOK).WantHTML("Restarting", "data-back")
		if got := <-stopped + ", " + <-stopped; got != "mill shutdown, oak restart" {
			t.Error(got)
		}
		oak.Stop()
		w.WaitUntil("oak counts as offline", time.Minute, func() bool { return strings.Contains(anna.Get("/box/restart").Body, "No other box is online") })
	})
}

// TestSystemLog_ContainsNoCredentials uses each kind of credential with debug logging on. It checks
// the raw log as well, because an installed box also writes that to the system journal.
func TestSystemLog_ContainsNoCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, ModifyConfig: func(_ *appliancetest.Box, c *core.Config) {
			c.SystemLog = new(systemlog.Recorder)
			c.Logger = slog.New(slog.NewMultiHandler(c.Logger.Handler(), slog.NewTextHandler(c.SystemLog, &slog.HandlerOptions{Level: slog.LevelDebug})))
		}})
		mill := w.StartBox("mill", "Mill Lane", w.Net.AddMachine())
		claimCode := mill.BoxInfo().ClaimCode
		mill.CreateCircle("Hens", "anna")
		anna, password, ticket := mill.LoggedInBrowser("anna"), appliancetest.PasswordFor("anna"), mill.CreateTicket()
		_, appPassword, err := mill.Circle().AddAppPassword(t.Context(), "anna", "Phone")
		must(t, err)
		_, invitation, _ := strings.Cut(anna.PostForm("/invite/person", "person", "Clara").Body, "/welcome/")
		invitation = invitation[:strings.IndexAny(invitation, `"< `)]
		clara := mill.NewBrowser()
		clara.Get("/welcome/" + invitation).WantStatus(http.StatusOK).WantHTML("Clara")
		clara.PostForm("/welcome/"+invitation, "person", "Clara", "login", "clara", "password", "clara's long password")
		clara.Get("/s/not-a-real-key")
		for range 7 {
			clara.PostForm("/login", "login", "typed into the wrong field", "password", "a mistyped password")
		}
		anna.Do("PROPFIND", "/dav/anna/", nil, "Authorization", appliancetest.BasicAuth("anna", appPassword), "Depth", "0").WantStatus(http.StatusMultiStatus).WantHTML("anna")

		download := anna.Get("/box/log.txt").WantStatus(http.StatusOK).WantHTML("circle founded", "ticket issued")
		anna.Get("/box/log").WantStatus(http.StatusOK).WantHTML("ticket issued")
		if !strings.HasPrefix(download.Header.Get("Content-Disposition"), "attachment") {
			t.Errorf("the log is no download: %v", download.Header)
		}
		for _, secret := range []string{claimCode, password, ticket[len(ticket)-20:], appPassword, invitation, "clara's long password", "not-a-real-key", "wrong field", "mistyped"} {
			if lines := mill.Log.LinesContaining(secret); len(lines) > 0 || strings.Contains(download.Body, secret) { // not a message
				t.Errorf("the log contains %q: %q", secret, lines)
			}
		}
	})
}
