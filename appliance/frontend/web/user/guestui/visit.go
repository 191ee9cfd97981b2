// Package guestui is the pages that a link opens, for people outside the circle. They know no session,
// name nobody but the host, and reach files by package link alone.
package guestui

import (
	"crypto/rand"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/sitehost/shaper"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Prefix begins their addresses; a key follows.
const Prefix = "/s/"

// Pages are the pages. They are safe for concurrent use.
type Pages struct {
	links   *sharelink.Links
	library *photos.Library
	share   *share
}

// New returns the pages.
func New(links *sharelink.Links, library *photos.Library, l *shaper.Line) *Pages {
	return &Pages{links, library, newShare(l)}
}

// Routes lists what anybody may ask for.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /s/{key}":                p.page((*visit).front),
		"POST /s/{key}/password":      p.handler((*visit).unlock, (*visit).fail),
		"GET /s/{key}/folder/{token}": p.page((*visit).folder),
		"GET /s/{key}/photo/{token}":  p.page((*visit).photo),
		"GET /s/{key}/print/{token}":  p.page((*visit).print),
		"GET /s/{key}/screen/{token}": p.page((*visit).screen),
		"GET /s/{key}/get/{token}":    p.page((*visit).get),
		"GET /s/{key}/zip/{token}":    p.page((*visit).zipAll),
		"POST /s/{key}/zip":           p.page((*visit).zipChosen),

		"POST /s/{key}/add":                   p.page((*visit).receive),
		"POST /s/{key}/added":                 p.page((*visit).report),
		"POST /s/{key}/add/{guest}/{name...}": p.piece((*visit).begin),
		"GET /s/{key}/uploads/{id}":           p.piece((*visit).progress),
		"PUT /s/{key}/uploads/{id}":           p.piece((*visit).take),
		"POST /s/{key}/uploads/{id}/stop":     p.piece((*visit).stop),

		"/s/{key}/{rest...}": p.page(func(v *visit) error { v.Redirect(v.base()); return nil }),
		Prefix:               p.page(nil), // without a key nothing opens
	}
}

// OwnForm reports whether a request may come from a form of these pages. They send no referrer, so
// browsers do not say their origin either; what lets a form in is the key in its address.
func OwnForm(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return strings.HasPrefix(r.URL.EscapedPath(), Prefix) && r.Header.Get("Origin") == "null" && (site == "" || site == "same-origin")
}

// visit is one request.
type visit struct {
	*Pages
	*page.Request
	at *sharelink.Visit // nil until the link is known to open
}

// errLocked says that the link has a password, and the browser has not shown that it knows it.
var errLocked = errors.New("visit: locked")

func (p *Pages) page(fn func(*visit) error) page.Handler {
	return p.handler(entered(fn), (*visit).fail)
}
func (p *Pages) piece(fn func(*visit) error) page.Handler {
	return p.handler(entered(fn), (*visit).refusePiece)
}

// handler opens the link. Whatever goes wrong is answered here: the pages of the circle would name it, and log the key.
func (p *Pages) handler(fn func(*visit) error, fail func(*visit, error)) page.Handler {
	return func(q *page.Request) error {
		q.W.Header().Set("Referrer-Policy", "no-referrer")
		q.W.Header().Set("X-Robots-Tag", "noindex, nofollow, noarchive")
		v := &visit{Pages: p, Request: q}
		at, err := p.links.Open(q.R.Context(), q.R.PathValue("key"))
		if v.at = at; err == nil {
			v.W, err = p.share.Pace(v.W, v.R, at.Holds)
		}
		if err == nil {
			err = fn(v)
		}
		if err != nil {
			fail(v, err)
		}
		return nil
	}
}

// entered lets in who knows the password.
func entered(fn func(*visit) error) func(*visit) error {
	return func(v *visit) error {
		if !v.at.Admits(v.cookie(passwordCookie)) {
			return errLocked
		}
		if err := v.at.Enter(v.R.Context()); err != nil {
			return err
		}
		v.knowGuest()
		return fn(v)
	}
}

