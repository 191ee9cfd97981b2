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

// MaxForm bounds the body of a form without files, in bytes.
const MaxForm = 64 << 10

// Request is one request on its way to a page.
type Request struct {
	*Site
	W http.ResponseWriter
	R *http.Request
	// Who is zero for somebody who is not logged in.
	Who account.Session
	// Words are in the language that the person chose, else the one that the browser likes best.
	Words *i18n.Words
}

// Handler answers a request; its error is shown in words.
type Handler func(*Request) error

// Request returns the request of somebody who is not known yet.
func (s *Site) Request(w http.ResponseWriter, r *http.Request) *Request {
	q := &Request{Site: s, W: w, R: r}
	q.R = r.WithContext(account.WithMarks(account.WithSource(r.Context(), q.From()), marks(r)))
	q.Speak(i18n.Prefer(r, s.Languages))
	return q
}

// Speak has everything from here on be said in a language, if pages have it.
func (q *Request) Speak(w *i18n.Words) {
	if slices.Contains(q.Languages, w) {
		q.Words, q.R = w, q.R.WithContext(i18n.With(q.R.Context(), w))
	}
}

// Remember has the browser keep a language for the time when nobody is logged in; nil ends that.
func (q *Request) Remember(w *i18n.Words) {
	c := http.Cookie{Name: i18n.Cookie, Path: "/", MaxAge: -1}
	if w != nil {
		c.Value, c.MaxAge = w.Lang(), int((365 * 24 * time.Hour).Seconds())
	}
	cookie.Set(q.W, q.R, c)
}

// OtherLanguages are those that a page offers to whoever is not logged in.
func (q *Request) OtherLanguages() []*i18n.Words {
	return slices.DeleteFunc(slices.Clone(q.Languages), func(w *i18n.Words) bool { return w == q.Words })
}

// Run has fn answer.
func (q *Request) Run(fn Handler) {
	q.R.Body = q.bounded()
	if err := fn(q); err != nil {
		q.Fail(err)
	}
}

// Say returns a text of the pages; see words.Words.
func (q *Request) Say(key string, pairs ...any) string { return q.Words.Say(key, pairs...) }

// From is the address of whoever asks, zero when it is not known.
func (q *Request) From() netip.Addr {
	ap, _ := netip.ParseAddrPort(q.R.RemoteAddr) // zero is as good as unknown
	return ap.Addr().Unmap()
}

// Refuse answers with one sentence, to whatever sent this.
func (q *Request) Refuse(code int, key string) { http.Error(q.W, q.Say(key), code) }

// Blamed shows the form again with the sentence for err, or returns err.
func (q *Request) Blamed(f *Form, err error, show func(*Form) error, fields ...string) error {
	if !f.Blame(err, fields...) {
		return err
	}
	return show(f)
}

// IsKeeper reports whether the person keeps a box of the circle.
func (q *Request) IsKeeper() bool {
	r := q.Circle.Roster()
	if r == nil {
		return false
	}
	for _, b := range r.Members() {
		if b.Keeper == q.Who.Account {
			return true
		}
	}
	return false
}

// KeepsThis reports whether the person keeps the box that answers.
func (q *Request) KeepsThis() bool {
	r := q.Circle.Roster()
	if r == nil {
		return false
	}
	own, ok := r.Box(q.Box)
	return ok && own.Keeper == q.Who.Account
}

// KeepersOnly tells people without a box whom to ask.
func (q *Request) KeepersOnly() error {
	return q.Show("message", Page{Title: q.Say("keepers.title"), Tab: "circle", Body: Message{
		Title: q.Say("keepers.title"), Text: q.Say("keepers.text"), Link: "/circle", LinkText: q.Say("back.circle")}})
}

// NotYourBox says whose box this is.
func (q *Request) NotYourBox() error {
	return q.Show("message", Page{Title: q.Say("box.title"), Tab: "me", Body: Message{
		Title: q.Say("box.not-yours"), Text: q.Say("box.not-yours.text", "box", q.ThisBox().Box), Link: "/me", LinkText: q.Say("back.me")}})
}

// When tells a moment on a page.
func (q *Request) When(t time.Time) string { return q.Words.When(t, q.Now()) }

// ThisBox names the box that answers; zero when it is in no circle.
type ThisBox struct{ Circle, House, Box string }

// ThisBox returns the names of the box that answers.
func (q *Request) ThisBox() (b ThisBox) {
	r := q.Circle.Roster()
	if r == nil {
		return b
	}
	own, _ := r.Box(q.Box)
	house, _ := r.House(own.House)
	return ThisBox{r.Name(), house.Name, own.Name}
}

// LocalPath lets nobody lead people away: only a path of our own, else the front page.
func LocalPath(to string) string {
	if !strings.HasPrefix(to, "/") || strings.HasPrefix(to, "//") || strings.ContainsAny(to, "\\\r\n\t") {
		return "/"
	}
	return to
}

// PageOf is the page that was asked for, or that had the form which was sent.
func (q *Request) PageOf() string {
	if q.R.Method == http.MethodGet {
		return q.R.URL.RequestURI()
	}
	from, err := url.Parse(q.R.Referer())
	if err != nil || !strings.EqualFold(from.Host, q.R.Host) {
		return ""
	}
	return from.RequestURI()
}

// LogIn leads to the log-in page and back.
func (q *Request) LogIn() {
	if !q.Circle.Claimed() {
		q.Redirect("/claim")
		return
	}
	back := ""
	if at := q.PageOf(); at != "/" && at != "" && !strings.HasPrefix(at, "/live/") {
		back = "?to=" + url.QueryEscape(at)
	}
	q.Redirect("/login" + back)
}

// Answered says what became of a box that waits no more: somebody let it in already, or it left.
func (q *Request) Answered(box ident.BoxID) Note {
	if r := q.Circle.Roster(); r != nil && r.Active(box) {
		b, _ := r.Box(box)
		return Note{Text: q.Say("answer.in", "box", b.Name)}
	}
	return Note{Text: q.Say("answer.gone"), Bad: true}
}

// FullName is what friends call somebody.
func FullName(a circlestate.Account) string { return account.FullName(a) }

// People names accounts, those of one name with their login names; see account.Called.
func People(accounts []circlestate.Account) map[ident.AccountID]string {
	return account.Called(accounts)
}
