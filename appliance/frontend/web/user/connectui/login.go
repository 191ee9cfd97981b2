package connectui

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// The addresses of the log-in that an app begins; see account.Knock.
const (
	knockPath = "/index.php/login/v2"
	pollPath  = knockPath + "/poll"
	askPath   = knockPath + "/flow/"
)

// FromApp reports whether a request is one of the two that an app sends by itself, for ServeApp.
// They change nothing and look at no cookie, so they need not come from a page of ours.
func FromApp(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == knockPath || r.URL.Path == pollPath)
}

// Asks reports whether the page at a path asks to let an app in.
func Asks(path string) bool { return strings.HasPrefix(path, askPath) }

// ServeApp answers an app. Addresses begin as it came, since apps refuse another scheme; but
// for redhen.local, which is another box in the next house.
func (p *Pages) ServeApp(q *page.Request) {
	if q.R.URL.Path == knockPath {
		token, link := p.Knocks.Knock(q.R.UserAgent())
		reply(q, http.StatusOK, map[string]any{
			"poll":  map[string]string{"token": token, "endpoint": q.Here() + pollPath},
			"login": q.Here() + askPath + link,
		})
		return
	}
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, page.MaxForm)
	login, password, err := p.Knocks.Collect(q.R.FormValue("token"))
	if err != nil { // whatever it is, the app asks again
		reply(q, http.StatusNotFound, []string{})
		return
	}
	reply(q, http.StatusOK, map[string]string{"server": q.Here(), "loginName": login, "appPassword": password})
}

func reply(q *page.Request, status int, v any) {
	q.W.Header().Set("Content-Type", "application/json; charset=utf-8")
	q.W.WriteHeader(status)
	json.NewEncoder(q.W).Encode(v) // it fails when the app has left
}

// question is the page that asks whether to let an app in.
type question struct {
	App, Person string
	Done        bool // the person has said yes
	Apart       bool
	// Others are those that the app may take the place of: all when the account is Full, else
	// those of its name. Instead is the ID of the one that is proposed, empty for none.
	Others  []Device
	Full    bool
	Instead string
}

func (p *Pages) askPage(q *page.Request) error {
	k, err := p.Knocks.OpenKnock(q.R.PathValue("link"))
	if err != nil && !errors.Is(err, account.ErrCodeLate) {
		return over(q, err)
	}
	switch answered, mine, unread := p.Devices.Answered(q.Who.Name, k); {
	case unread != nil:
		return unread
	case mine:
		return q.Show("app", page.Page{Title: q.Say("app.done"), Style: style, Body: question{App: k.App, Done: true}})
	case answered:
		return over(q, account.ErrCodeUsed)
	case err != nil:
		return over(q, err)
	}
	return p.ask(q, k, q.NewForm())
}

func (p *Pages) ask(q *page.Request, k account.Knock, f *page.Form) error {
	acc, err := p.People.Account(q.Who.Name)
	if err != nil {
		return err
	}
	b := question{App: k.App, Person: page.FullName(acc), Apart: p.People.Apart() && !f.Failed(), Full: len(acc.Devices) >= circlestate.MaxDevices}
	all := DevicesOf(q, acc)
	b.Others = slices.DeleteFunc(slices.Clone(all), func(d Device) bool { return d.Name != k.App })
	// Who has several of one name has said before that they are different ones.
	if len(b.Others) == 1 || b.Full && len(b.Others) > 0 {
		b.Instead = b.Others[0].ID
	}
	if b.Full {
		b.Others = all
	}
	if chosen, sent := f.Values["instead"]; sent {
		b.Instead = chosen
	}
	return q.Show("app", page.Page{Title: q.Say("app.title"), Style: style, Form: f, Body: b})
}

func (p *Pages) answer(q *page.Request) error {
	k, err := p.Knocks.OpenKnock(q.R.PathValue("link"))
	if err != nil {
		return over(q, err)
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	// Where there is no room, the page that follows asks who is to make it.
	switch err := p.Devices.Answer(q.R.Context(), q.Who.Name, k, f.Get("instead")); {
	case err == nil, errors.Is(err, account.ErrCodeUsed), refused(err, circlestate.Full):
		q.Redirect(q.R.URL.Path)
		return nil
	default:
		return q.Blamed(f, err, func(f *page.Form) error { return p.ask(q, k, f) })
	}
}

// over says why a link lets nobody in.
func over(q *page.Request, why error) error {
	status, title := http.StatusGone, q.Say("app.used")
	switch {
	case errors.Is(why, account.ErrCodeLate):
		title = q.Say("app.late")
	case errors.Is(why, account.ErrCodeText):
		status, title = http.StatusNotFound, q.Say("app.part")
	}
	q.W.WriteHeader(status)
	return q.Show("message", page.Page{Title: title, Body: page.Message{Title: title, Text: q.Say("app.again")}})
}