func (v *visit) base() string { return Prefix + v.at.Key }

// urlOf is the address of a path below a door, such as "photo".
func (v *visit) urlOf(door, path string) string {
	return v.base() + "/" + door + "/" + v.at.Token(path)
}

// path is what the address names.
func (v *visit) path() (string, error) { return v.at.Path(v.R.Context(), v.R.PathValue("token")) }

// The cookies. Each counts for its link alone, and holds at every house.
const (
	passwordCookie = "redhen_link"
	guestCookie    = "redhen_guest" // the ID, a dot, the name in base64
	cookieLife     = 400 * 24 * time.Hour
)

// place returns the name and the path of a cookie. On https it is one that none of the circle's sites can set; see package cookie.
func (v *visit) place(name string) (_, path string) {
	if v.R.TLS != nil {
		return fmt.Sprintf("__Host-%s_%x", name, v.at.Hash[:6]), "/"
	}
	return name, v.base()
}

func (v *visit) cookie(name string) string {
	name, _ = v.place(name)
	if c, err := v.R.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

func (v *visit) setCookie(name, value string) {
	name, path := v.place(name)
	http.SetCookie(v.W, &http.Cookie{
		Name: name, Value: value, Path: path, MaxAge: int(cookieLife.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: v.R.TLS != nil,
	})
}

func (v *visit) knowGuest() {
	id, name, _ := strings.Cut(v.cookie(guestCookie), ".")
	if typed, err := base64.RawURLEncoding.DecodeString(name); err == nil && v.at.Send && len(id) >= 16 {
		v.at.Guest = sharelink.Guest{ID: id, Name: sharelink.GuestName(string(typed))}
	}
}

// greet has the browser keep who its guest is.
func (v *visit) greet(typed string) {
	g := sharelink.Guest{ID: v.at.Guest.ID, Name: sharelink.GuestName(typed)}
	if g.ID == "" {
		g.ID = rand.Text()
	}
	if v.at.Send && g != v.at.Guest {
		v.at.Guest = g
		v.setCookie(guestCookie, g.ID+"."+base64.RawURLEncoding.EncodeToString([]byte(g.Name)))
	}
}

func (v *visit) unlock() error {
	f, err := v.Form()
	if err != nil {
		return err
	}
	proof := ""
	if len(v.at.Password) > 0 {
		err = v.share.makes.Do(v.R.Context(), func() (err error) {
			proof, err = v.at.Unlock(v.R.Context(), f.Get("password"))
			return err
		})
	}
	status := http.StatusForbidden
	switch wait, slow := account.MustWait(err); {
	case err == nil:
		if proof != "" {
			v.setCookie(passwordCookie, proof)
		}
		v.Redirect(v.base())
		return nil
	case slow:
		account.RetryAfter(v.W.Header(), err)
		status = http.StatusTooManyRequests
		f.Wrong("password", "visit.password.slow", "wait", v.Words.Wait(wait))
	case errors.Is(err, account.ErrWrong):
		f.Wrong("password", "visit.password.wrong")
	default:
		return err
	}
	return v.show(status, sheet{Title: v.Say("visit.password"), Locked: f})
}

// sheet is a page: the frame, and one of its bodies.
type sheet struct {
	Title string
	Note  *page.Note

	Locked  *page.Form
	Message *page.Message
	Grid    *gridBody
	Folder  *folderBody
	File    *item
	Stage   *stageBody

	// Set by show.
	Lang, Base  string
	Host, Maker string // who gets what guests send, and who made the link; empty until the visitor is let in
	Who         string // tells the uploads of this link from others in the browser; empty if it takes none
	Sent        bool
}

func (v *visit) show(status int, s sheet) error {
	s.Lang, s.Sent = v.Words.Lang(), v.R.Method == http.MethodPost
	if v.at != nil {
		s.Base = v.base()
	}
	if v.at != nil && v.at.Thing.Path != "" {
		if s.Host, s.Maker = v.at.HostName, v.at.MakerName; v.at.Send {
			s.Who = s.Base
		}
	}
	html, err := v.Part("visit", "sheet", s)
	if err != nil {
		return err
	}
	v.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.W.WriteHeader(status)
	v.W.Write([]byte(html)) // the browser may have left
	return nil
}

// fail answers with a page that says why.
func (v *visit) fail(err error) {
	s, status := sheet{Title: v.Say("visit.password"), Locked: v.FormOf(nil)}, http.StatusForbidden
	if !errors.Is(err, errLocked) {
		why := v.explain(err)
		s, status = sheet{Title: why.What, Message: &page.Message{Title: why.What, Text: why.Do}}, why.Status
		if v.at != nil && v.R.URL.Path != v.base() && !errors.Is(err, sharelink.ErrEnded) {
			s.Message.Link, s.Message.LinkText = v.base(), v.Say("back")
		}
	}
	if err := v.show(status, s); err != nil {
		v.Logger.Error("page of a link", "err", err)
	}
}

// explain returns an error in words for somebody who knows nothing of circles. With status 503 it passes by itself.
func (v *visit) explain(err error) space.Trouble {
	for _, row := range []struct {
		err      error
		status   int
		what, do string
	}{
		{sharelink.ErrEnded, http.StatusNotFound, "visit.ended", "visit.ended.do"},
		{sharelink.ErrRests, http.StatusServiceUnavailable, "visit.rests", "visit.rests.do"},
		{sharelink.ErrNoTime, http.StatusServiceUnavailable, "visit.rests", "visit.time.do"},
		{shaper.ErrBusy, http.StatusServiceUnavailable, "visit.busy", "visit.busy.do"},
		{shaper.ErrSpent, http.StatusServiceUnavailable, "visit.rests", "visit.spent.do"},
		{errLocked, http.StatusForbidden, "visit.password", "visit.locked.do"},
		{sharelink.ErrPlace, http.StatusConflict, "visit.place", "visit.place.do"},
		{sharelink.ErrNoPhoto, http.StatusUnsupportedMediaType, "visit.no-photo", "visit.no-photo.do"},
		{sharelink.ErrEnough, http.StatusInsufficientStorage, "visit.enough", "visit.enough.do"},
		{sharelink.ErrNoName, http.StatusBadRequest, "visit.no-name", "visit.no-name.do"},
		{space.ErrFull, http.StatusInsufficientStorage, "visit.full", "visit.full.do"},
		{space.ErrNotFound, http.StatusNotFound, "visit.missing", "visit.missing.do"},
		{space.ErrIsDirectory, http.StatusNotFound, "visit.missing", "visit.missing.do"},
		{space.ErrNotDirectory, http.StatusNotFound, "visit.missing", "visit.missing.do"},
		{space.ErrReadOnly, http.StatusForbidden, "visit.takes-none", "visit.takes-none.do"},
		{space.ErrBadName, http.StatusBadRequest, "visit.no-photo", "visit.no-photo.do"},
		{page.ErrTooLarge, http.StatusBadRequest, "visit.cut", "visit.cut.do"},
		{space.ErrCut, http.StatusBadRequest, "visit.cut", "visit.cut.do"},
	} {
		if errors.Is(err, row.err) {
			return space.Trouble{Status: row.status, What: v.Say(row.what), Do: v.Say(row.do)}
		}
	}
	if space.Explain(err).Status == http.StatusInternalServerError && v.R.Context().Err() == nil {
		v.Logger.Error("page of a link", "route", v.R.Pattern, "err", err)
	}
	return space.Trouble{Status: http.StatusServiceUnavailable, What: v.Say("visit.away"), Do: v.Say("visit.away.do")}
}
