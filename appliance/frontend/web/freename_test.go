package web

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/public/domain"
)

// giver gives a free name to whoever reads "12H45" in its picture.
type giver struct {
	off     bool
	wished  *domain.Wish
	entered string
}

func (g *giver) Picture(context.Context) (domain.Picture, error) {
	if g.off {
		return domain.Picture{}, &domain.SettingError{}
	}
	return domain.Picture{ID: "p1", PNG: []byte("\x89PNG\r\n\x1a\n")}, nil
}

func (g *giver) Wish(_ context.Context, f domain.FreeName) error {
	if f.Picture != "p1" || f.Letters != "12H45" {
		return &domain.SettingError{}
	}
	g.wished = &domain.Wish{Domain: f.Domain + ".dedyn.io", Email: f.Email, Since: time.Now()}
	return nil
}

func (g *giver) Enter(_ context.Context, name, email, password string) error {
	g.entered = name + " " + email + " " + password
	return nil
}

func (g *giver) Wished() (w domain.Wish, ok bool) {
	if g.wished == nil {
		return w, false
	}
	return *g.wished, true
}

func (g *giver) EndWish() error { g.wished = nil; return nil }

// Rule: a free name asks for what a person has in mind and at hand; what was typed stays when
// the letters were misread, and the page says what to do next.
func TestAFreeNameByThePage(t *testing.T) {
	w, b := two(t)
	body, _ := b.get("/circle/name")
	has(t, body, `href="/circle/name?way=free"`)
	w.giver.off = true
	body, _ = b.get("/circle/name?way=free")
	has(t, body, "desec.io does not answer just now", "I have an account at desec.io")
	w.giver.off = false
	body, _ = b.get("/circle/name?way=free")
	_, place, _ := strings.Cut(body, `img src="`)
	place, _, _ = strings.Cut(place, `"`)
	if pic, code := b.get(place); code != http.StatusOK || !strings.HasPrefix(pic, "\x89PNG") {
		t.Errorf("the picture: %d %q", code, pic)
	}
	if _, code := w.loggedIn("ben").get(place); code != http.StatusNotFound {
		t.Errorf("somebody else sees it: %d", code)
	}
	pic := strings.TrimPrefix(place, "/circle/name/letters/")
	body, code := b.post("/circle/name/free", "domain", "hens", "email", "anna@example.org", "picture", pic, "letters", "12H4S", "password", password)
	if has(t, body, `value="hens"`, `value="anna@example.org"`); code != http.StatusUnprocessableEntity || strings.Contains(body, "12H4S") || w.giver.wished != nil {
		t.Errorf("misread letters: %d", code)
	}
	body, _ = b.post("/circle/name/free", "domain", "hens", "email", "anna@example.org", "picture", pic, "letters", "12H45", "password", "wrong horse")
	if has(t, body, "That is not your password."); w.giver.wished != nil {
		t.Error("wished without the password")
	}
	body, _ = b.post("/circle/name/free", "domain", "hens", "email", "anna@example.org", "picture", pic, "letters", "12H45", "password", password)
	has(t, body, "Now open the link in the mail to anna@example.org.", "hens.dedyn.io", `data-live="/live/name"`)
	w.giver.wished.Late = true
	body, _ = b.get("/circle/name")
	has(t, body, "not opened in time")
	body, _ = b.post("/circle/name/free/end")
	if has(t, body, "The letters in the picture"); w.giver.wished != nil {
		t.Error("the wish stands")
	}
	b.post("/circle/name/account", "domain", "hens", "email", "a@b.c", "desec-password", "theirs", "password", password)
	if w.giver.entered != "hens a@b.c theirs" {
		t.Errorf("entered %q", w.giver.entered)
	}
}
