package web

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/public/domain"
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
	body, _ := b.PostForm("/me/another")
	webtest.AssertContains(t, body, "<svg", "On the Wi-Fi at Mill Lane:\nhttp://192.168.1.20/enter/", "On the Wi-Fi at Oak Street:\nhttp://redhen.local/enter/")
	path := extractLinkPath(t, body, "/enter/")
	for _, house := range []*testEnv{w, w.atBox(2)} {
		other := house.newBrowser()
		body, _ = other.Get(path)
		webtest.AssertContains(t, body, "Log in as Ada Brown?")
		if len(other.Cookies) != 0 {
			t.Error("looking at it logs in")
		}
		body, _ = other.PostForm(path)
		webtest.AssertContains(t, body, "Backup status")
		if body, code := house.newBrowser().PostForm(path); code != 410 || !strings.Contains(body, "This code is no longer valid.") {
			t.Errorf("a second time: %d", code)
		}
		if other.Get(path); other.Path != "/" {
			t.Errorf("back to the code that logged in here: at %s", other.Path)
		}
	}
	ben := w.newLoggedInBrowser("ben")
	body, _ = b.PostForm("/me/another")
	webtest.AssertContains(t, body, "enter")
	body, _ = ben.Get(extractLinkPath(t, body, "/enter/"))
	webtest.AssertContains(t, body, "Log in as Ada Brown?", "Ben Carter will be logged out on this device.")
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
	body, _ := b.PostForm("/me/another")
	if webtest.AssertContains(t, body, "The link and the QR code only work on the Wi-Fi at Mill Lane.", "only works on the following Wi-Fi network:", "On the Wi-Fi at Mill Lane:\nhttp://mabel.local:8080/enter/"); strings.Contains(body, "From anywhere") || strings.Contains(body, "http://localhost") {
		t.Errorf("addresses that nobody else can open: %s", textBetween(body, "<textarea", "</textarea>"))
	}
	w.publicDomain.settings = &domain.Settings{Domain: "hens.dedyn.io"}
	body, _ = b.PostForm("/me/another")
	if webtest.AssertContains(t, body, "From anywhere:\nhttps://hens.dedyn.io/enter/"); strings.Contains(body, "only works on the following Wi-Fi") {
		t.Error("an address for everywhere opens on one Wi-Fi only")
	}
}

// TestShortLink_RedirectsUntilExpiry checks that a user without a camera can type a short URL in
// the house that shows it.
func TestShortLink_RedirectsUntilExpiry(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	body, _ := b.PostForm("/me/another")
	short := extractLinkPath(t, body, "/c/")
	other := w.newBrowser()
	body, _ = other.Get("/c/" + strings.ReplaceAll(strings.ToUpper(short[3:]), "0", "O"))
	webtest.AssertContains(t, body, "Log in as Ada Brown?")
	body, code := other.Get("/c/hxk4-92mf-7qdt")
	if webtest.AssertContains(t, body, "This short link doesn’t work.", "Mill Lane"); code != 404 {
		t.Errorf("nobody made it: %d", code)
	}
	w.now = func() time.Time { return time.Now().Add(time.Hour) }
	if _, code := other.Get(short); code != 404 {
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
	body, _ := b.PostForm("/circle/help", "who", "ben", "password", testPassword)
	path := extractLinkPath(t, body, "/reset/")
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
		if body, code := w.newBrowser().Get(c.path); code != c.code || !strings.Contains(body, c.want) {
			t.Errorf("%s: %d, want %q: %s", c.path, code, c.want, body[strings.Index(body, "<main"):])
		}
	}
	w.node.partitioned = true // a partitioned house may not know of the invitation yet
	if body, code := w.newBrowser().Get("/welcome/abcdefghabcdefghabcdefgh"); code != 503 || !strings.Contains(body, "This invitation isn’t recognised here.") {
		t.Errorf("at a house without a line to the others: %d", code)
	}
	w.node.partitioned = false
	w.now = func() time.Time { return time.Now().Add(25 * time.Hour) }
	if body, code := w.newBrowser().Get(path); code != 410 || !strings.Contains(body, "Ask the sender for a new code for Ben Carter") {
		t.Errorf("a day later: %d", code)
	}
}

