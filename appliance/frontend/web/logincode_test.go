package web

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/public/domain"
	"redhen/raftnode"
)

// extractLinkPath returns the path of the link on a page that starts with prefix.
func extractLinkPath(t *testing.T, body, prefix string) string {
	t.Helper()
	i := strings.Index(body, "http://192.168.1.20"+prefix)
	if i < 0 {
		t.Fatalf("no link to %s in %s", prefix, body[strings.Index(body, "<main"):])
	}
	rest := body[i+len("http://192.168.1.20"):]
	return rest[:strings.IndexAny(rest, "<\" \n")]
}

// atBox returns the same circle as served by box n, which is in another house.
func (te *testEnv) atBox(n int) *testEnv {
	te.t.Helper()
	other := &testEnv{Circle: te.Circle, t: te.t}
	accounts, err := account.New(account.Config{Now: func() time.Time { return te.now() }, BoxKey: testBoxKey(n), CircleState: te.node, PasswordHasher: account.NewHasher(account.HashCost{Passes: 1, MemoryKiB: 64})})
	if err != nil {
		te.t.Fatal(err)
	}
	cfg := te.cfg
	cfg.BoxID, cfg.SessionService = testBoxKey(n).BoxID(), accounts
	other.server = te.newServer(cfg)
	return other
}

// TestDeviceLogin_WorksOnceAtEachHouse checks that a code logs a user in on another phone, at any
// house, and only after confirmation. The short-lived code works once at each box.
func TestDeviceLogin_WorksOnceAtEachHouse(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	res := b.PostForm("/me/another").WantHTML("<svg", "On the Wi-Fi at Mill Lane:\nhttp://192.168.1.20/enter/", "On the Wi-Fi at Oak Street:\nhttp://redhen.local/enter/")
	path := extractLinkPath(t, res.Body, "/enter/")
	for _, house := range []*testEnv{w, w.atBox(2)} {
		other := house.newBrowser()
		other.Get(path).WantHTML("Log in as Ada Brown?")
		if len(other.Cookies) != 0 {
			t.Error("looking at it logs in")
		}
		res = other.PostForm(path).WantHTML("@home.title")
		house.newBrowser().PostForm(path).WantStatus(410).WantHTML("This code is no longer valid.")
		if other.Get(path); other.Path != "/" {
			t.Errorf("back to the code that logged in here: at %s", other.Path)
		}
	}
	ben := w.newLoggedInBrowser("ben")
	res = b.PostForm("/me/another").WantHTML("enter")
	ben.Get(extractLinkPath(t, res.Body, "/enter/")).WantHTML("Log in as Ada Brown?", "@enter.else|you=Ben Carter")
}

// TestLinkHandout_ListsOnlyReachableURLs checks the URLs in the message that passes a login link on
// to another device. The message has the public URL if the circle has a public domain. It never has
// a URL, such as localhost, that works only for the user who created it.
func TestLinkHandout_ListsOnlyReachableURLs(t *testing.T) {
	w := newTestEnvWith(t, func(c *testConfig) { c.HostNames = func() []string { return []string{"mabel.local"} } })
	w.createCircle()
	b := w.newBrowser()
	b.Host = "localhost:8080"
	b.PostForm("/login", "login", "ada", "password", testPassword)
	res := b.PostForm("/me/another")
	if pagetest.Want(t, res.Body, "@handout.here.both|house=Mill Lane", "@login-address.only", "On the Wi-Fi at Mill Lane:\nhttp://mabel.local:8080/enter/"); pagetest.Contains(res.Body, "@login-address.world") || strings.Contains(res.Body, "http://localhost") {
		t.Errorf("addresses that nobody else can open: %s", pagetest.Between(res.Body, "<textarea", "</textarea>"))
	}
	w.publicDomain.settings = &domain.Settings{Domain: "hens.dedyn.io"}
	res = b.PostForm("/me/another")
	if pagetest.Want(t, res.Body, "From anywhere:\nhttps://hens.dedyn.io/enter/"); pagetest.Contains(res.Body, "@login-address.only") {
		t.Error("an address for everywhere opens on one Wi-Fi only")
	}
}

// TestShortLink_RedirectsUntilExpiry checks that a user without a camera can type a short URL in
// the house that shows it.
func TestShortLink_RedirectsUntilExpiry(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	res := b.PostForm("/me/another")
	short := extractLinkPath(t, res.Body, "/c/")
	other := w.newBrowser()
	other.Get("/c/" + strings.ReplaceAll(strings.ToUpper(short[3:]), "0", "O")).WantHTML("Log in as Ada Brown?")
	res = other.Get("/c/hxk4-92mf-7qdt")
	if pagetest.Want(t, res.Body, "@code.short", "Mill Lane"); res.StatusCode != 404 {
		t.Errorf("nobody made it: %d", res.StatusCode)
	}
	w.now = func() time.Time { return time.Now().Add(time.Hour) }
	if code := other.Get(short).StatusCode; code != 404 {
		t.Errorf("an hour later: %d", code)
	}
}

