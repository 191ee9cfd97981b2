package web

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/public/domain"
)

var hidden = regexp.MustCompile(`name="(typed-[a-z-]+)" value="([A-Z2-7]+)"`)

// TestAMistakeIsInSight: the first field with something wrong has the focus, the form says at
// its top what is wrong, with a link, and the title says it, too.
func TestAMistakeIsInSight(t *testing.T) {
	w := newWorld(t)
	b := w.browser()
	body, code := b.post("/claim", "circle", "Riverside", "house", "", "person", "", "password", password)
	if code != http.StatusUnprocessableEntity || strings.Count(body, " autofocus") != 1 {
		t.Errorf("%d, %d fields have the focus", code, strings.Count(body, " autofocus"))
	}
	has(t, body, "<title>Please look again: Begin a circle", `<a href="#f-house">Name of this house</a>: Please give this house a name.`,
		`<a href="#f-person">`, `aria-describedby="e-house h-house" autofocus>`)
	if strings.Index(body, `href="#f-house"`) > strings.Index(body, `href="#f-person"`) {
		t.Error("not in the order of the page")
	}
	_, b = ada(t)
	body, _ = b.post("/circle/sides") // nothing to decide: no form
	has(t, body, "<title>Circle")
	body, _ = b.post("/invite/person", "person", "")
	has(t, body, `id="f-person" name="person" type="text" value="" autocomplete="off" aria-invalid="true"`)
}

// TestWhatHasNoPlaceIsSaidAtTheTop: a fault of a field that the page does not show is seen.
func TestWhatHasNoPlaceIsSaidAtTheTop(t *testing.T) {
	_, b := ada(t)
	b.post("/files/ada?do=mkdir", "folder", "Garden")
	body, _ := b.post("/files/ada/Garden?do=move", "to", "/Garden")
	if i := strings.Index(body, `class="note bad"`); i < 0 || i > strings.Index(body, "<h1") {
		t.Errorf("nobody sees why: %s", body[strings.Index(body, "<main"):][:900])
	}
}

// TestAMistakeAmongTheFiles is said once, at a field that has the focus and what was typed.
func TestAMistakeAmongTheFiles(t *testing.T) {
	w, b := ada(t)
	w.loggedIn("ada").upload("/files/ada?do=upload", "files", "hens.txt", "x")
	b.post("/files/ada?do=mkdir", "folder", "Garden")
	focused := regexp.MustCompile(`<input [^>]*value="2023/24"[^>]* autofocus>`)
	for path, field := range map[string]string{"?do=mkdir": "folder", "/Garden?do=rename": "name", "/hens.txt?do=rename": "name"} {
		body, _ := b.post("/files/ada"+path, field, "2023/24")
		if said := strings.Count(body, "No file can have that name"); said != 1 || !focused.MatchString(body) {
			t.Errorf("%s: said %d times; typed and in focus: %v", path, said, focused.MatchString(body))
		}
	}
}

// TestNobodyTypesAPasswordTwice because something else was wrong: the page has a word that
// stands for it, which is good for its sender alone. The password itself is on no page.
func TestNobodyTypesAPasswordTwice(t *testing.T) {
	w := newWorld(t)
	b := w.browser()
	body, _ := b.post("/claim", "circle", "Riverside", "house", "", "person", "Ada Brown", "login", "ada", "password", password)
	m := hidden.FindStringSubmatch(body)
	if m == nil || m[1] != "typed-password" || strings.Contains(body, password) {
		t.Fatalf("%v; or the password is shown", m)
	}
	has(t, body, "Kept as you typed it.")
	other := w.browser()
	other.sends = "192.168.1.77:4711"
	body, _ = other.post("/claim", "circle", "Riverside", "house", "Mill Lane", "person", "Eve", "typed-password", m[2])
	has(t, body, "Please type a password.")
	body, _ = b.post("/claim", "circle", "Riverside", "house", "Mill Lane", "person", "Ada Brown", "login", "ada", "password", "", "typed-password", m[2])
	has(t, body, "You log in as “ada”.")
	w.loggedIn("ada")
}

// TestNoProofIsKept: a password that proves who is at the screen is typed each time.
func TestNoProofIsKept(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	body, _ := b.post("/circle/end", "who", "ben", "login-name", "", "password", password)
	if hidden.MatchString(body) || strings.Contains(body, password) {
		t.Error("it is kept")
	}
}

// TestWhatWasClearedStaysClear: a field that somebody emptied does not fill itself again.
func TestWhatWasClearedStaysClear(t *testing.T) {
	_, b := ada(t)
	b.post("/box", "given", "500", "upload", "", "from", "", "until", "")
	body, _ := b.post("/box", "given", "", "upload", "many", "from", "", "until", "")
	has(t, body, `name="given" type="text" value=""`, `name="upload" type="text" value="many"`)
}

// TestAFormAfterTheSessionEnded: whoever logs in again is back where the form was.
func TestAFormAfterTheSessionEnded(t *testing.T) {
	_, b := ada(t)
	delete(b.cookies, sessionCookie)
	b.referer = "http://192.168.1.20/invite/person"
	body, _ := b.post("/invite/person", "person", "Granny Mo")
	has(t, body, `name="to" value="/invite/person"`)
	b.referer = "http://evil.example/me"
	body, _ = b.post("/invite/person", "person", "Granny Mo")
	has(t, body, `name="to" value=""`)
}

// TestTheLockIsExplained beside a password, where browsers warn, and only there.
func TestTheLockIsExplained(t *testing.T) {
	w := newWorld(t)
	w.found()
	b := w.browser()
	body, _ := b.get("/login")
	has(t, body, "Your browser says “not secure”?", "A name in the world changes that")
	w.named.set = &domain.Settings{Domain: "hens.example"}
	body, _ = b.get("/login")
	has(t, body, `href="https://hens.example/"`)
	b.host = "localhost"
	if body, _ = b.get("/login"); strings.Contains(body, "not secure") {
		t.Error("no browser warns of this machine")
	}
}
