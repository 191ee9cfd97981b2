package page

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MaxFormBytes bounds the body of a form without files, in bytes.
const MaxFormBytes = 64 << 10

// Request is one request on its way to a page.
type Request struct {
	*Renderer
	W http.ResponseWriter
	R *http.Request
	// User is zero for somebody who is not logged in.
	User account.Session
	// Translator are in the language that the person chose, else the one that the browser likes best.
	Translator *i18n.Translator
}

// Handler answers a request; its error is shown in words.
type Handler func(*Request) error

// NewRequest returns the request of somebody who is not known yet.
func (s *Renderer) NewRequest(w http.ResponseWriter, r *http.Request) *Request {
	q := &Request{Renderer: s, W: w, R: r}
	q.R = r.WithContext(account.WithKnownBrowserTokens(account.WithSourceAddr(r.Context(), q.ClientAddr()), priorLoginProofs(r)))
	q.SetLanguage(i18n.ForRequestAmong(r, s.Languages))
	return q
}

// SetLanguage has everything from here on be said in a language, if pages have it.
func (q *Request) SetLanguage(w *i18n.Translator) {
	if slices.Contains(q.Languages, w) {
		q.Translator, q.R = w, q.R.WithContext(i18n.NewContext(q.R.Context(), w))
	}
}

// SetLanguageCookie has the browser keep a language for the time when nobody is logged in; nil ends that.
func (q *Request) SetLanguageCookie(w *i18n.Translator) {
	c := http.Cookie{Name: i18n.LanguageCookie, Path: "/", MaxAge: -1}
	if w != nil {
		c.Value, c.MaxAge = w.Lang(), int((365 * 24 * time.Hour).Seconds())
	}
	cookie.Set(q.W, q.R, c)
}

// OtherLanguages are those that a page offers to whoever is not logged in.
func (q *Request) OtherLanguages() []*i18n.Translator {
	return slices.DeleteFunc(slices.Clone(q.Languages), func(w *i18n.Translator) bool { return w == q.Translator })
}

// Serve has fn answer.
func (q *Request) Serve(fn Handler) {
	q.R.Body = q.limitedBody()
	if err := fn(q); err != nil {
		q.RenderError(err)
	}
}

// Translate returns a text of the pages; see words.Words.
func (q *Request) Translate(key string, args ...any) string {
	return q.Translator.Translate(key, args...)
}

// ClientAddr is the address of whoever asks, zero when it is not known.
func (q *Request) ClientAddr() netip.Addr {
	ap, _ := netip.ParseAddrPort(q.R.RemoteAddr) // zero is as good as unknown
	return ap.Addr().Unmap()
}

// PlainError answers with one sentence, to whatever sent this.
func (q *Request) PlainError(code int, key string) { http.Error(q.W, q.Translate(key), code) }

// RenderFormError shows the form again with the sentence for err, or returns err.
func (q *Request) RenderFormError(f *Form, err error, render func(*Form) error, fields ...string) error {
	if !f.SetError(err, fields...) {
		return err
	}
	return render(f)
}

// IsKeeper reports whether the person keeps a box of the circle.
func (q *Request) IsKeeper() bool {
	r := q.Circle.Roster()
	if r == nil {
		return false
	}
	for _, b := range r.Members() {
		if b.Keeper == q.User.Account {
			return true
		}
	}
	return false
}

// IsKeeperOfThisBox reports whether the person keeps the box that answers.
func (q *Request) IsKeeperOfThisBox() bool {
	r := q.Circle.Roster()
	if r == nil {
		return false
	}
	own, ok := r.Box(q.BoxID)
	return ok && own.Keeper == q.User.Account
}

// RenderKeepersOnly tells people without a box whom to ask.
func (q *Request) RenderKeepersOnly() error {
	return q.Render("message", Page{Title: q.Translate("keepers.title"), ActiveTab: "circle", Body: Message{
		Title: q.Translate("keepers.title"), Text: q.Translate("keepers.text"), Link: "/circle", LinkText: q.Translate("back.circle")}})
}

// RenderNotYourBox says whose box this is.
func (q *Request) RenderNotYourBox() error {
	return q.Render("message", Page{Title: q.Translate("box.title"), ActiveTab: "me", Body: Message{
		Title: q.Translate("box.not-yours"), Text: q.Translate("box.not-yours.text", "box", q.LocalBoxNames().Box), Link: "/me", LinkText: q.Translate("back.me")}})
}

// FormatTime tells a moment on a page.
func (q *Request) FormatTime(t time.Time) string { return q.Translator.FormatRelativeTime(t, q.Now()) }

// BoxNames names the box that answers; zero when it is in no circle.
type BoxNames struct{ Circle, House, Box string }

// BoxNames returns the names of the box that answers.
func (q *Request) LocalBoxNames() (b BoxNames) {
	r := q.Circle.Roster()
	if r == nil {
		return b
	}
	own, _ := r.Box(q.BoxID)
	house, _ := r.House(own.House)
	return BoxNames{r.Name(), house.Name, own.Name}
}

// SafeRedirectPath lets nobody lead people away: only a path of our own, else the front page.
func SafeRedirectPath(to string) string {
	if !strings.HasPrefix(to, "/") || strings.HasPrefix(to, "//") || strings.ContainsAny(to, "\\\r\n\t") {
		return "/"
	}
	return to
}

// ReturnURI is the page that was asked for, or that had the form which was sent.
func (q *Request) ReturnURI() string {
	if q.R.Method == http.MethodGet {
		return q.R.URL.RequestURI()
	}
	from, err := url.Parse(q.R.Referer())
	if err != nil || !strings.EqualFold(from.Host, q.R.Host) {
		return ""
	}
	return from.RequestURI()
}

// RedirectToLogin leads to the log-in page and back.
func (q *Request) RedirectToLogin() {
	if !q.Circle.IsClaimed() {
		q.Redirect("/claim")
		return
	}
	back := ""
	if at := q.ReturnURI(); at != "/" && at != "" && !strings.HasPrefix(at, "/live/") {
		back = "?to=" + url.QueryEscape(at)
	}
	q.Redirect("/login" + back)
}

// JoinResolvedFlash says what became of a box that waits no more: somebody let it in already, or it left.
func (q *Request) JoinResolvedFlash(box ident.BoxID) Flash {
	if r := q.Circle.Roster(); r != nil && r.IsActive(box) {
		b, _ := r.Box(box)
		return Flash{Text: q.Translate("answer.in", "box", b.Name)}
	}
	return Flash{Text: q.Translate("answer.gone"), IsError: true}
}

// FullName is what friends call somebody.
func FullName(a circlestate.Account) string { return account.FullName(a) }

// DisplayNames names accounts, those of one name with their login names; see account.DisplayNames.
func DisplayNames(accounts []circlestate.Account) map[ident.AccountID]string {
	return account.DisplayNames(accounts)
}