func TestShortLinkStore_EvictsEarliestExpiry(t *testing.T) {
	now := time.UnixMilli(1_790_000_000_000)
	s := newShortLinkStore(func() time.Time { return now })
	first := s.add("/first", now.Add(time.Minute))
	for range maxShortLinks {
		s.add("/more", now.Add(time.Hour))
	}
	if _, ok := s.lookup(first); ok || len(s.byCode) > maxShortLinks {
		t.Errorf("there is no end to them: %d", len(s.byCode))
	}
}

// TestLoginCode_ExplainsWhyInvalid checks that the page for an invalid code says why it is invalid
// and what to do.
func TestLoginCode_ExplainsWhyInvalid(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	res := b.PostForm("/circle/help", "who", "ben", "password", testPassword)
	path := extractLinkPath(t, res.Body, "/reset/")
	for _, c := range []struct {
		path, want string
		code       int
	}{
		{"/reset/GUESS", "This link is incomplete.", 404},
		{path[:len(path)-5], "This link is incomplete.", 404},
		{"/reset/ABCDEFGHIJKLMNOPQRSTUVWXYZ", "This code only works at one house.", 404},
		{"/enter/" + path[len("/reset/"):], "Choose a new password", 200}, // redirects to the page for the code's purpose
		{"/welcome/" + path[len("/reset/"):], "This link is incomplete.", 404},
		{"/welcome/abcdefghabcdefghabcdefgh", "This invitation is no longer valid.", 410},
	} {
		w.newBrowser().Get(c.path).WantStatus(c.code).WantHTML(c.want)
	}
	w.node.CommandErr = raftnode.ErrPartitioned // a partitioned house may not know of the invitation yet
	w.newBrowser().Get("/welcome/abcdefghabcdefghabcdefgh").WantStatus(503).WantHTML("@code.invite-apart")
	w.node.CommandErr = nil
	w.now = func() time.Time { return time.Now().Add(25 * time.Hour) }
	w.newBrowser().Get(path).WantStatus(410).WantHTML("Ask the sender for a new code for Ben Carter")
}

// TestPasswordReset_WithKeeperLink checks that a keeper can issue a password reset link. The link
// works once, ends the old sessions, and is recorded in the event log.
func TestPasswordReset_WithKeeperLink(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	ben := w.newLoggedInBrowser("ben")
	w.newBrowser().Get("/login").WantHTML(`href="/forgot"`)
	p := w.newBrowser().Get("/forgot").WantHTML("@forgot.text", "redhen-reset.txt", "@forgot.linux.line")
	p.WantNo("Ada", "Ben Carter", "Oak Street") // the page is public
	b.Get("/circle/people/ben").WantHTML(`<details id="reset">`, "@end.keeper|name=Ben Carter").WantNo(`action="/circle/end"`)
	b.Get("/circle/help?who=ben").WantHTML(`<details id="reset" open>`)
	b.Get("/circle/people/ada").WantNo(`name="who"`)
	b.PostForm("/circle/help", "who", "ben").WantStatus(422).WantHTML(`<details id="reset" open>`)
	b.PostForm("/circle/help", "who", "ben", "password", "not hers at all").WantHTML("@guest.password.wrong")
	p = b.PostForm("/circle/help", "who", "ben", "password", testPassword).WantHTML("@help.link.text|name=Ben Carter")
	path := extractLinkPath(t, p.Body, "/reset/")
	friend := w.atBox(2).newBrowser()
	b.Get(path).WantHTML("@code.else|name=Ben Carter|you=Ada Brown")
	friend.Get(path).WantHTML("@reset.text|login=ben", "Another keeper still can.")
	friend.PostForm(path, "password", "short").WantHTML("easy to guess")
	p = friend.PostForm(path, "password", "a new one for ben").WantHTML("Password changed for “ben”.")
	friend.Get("/circle/log").WantHTML("@eventlog.password-reset.helped|by=Ada Brown|name=Ben Carter")
	p.WantNo("@forgot.self.text")
	if code := w.newBrowser().PostForm(path, "password", "one more for ben").StatusCode; code != 410 {
		t.Errorf("a second time: %d", code)
	}
	ben.Fetch("/files/ben").WantStatus(303)
	ben.Get("/files/ben").WantHTML("@login.lost")
	w.newBrowser().Get("/files/ben").WantNo("@enter.else~logged out")
}