// TestPasswordReset_WithKeeperLink checks that a keeper can issue a password reset link. The link
// works once, ends the old sessions, and is recorded in the event log.
func TestPasswordReset_WithKeeperLink(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	ben := w.newLoggedInBrowser("ben")
	body, _ := w.newBrowser().Get("/login")
	webtest.AssertContains(t, body, `href="/forgot"`)
	body, _ = w.newBrowser().Get("/forgot")
	webtest.AssertContains(t, body, "without losing any files", "redhen-reset.txt", "sudo redhen account password NAME --reset")
	assertNotContains(t, body, "Ada", "Ben Carter", "Oak Street") // the page is public
	body, _ = b.Get("/circle/people/ben")
	webtest.AssertContains(t, body, `href="/circle/help?who=ben"`)
	if body, _ = b.Get("/circle/people/ada"); strings.Contains(body, "who=ada") {
		t.Error("ada helps herself")
	}
	body, _ = b.PostForm("/circle/help", "who", "ben", "password", "not hers at all")
	webtest.AssertContains(t, body, "Wrong password.")
	body, _ = b.PostForm("/circle/help", "who", "ben", "password", testPassword)
	webtest.AssertContains(t, body, "Ask Ben Carter to scan this code")
	path := extractLinkPath(t, body, "/reset/")
	friend := w.atBox(2).newBrowser()
	body, _ = b.Get(path)
	webtest.AssertContains(t, body, "This link is for Ben Carter, but Ada Brown is logged in here.")
	body, _ = friend.Get(path)
	webtest.AssertContains(t, body, "your username is “ben”.", "Another keeper still can.")
	body, _ = friend.PostForm(path, "password", "short")
	webtest.AssertContains(t, body, "easy to guess")
	body, _ = friend.PostForm(path, "password", "a new one for ben")
	webtest.AssertContains(t, body, "Password changed for “ben”.")
	circlePage, _ := friend.Get("/circle/log")
	webtest.AssertContains(t, circlePage, "Ada Brown helped Ben Carter set a new password.")
	if strings.Contains(body, "physical access") {
		t.Error("the diary says that somebody had a box in hand")
	}
	if _, code := w.newBrowser().PostForm(path, "password", "one more for ben"); code != 410 {
		t.Errorf("a second time: %d", code)
	}
	if res := ben.Do(httptest.NewRequest("GET", "/files/ben", nil)); res.StatusCode != 303 {
		t.Errorf("his old session still holds: %d", res.StatusCode)
	}
	body, _ = ben.Get("/files/ben")
	webtest.AssertContains(t, body, "You’ve been logged out.")
	if body, _ = w.newBrowser().Get("/files/ben"); strings.Contains(body, "logged out") {
		t.Error("somebody was logged out who never was logged in")
	}
}

// TestRemoveAccount_RequiresKeeperAndConfirmation checks that a keeper can remove the account of a
// user who has left the circle. The account of a keeper cannot be removed.
func TestRemoveAccount_RequiresKeeperAndConfirmation(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	body, _ := b.PostForm("/invite/person", "person", "Clara")
	clara := w.newBrowser()
	clara.PostForm(extractLinkPath(t, body, "/welcome/"), "person", "Clara", "login", "clara", "password", testPassword)
	body, _ = b.Get("/circle/help?who=clara")
	webtest.AssertContains(t, body, `href="/circle/end?who=clara"`)
	body, _ = b.PostForm("/circle/end", "who", "clara", "login-name", "ada", "password", testPassword)
	webtest.AssertContains(t, body, "The username doesn’t match “clara”. Nothing was changed.")
	body, _ = b.PostForm("/circle/end", "who", "clara", "login-name", "clara", "password", "not hers at all")
	webtest.AssertContains(t, body, "Wrong password.")
	if body, _ = clara.PostForm("/circle/end", "who", "ada", "login-name", "ada", "password", testPassword); !strings.Contains(body, "Ask a keeper") {
		t.Error("clara may end an account")
	}
	body, _ = b.PostForm("/circle/end", "who", "clara", "login-name", "clara", "password", testPassword)
	webtest.AssertContains(t, body, "Clara’s account is closed. Their files have been kept.")
	if res := clara.Do(httptest.NewRequest("GET", "/files/clara", nil)); res.StatusCode != 303 {
		t.Errorf("her session still holds: %d", res.StatusCode)
	}
	body, _ = b.PostForm("/circle/end", "who", "ben", "login-name", "ben", "password", testPassword)
	webtest.AssertContains(t, body, "Nothing was changed")
	if _, err := w.Account("ben"); err != nil {
		t.Errorf("the account of a keeper: %v", err)
	}
}

