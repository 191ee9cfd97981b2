package appliancetest_test

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/mail"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

func TestReset_OmittedOnlyInTheBrowserThatChoseThePassword(t *testing.T) {
	var mails appliancetest.FakeMailServer
	withAuditedBox(t, appliancetest.Config{SendMail: mails.Send}, func(t *testing.T, env *appliancetest.Env, b *appliancetest.Box) {
		ada, ben := appliancetest.MustAccountID(t, b, "ada"), appliancetest.MustAccountID(t, b, "ben")
		must(t, b.Core().Alerts.SetMailServer(t.Context(), ada, mail.Server{Host: "smtp.example.org", FromAddress: "box@example.org"}))
		must(t, b.Core().Alerts.SetEmailAddress(t.Context(), ben, "ben@example.org"))
		password, own := appliancetest.PasswordFor("ben"), b.NewBrowser()
		connectPhone := func(label string) {
			appliancetest.NewAPIUser(t, b, "ben").Call("POST /v1/accounts/ben/devices", `{"label":"`+label+`"}`).WantStatus(200)
		}
		reset := func() pagetest.Response {
			time.Sleep(time.Second)
			code := testkit.Value(b.Authenticator().IssueCode(account.PurposePasswordReset, ben, ada, time.Hour))
			form := own.Get("/reset/" + url.PathEscape(code)).WantText("@me.password.apps~connected with")
			return form.Submit("@me.password.button", "password", password).WantText("@reset.done")
		}
		connectPhone("first tablet")

		reset().WantNo("@audit.reset", "@me.password.apps.link", "@checklist.title", `call danger`)
		own.Get("/me/security").WantText("@audit.reset").WantNo("@audit.reset.known")
		own.Get("/circle/log").WantText("@eventlog.password-reset.helped")
		b.LoggedInBrowser("ben").Get("/").WantText("@audit.reset").WantHTML(`class="note call danger"`)
		env.WaitUntil("the email is sent", time.Minute, func() bool { return len(mails.EmailsTo("ben")) > 0 })

		connectPhone("second tablet")
		own.PostForm("/login", "login", "ben", "password", password).WantNo("second tablet", "@audit.reset")
		b.NewBrowser().PostForm("/login", "login", "ben", "password", password).WantText("second tablet")
		reset().WantNo("@audit.reset", "second tablet")

		// A reset elsewhere is reported here, and the user's next reset does not hide it.
		time.Sleep(time.Second)
		appliancetest.AtSocket(t, b, boxapi.SetPassword, boxapi.SetPasswordRequest{Login: "ben", Password: password})
		own.PostForm("/login", "login", "ben", "password", password).WantText("@audit.reset")
		reset().WantText("@audit.reset", "second tablet")
	})
}

func TestBurst_IsNoWarningInTheBrowserThatMadeIt(t *testing.T) {
	testtier.LongOnly(t)
	withAuditedBox(t, appliancetest.Config{}, func(t *testing.T, _ *appliancetest.Env, b *appliancetest.Box) {
		const count = 25
		files := testkit.Value(b.OpenUserSpace(t.Context(), "ben"))
		for _, folder := range []string{"/Own", "/Other"} {
			testkit.Value(files.Mkdir(t.Context(), folder, space.WriteOptions{}))
			for i := range count {
				b.MustWrite("ben", fmt.Sprintf("%s/%d.txt", folder, i), []byte("text"))
			}
		}
		remove := func(browser *appliancetest.Browser, folder string) {
			time.Sleep(10 * time.Minute)
			browser.PostForm("/files/ben/" + folder + "?do=remove")
			time.Sleep(time.Minute)
		}
		own, other := b.LoggedInBrowser("ben"), b.LoggedInBrowser("ben")
		remove(own, "Own")
		own.WaitForText("/", "@rewind.notice.own")
		own.Get("/").WantNo("call danger")
		other.Get("/").WantText("@rewind.notice").WantHTML("call danger")
		remove(other, "Other")
		own.WaitForText("/", "@rewind.notice")
		own.Get("/").WantHTML("call danger")
	})
}

func TestBurst_IsEmailedWhileAnEarlierOneIsUndismissed(t *testing.T) {
	testtier.LongOnly(t)
	var mails appliancetest.FakeMailServer
	withAuditedBox(t, appliancetest.Config{SendMail: mails.Send}, func(t *testing.T, _ *appliancetest.Env, b *appliancetest.Box) {
		ada, ben := appliancetest.MustAccountID(t, b, "ada"), appliancetest.MustAccountID(t, b, "ben")
		must(t, b.Core().Alerts.SetMailServer(t.Context(), ada, mail.Server{Host: "smtp.example.org", FromAddress: "box@example.org"}))
		must(t, b.Core().Alerts.SetEmailAddress(t.Context(), ben, "ben@example.org"))
		own, other := b.LoggedInBrowser("ben"), b.LoggedInBrowser("ben")
		files := testkit.Value(b.OpenUserSpace(t.Context(), "ben"))
		// The last burst stands for one that was made with a copy of the first browser's cookie.
		for n, browser := range []*appliancetest.Browser{own, other, own} {
			folder := fmt.Sprint("/Folder", n)
			testkit.Value(files.Mkdir(t.Context(), folder, space.WriteOptions{}))
			for i := range 25 {
				b.MustWrite("ben", fmt.Sprintf("%s/%d.txt", folder, i), []byte("text"))
			}
			time.Sleep(10 * time.Minute)
			before := len(mails.EmailsTo("ben"))
			browser.PostForm("/files/ben" + folder + "?do=remove")
			time.Sleep(30 * time.Minute)
			if got := len(mails.EmailsTo("ben")) - before; got != 1 {
				t.Errorf("burst %d caused %d emails, want 1", n+1, got)
			}
		}
	})
}

func TestSidebar_DoesNotWarnOfANewWebsite(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "ben", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		anna := boxes[0].LoggedInBrowser("anna")
		site := anna.PostForm("/sites/new", "key", anna.Get("/sites/new").Field("key"), "title", "Eggs", "starter", "empty")
		pagetest.WantNo(v.T, sidebarOf(site.WantText("@sites.created")), "@nav.status.uncertain")
		for wait := 10 * time.Millisecond; wait < 5*time.Minute; wait *= 2 {
			time.Sleep(wait)
			pagetest.WantNo(v.T, sidebarOf(anna.Get(site.FinalPath)), "@nav.status.uncertain")
		}
	})
}