// TestRemoveAccount_RequiresKeeperAndConfirmation checks that a keeper can remove the account of a
// user who has left the circle. The account of a keeper cannot be removed.
func TestRemoveAccount_RequiresKeeperAndConfirmation(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	p := b.PostForm("/invite/person", "person", "Clara")
	clara := w.newBrowser()
	clara.PostForm(extractLinkPath(t, p.Body, "/welcome/"), "person", "Clara", "login", "clara", "password", testPassword)
	b.Get("/circle/end?who=clara").WantHTML(`id="close" open`, "@end.text|name=Clara", "@end.albums")
	question := b.Get("/circle/people/clara").Submit("@end.continue", "login-name", "clara").WantText("@end.title|name=Clara")
	question.Submit("@end.button", "password", "not hers at all").WantText("@guest.password.wrong")
	b.PostForm("/circle/end", "who", "clara", "login-name", "ada", "password", testPassword).WantHTML("@end.name|login=clara")
	b.PostForm("/circle/end", "who", "clara", "login-name", "clara", "password", "not hers at all").WantHTML("@guest.password.wrong")
	clara.PostForm("/circle/end", "who", "ada", "login-name", "ada", "password", testPassword).WantHTML("Ask a keeper")
	question.Submit("@end.button", "password", testPassword).WantHTML("@end.done|name=Clara")
	clara.Fetch("/files/clara").WantStatus(303)
	b.PostForm("/circle/end", "who", "ben", "login-name", "ben", "password", testPassword).WantHTML("Nothing was changed")
	if _, err := w.Account("ben"); err != nil {
		t.Errorf("the account of a keeper: %v", err)
	}
}

func TestNonKeeper_CannotResetPasswordsOrConfigureBox(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	res := b.PostForm("/invite/person", "person", "Clara")
	path := extractLinkPath(t, res.Body, "/welcome/")
	res.WantHTML("On the Wi-Fi at Mill Lane:", "http://192.168.1.20"+path)
	clara := w.newBrowser()
	clara.PostForm(path, "person", "Clara", "login", "clara", "password", testPassword)
	clara.Get("/circle/people/ada").WantNo(`name="who"`)
	clara.Get("/circle/help?who=ada").WantHTML("Ask a keeper")
	clara.PostForm("/circle/help", "who", "ada", "password", testPassword).WantNo("/reset/")
	clara.Get("/box").WantHTML("@box.not-yours")
	clara.PostForm("/box", "given", "1").WantHTML("@box.not-yours")
	if settings, err := w.BoxSettings(); err != nil || settings.CircleQuota != 0 {
		t.Errorf("%+v, %v", settings, err)
	}
}

func TestInvitations_ListedAndRevoked(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	res := b.PostForm("/invite/person", "person", "Clara")
	path := extractLinkPath(t, res.Body, "/welcome/")
	res = b.Get("/circle").WantHTML("Invited", "<strong>Clara</strong>", "by Ada Brown, expires")
	b.Get("/circle").WantHTML("People in this circle: 1. Pending invitations: 1.", "up to 100 people")
	which := pagetest.Between(res.Body, `name="which" value="`, `"`)
	b.PostForm("/circle/uninvite", "which", which).WantHTML("@invite.revoked")
	b.PostForm("/circle/uninvite", "which", which).WantText("@invite.not-open").WantNo("@invite.revoked")
	b.Get("/circle").WantHTML("@circle.most|n=1|most=100")
	if code := w.newBrowser().Get(path).StatusCode; code != 410 {
		t.Errorf("it still holds: %d", code)
	}
}

func TestSettings_SaveQuotaAndCopies(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	b.Get("/me").WantHTML(`<option selected>3</option>`)
	b.Get("/box").WantHTML("Mabel is at Mill Lane", "Ben Carter", `value="ben" checked`)
	for bad, cause := range map[string]string{"much": "@input.not-number", "-3": "@input.negative", "NaN": "@input.not-number", "1e99": "@input.too-large"} {
		b.PostForm("/box", "given", bad, "hold", "ben").WantHTML(cause)
	}
	b.PostForm("/box", "given", "0,5").WantHTML("@box.done", `value="0.5"`, `value="ben">`)
	settings, err := w.BoxSettings()
	ben, _ := w.Account("ben")
	if err != nil || settings.CircleQuota != 500_000_000 || len(settings.RefusedAccounts) != 1 || settings.RefusedAccounts[0] != ben.ID {
		t.Errorf("%+v, %v", settings, err)
	}
	b.PostForm("/me/copies", "copies", "2").WantHTML("@me.copies.done|n=2", `<option selected>2</option>`)
	b.PostForm("/me/copies", "copies", "99").WantHTML("@required.copies")
}

// TestForms_ExplainPartition checks that a form explains in plain words when the circle cannot
// commit a change because this box is partitioned.
func TestForms_ExplainPartition(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.node.CommandErr = raftnode.ErrPartitioned
	for _, form := range [][]string{{"/box", "given", "5"}, {"/me/copies", "copies", "2"}, {"/me/devices", "device", "laptop"}, {"/invite/person", "person", "Clara"}} {
		res := b.PostForm(form[0], form[1:]...)
		if res.StatusCode != 422 && res.StatusCode != 503 {
			t.Errorf("%s: %d", form[0], res.StatusCode)
		}
		res.WantHTML("@error.apart~Too few houses are online", "@error.apart~the change may still go through")
	}
}

// TestForgotPassword_ShowsTerminalStepsWithoutSDCard checks that a box installed on Linux, which
// takes updates but has no SD card, shows the instructions for the terminal.
func TestForgotPassword_ShowsTerminalStepsWithoutSDCard(t *testing.T) {
	w := newTestEnvWith(t, func(c *testConfig) { c.BootsFromSDCard = false })
	w.createCircle()
	w.newBrowser().Get("/forgot").WantHTML("<details open><summary>Computer with redhen installed")
}