func TestNonKeeper_CannotResetPasswordsOrConfigureBox(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	body, _ := b.PostForm("/invite/person", "person", "Clara")
	path := extractLinkPath(t, body, "/welcome/")
	webtest.AssertContains(t, body, "On the Wi-Fi at Mill Lane:", "http://192.168.1.20"+path)
	clara := w.newBrowser()
	clara.PostForm(path, "person", "Clara", "login", "clara", "password", testPassword)
	body, _ = clara.Get("/circle/help?who=ada")
	webtest.AssertContains(t, body, "Ask a keeper")
	if body, _ := clara.PostForm("/circle/help", "who", "ada", "password", testPassword); strings.Contains(body, "/reset/") {
		t.Error("clara got a link to ada's account")
	}
	body, _ = clara.Get("/box")
	webtest.AssertContains(t, body, "This isn’t your box")
	body, _ = clara.PostForm("/box", "given", "1")
	webtest.AssertContains(t, body, "This isn’t your box")
	if settings, err := w.BoxSettings(); err != nil || settings.CircleQuota != 0 {
		t.Errorf("%+v, %v", settings, err)
	}
}

func TestInvitations_ListedAndRevoked(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	body, _ := b.PostForm("/invite/person", "person", "Clara")
	path := extractLinkPath(t, body, "/welcome/")
	body, _ = b.Get("/circle")
	webtest.AssertContains(t, body, "Invited", "<strong>Clara</strong>", "by Ada Brown, expires")
	manage, _ := b.Get("/circle/manage")
	webtest.AssertContains(t, manage, "People in this circle: 1. Pending invitations: 1.", "up to 100 people")
	body, _ = b.PostForm("/circle/uninvite", "which", textBetween(body, `name="which" value="`, `"`))
	webtest.AssertContains(t, body, "Invitation cancelled.")
	manage, _ = b.Get("/circle/manage")
	webtest.AssertContains(t, manage, "People in this circle: 1 (maximum 100).")
	if _, code := w.newBrowser().Get(path); code != 410 {
		t.Errorf("it still holds: %d", code)
	}
}

func TestSettings_SaveQuotaAndCopies(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	body, _ := b.Get("/me")
	webtest.AssertContains(t, body, "My box: Mabel", `<option selected>3</option>`)
	body, _ = b.Get("/box")
	webtest.AssertContains(t, body, "Mabel is at Mill Lane", "Ben Carter", `value="ben" checked`)
	for _, bad := range []string{"much", "-3", "NaN", "1e99"} {
		body, _ = b.PostForm("/box", "given", bad, "hold", "ben")
		webtest.AssertContains(t, body, "such as 500")
	}
	body, _ = b.PostForm("/box", "given", "0,5")
	webtest.AssertContains(t, body, "Saved. Moving backups may take a while.", `value="0.5"`, `value="ben">`)
	settings, err := w.BoxSettings()
	ben, _ := w.Account("ben")
	if err != nil || settings.CircleQuota != 500_000_000 || len(settings.RefusedAccounts) != 1 || settings.RefusedAccounts[0] != ben.ID {
		t.Errorf("%+v, %v", settings, err)
	}
	body, _ = b.PostForm("/me/copies", "copies", "2")
	webtest.AssertContains(t, body, "2 copies will be kept", `<option selected>2</option>`)
	body, _ = b.PostForm("/me/copies", "copies", "99")
	webtest.AssertContains(t, body, "Select a number.")
}

// TestForms_ExplainPartition checks that a form explains in plain words when the circle cannot
// commit a change because this box is partitioned.
func TestForms_ExplainPartition(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.node.partitioned = true
	for _, form := range [][]string{{"/box", "given", "5"}, {"/me/copies", "copies", "2"}, {"/me/devices", "device", "laptop"}, {"/invite/person", "person", "Clara"}} {
		body, code := b.PostForm(form[0], form[1:]...)
		if code != 422 && code != 503 {
			t.Errorf("%s: %d", form[0], code)
		}
		webtest.AssertContains(t, body, "Too few houses are online. Nothing is lost")
	}
}

// TestForgotPassword_ShowsTerminalStepsWithoutSDCard checks that a box installed on Linux, which
// takes updates but has no SD card, shows the instructions for the terminal.
func TestForgotPassword_ShowsTerminalStepsWithoutSDCard(t *testing.T) {
	w := newTestEnvWith(t, func(c *testConfig) { c.BootsFromSDCard = false })
	w.createCircle()
	body, _ := w.newBrowser().Get("/forgot")
	webtest.AssertContains(t, body, "<details open><summary>Computer with redhen installed")
}
