package web

import (
	"strings"
	"testing"
)

// TestASecondInvitationIsNoticed: whoever has an account, or is invited, is not made anew by
// mistake; and another person of that name is let in all the same.
func TestASecondInvitationIsNoticed(t *testing.T) {
	w, b := ada(t)
	body, _ := b.post("/invite/person", "person", "Clara Müller-Höß")
	path := pathIn(t, body, "/welcome/")

	body, _ = b.post("/invite/person", "person", "clara mueller")
	has(t, body, "Clara Müller-Höß is invited already, until ", "Make it anew")
	body, _ = b.post("/invite/person", "person", "Clara Müller-Höß", "instead", between(body, `name="instead" value="`, `"`))
	again := pathIn(t, body, "/welcome/")
	if _, code := w.browser().get(path); code != 410 {
		t.Errorf("the first invitation holds still: %d", code)
	}
	w.browser().post(again, "person", "Clara Müller-Höß", "login", "cm", "password", password)

	body, _ = b.post("/invite/person", "person", "Clara Müller-Höß")
	has(t, body, "Clara Müller-Höß has an account, since ", "Did they forget their password?", `href="/circle/help?who=cm"`)
	if open, err := w.Invitations(); err != nil || len(open) != 0 {
		t.Fatalf("%d invitations, %v", len(open), err)
	}
	body, _ = b.post("/invite/person", "person", "Ada Brown", "another", "Clara Müller-Höß")
	has(t, body, "That is you.")
	body, _ = b.post("/invite/person", "person", "Clara Müller-Höß", "another", "Clara Müller-Höß")
	w.browser().post(pathIn(t, body, "/welcome/"), "person", "Clara Müller-Höß", "login", "clara2", "password", password)

	body, _ = b.get("/circle")
	has(t, body, "Clara Müller-Höß (cm)", "Clara Müller-Höß (clara2)", "<strong>Ada Brown</strong>")
	for _, page := range []string{"help", "end"} {
		body, _ = b.get("/circle/" + page + "?who=clara2")
		has(t, body, "Clara Müller-Höß (clara2)</h1>")
	}
	body, _ = b.get("/box")
	has(t, body, "Clara Müller-Höß (clara2)")
	body, _ = b.post("/circle/help", "who", "cm", "password", password)
	body, _ = w.loggedIn("clara2").get(pathIn(t, body, "/reset/"))
	has(t, body, "This is for Clara Müller-Höß, and Clara Müller-Höß (clara2) is logged in here.")
	second := w.browser()
	body, _ = second.post("/login", "login", "Clara", "password", password)
	if has(t, body, "always works", "do not belong together"); strings.Contains(body, "clara2") {
		t.Error("a stranger reads login names")
	}
	if _, code := second.post("/login", "login", "clara2", "password", password); code != 200 || second.path != "/" {
		t.Errorf("the login name leads to %s, %d", second.path, code)
	}
}

// TestNobodyIsPromisedAKeeperWhoCannotSay: once the others lost their keys with forgotten
// passwords, the last one is warned.
func TestNobodyIsPromisedAKeeperWhoCannotSay(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	body, _ := b.get("/circle/help?who=ben")
	has(t, body, "another keeper can still say so.")
	if err := w.ResetPassword(t.Context(), "ada", "quite another one"); err != nil {
		t.Fatal(err)
	}
	b = w.browser()
	b.post("/login", "login", "ada", "password", "quite another one ") // with the space of a phone
	body, _ = b.get("/circle/help?who=ben")
	has(t, body, "nobody else has it now.")
	if strings.Contains(body, "another keeper can still say so") {
		t.Error("a keeper without a key is promised")
	}
}

// TestABoxThatIsInWaitsNoMore: the second of two phones that say yes hears that it worked.
func TestABoxThatIsInWaitsNoMore(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	body, _ := b.post("/invite/box/answer", "which", string(boxKey(2).BoxID()), "say", "yes")
	has(t, body, "Olive is in already.")
}
