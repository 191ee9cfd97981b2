// Package alertui is the page on which people say how they are told of trouble: their address, the
// circle's mail server, and a password for those who watch servers.
package alertui

import (
	"cmp"
	"context"
	"embed"
	"errors"

	"redhen/appliance/account/vault"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/mail"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are those of the page.
//
//go:embed templates
var Templates embed.FS

// Path is where the page is.
const Path = "/me/tell"

// People are the accounts of the circle.
type People interface {
	Accounts() ([]circlestate.Account, error)
}

// Pages is the page. All fields are needed.
type Pages struct {
	Alarm  *alert.Alarm
	People People
}

// Routes are for people who are logged in.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + Path:               func(q *page.Request) error { return p.show(q, q.NewForm(), body{}) },
		"POST " + Path:              page.Deciding(p.setAddress),
		"POST " + Path + "/try":     p.try,
		"POST " + Path + "/server":  keepers(p.setServer),
		"POST " + Path + "/stop":    keepers(page.Deciding(p.dropServer)),
		"POST " + Path + "/figures": keepers(page.Deciding(p.figures)),
	}
}

func keepers(fn page.Handler) page.Handler {
	return func(q *page.Request) error {
		if !q.IsKeeper() {
			return q.KeepersOnly()
		}
		return fn(q)
	}
}

// body is what the page shows.
type body struct {
	Which   string // the form that has something wrong: "address" or "server"
	Keeper  bool
	Address string
	Apps    int
	// Of the circle's server; From is empty while there is none.
	From, Where, Login, Roots, By string
	Trouble                       string
	// Figures is their address. Key is the password for it, just after it was made.
	Figures, Key, Who string
	HasKey            bool
}

func (p *Pages) show(q *page.Request, f *page.Form, b body) error {
	post, err := p.Alarm.Post()
	if errors.Is(err, vault.ErrLocked) {
		title := q.Say("tell.title")
		return q.Show("message", page.Page{Title: title, Tab: "me", Body: page.Message{Title: title, Text: q.Say("tell.locked"), Link: "/me", LinkText: q.Say("back.me")}})
	}
	to, unread := p.Alarm.Address(q.Who.Account)
	accounts, unlisted := p.People.Accounts()
	if err = errors.Join(err, unread, unlisted); err != nil {
		return err
	}
	for _, acc := range accounts {
		if acc.ID == q.Who.Account {
			b.Apps = len(acc.Devices)
		}
	}
	b.Keeper, b.Address, b.From, b.By = q.IsKeeper(), to.Mail, post.From, page.People(accounts)[post.By]
	if _, text, ok := Trouble(q, p.Alarm); ok {
		b.Trouble = text
	}
	if b.Keeper && post.From != "" {
		b.Where, b.Login, b.Roots = post.Where(), post.Login, post.Roots
	}
	b.Figures, b.Who, b.HasKey = "http://"+q.R.Host+"/metrics", q.Who.Name, p.Alarm.HasFiguresKey(q.Who.Account)
	if q.R.TLS != nil {
		b.Figures = "https://" + q.R.Host + "/metrics"
	}
	return q.Show("tell", page.Page{Title: q.Say("tell.title"), Tab: "me", Form: f, Body: b})
}

// Trouble says what whoever looks has to mend about mail; false: nothing.
func Trouble(q *page.Request, a *alert.Alarm) (head, text string, ok bool) {
	post, err := a.Post()
	switch {
	case err != nil || post.Host == "":
		return "", "", false
	case q.IsKeeper() && a.Exposed(post):
		return q.Say("tell.exposed"), q.Say("tell.exposed.text", "address", post.From), true
	}
	t := a.Trouble(q.Who.Account)
	return q.Say("tell.undelivered"), q.Say("tell.undelivered.text") + " " + why(q, t), t != ""
}

func why(q *page.Request, t mail.Trouble) string {
	return q.Say(cmp.Or(map[mail.Trouble]string{
		mail.Unreached: "tell.why.unreached", mail.Untrusted: "tell.why.untrusted", mail.Unlocked: "tell.why.unlocked",
		mail.WrongLogin: "tell.why.login", mail.WrongSender: "tell.why.sender", mail.WrongReader: "tell.why.reader",
	}[t], "tell.why.refused"))
}

// unsent says why a letter for trial was not sent; false: err is something else.
func unsent(q *page.Request, err error) (text string, ok bool) {
	switch t, is := errors.AsType[mail.Trouble](err); {
	case is:
		q.Logger.Info("mail for trial is not sent", "err", err)
		return why(q, t), true
	case errors.Is(err, alert.ErrOften):
		return q.Say("tell.often"), true
	case errors.Is(err, alert.ErrNoPost):
		return q.Say("tell.server.none"), true
	}
	return "", false
}

func (p *Pages) setAddress(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	switch err := p.Alarm.SetAddress(q.R.Context(), q.Who.Account, f.Get("mail")); {
	case errors.Is(err, mail.ErrAddress):
		f.Wrong("mail", "tell.wrong.address")
		return p.show(q, f, body{Which: "address"})
	case err != nil:
		return err
	}
	q.Settle(func(context.Context) bool {
		to, _ := p.Alarm.Address(q.Who.Account)
		want, _ := mail.Address(f.Get("mail"))
		return to.Mail == want
	})
	note := page.Note{Text: q.Say("tell.address.done")}
	if post, _ := p.Alarm.Post(); f.Get("mail") == "" {
		note.Text = q.Say("tell.address.none")
	} else if post.Host == "" {
		note.Lines = []string{q.Say("tell.server.none")}
	}
	q.Tell(Path, note)
	return nil
}

func (p *Pages) try(q *page.Request) error {
	err := p.Alarm.Try(q.R.Context(), q.Who.Account)
	note := page.Note{Text: q.Say("tell.tried")}
	if text, ok := unsent(q, err); ok {
		note = page.Note{Text: q.Say("tell.untried"), Lines: []string{text}, Bad: true}
	} else if err != nil {
		return err
	}
	q.Tell(Path, note)
	return nil
}

// setServer wants the password anew each time: else a keeper could have another's sent to a server of their own.
func (p *Pages) setServer(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	s, err := mail.NewServer(f.Get("mail-server"), f.Get("mail-from"), f.Get("mail-login"), f.Get("mail-password"), f.Get("mail-roots"))
	if err == nil {
		err = p.Alarm.SetPost(q.R.Context(), q.Who.Account, s)
	}
	switch text, ok := unsent(q, err); {
	case err == nil:
		q.Tell(Path, page.Note{Text: q.Say("tell.server.done"), Lines: []string{q.Say("tell.tried")}})
		return nil
	case ok:
		f.Error = text + " " + q.Say("tell.unchanged")
	case errors.Is(err, mail.ErrAddress):
		f.Wrong("mail-from", "tell.wrong.address")
	case errors.Is(err, mail.ErrServer):
		f.Wrong("mail-server", "tell.wrong.server")
	case errors.Is(err, mail.ErrRoots):
		f.Wrong("mail-roots", "tell.wrong.roots")
	default:
		return err
	}
	return p.show(q, f, body{Which: "server"})
}

func (p *Pages) dropServer(q *page.Request) error {
	if err := p.Alarm.DropPost(q.R.Context()); err != nil {
		return err
	}
	q.Tell(Path, page.Note{Text: q.Say("tell.server.stopped")})
	return nil
}

func (p *Pages) figures(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if f.Get("end") != "" {
		if err := p.Alarm.DropFiguresKey(q.R.Context(), q.Who.Account); err != nil {
			return err
		}
		q.Tell(Path, page.Note{Text: q.Say("tell.figures.ended")})
		return nil
	}
	key, err := p.Alarm.NewFiguresKey(q.R.Context(), q.Who.Account)
	if err != nil {
		return err
	}
	return p.show(q, q.NewForm(), body{Key: key})
}
