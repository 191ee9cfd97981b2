// Package mergeui is the pages by which two circles become one: what would happen, the words of all keepers,
// and how far it is.
package mergeui

import (
	"context"
	"embed"
	"errors"

	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Registry makes one circle of two; *marriage.Registry does, and says what its methods do.
type Registry interface {
	Coming
	Staying
	Telling
}

// Coming is what the keepers of the circle that comes decide.
type Coming interface {
	Look(ctx context.Context, invite string) (circlestate.Outlook, error)
	Propose(ctx context.Context, invite, keeper, password string) error
	Agree(ctx context.Context, into ident.CircleID, keeper, password string) error
	CallOff(ctx context.Context, keeper ident.AccountID) error
}

// Staying is what a keeper of the other one does.
type Staying interface {
	Suitors() []circlemerge.Suitor
	Answer(box ident.BoxID, yes bool) error
}

// Telling says how it stands.
type Telling interface {
	Standing() circlemerge.Standing
	Brief(w *i18n.Words, o circlestate.Outlook, reader ident.AccountID) (circlemerge.Brief, error)
	Tell(w *i18n.Words, s circlemerge.Standing, reader ident.AccountID) (head string, lines []string)
	NewLogin(who ident.AccountID) (circlestate.Login, bool)
	News(who ident.AccountID) circlemerge.News
}

var _ Registry = (*circlemerge.Registry)(nil)

// Pages are the pages.
type Pages struct{ Registry Registry }

// The pages of the circle that comes.
const (
	joinPath    = "/circle/join"
	joiningPath = "/circle/joining"
)

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + joinPath:              keepers(p.joinPage),
		"POST " + joinPath:             keepers(p.look),
		"POST " + joinPath + "/ask":    keepers(p.propose),
		"GET " + joiningPath:           p.joiningPage,
		"GET /live" + joiningPath:      p.liveJoining,
		"POST " + joiningPath + "/yes": keepers(p.agree),
		"POST " + joiningPath + "/no":  keepers(p.callOff),
		"POST /invite/circle/answer":   keepers(p.answer),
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

// blamed is Request.Blamed, which does not know a hitch.
func blamed(q *page.Request, f *page.Form, err error, show func(*page.Form) error, fields ...string) error {
	if h, ok := errors.AsType[*circlemerge.Hitch](err); ok {
		f.Error = h.Say(q.Words)
		return show(f)
	}
	return q.Blamed(f, err, show, fields...)
}

func (p *Pages) joinPage(q *page.Request) error {
	if p.Registry.Standing().Engagement.Holds() {
		q.Redirect(joiningPath)
		return nil
	}
	return showJoin(q, q.NewForm())
}

func showJoin(q *page.Request, f *page.Form) error {
	return q.Show("marry", page.Page{Title: q.Say("marry.title"), Tab: "circle", Form: f, Body: q.ThisBox()})
}

// look shows what would happen.
func (p *Pages) look(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("ticket") {
		return showJoin(q, f)
	}
	return p.showBrief(q, f)
}

func (p *Pages) showBrief(q *page.Request, f *page.Form) error {
	outlook, err := p.Registry.Look(q.R.Context(), f.Get("ticket"))
	if err != nil {
		again := q.FormOf(map[string]string{"ticket": f.Get("ticket")})
		return blamed(q, again, err, func(f *page.Form) error { return showJoin(q, f) }, "ticket")
	}
	brief, err := p.Registry.Brief(q.Words, outlook, q.Who.Account)
	if err != nil {
		return err
	}
	return q.Show("marry-brief", page.Page{Title: q.Say("marry.title"), Tab: "circle", Form: f, Body: joiningBody{Brief: &brief, Theirs: outlook.Name}})
}

func (p *Pages) propose(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if !f.Needs("password") {
		return p.showBrief(q, f)
	}
	err = p.Registry.Propose(q.R.Context(), f.Get("ticket"), q.Who.Name, f.Get("password"))
	if h, ok := errors.AsType[*circlemerge.Hitch](err); err == nil || ok && h.Why == circlemerge.Engaged { // the form was sent twice
		q.Redirect(joiningPath)
		return nil
	}
	return blamed(q, f, err, func(f *page.Form) error { return p.showBrief(q, f) }, "password")
}

// Suitor is a circle that asks to come, as the template "suitor" shows it.
type Suitor struct {
	pair.Caller
	Head  string
	Lines []string
}

// Suitors returns those that wait; none without a Registry.
func Suitors(q *page.Request, r Registry) (list []Suitor) {
	if r == nil {
		return nil
	}
	for _, s := range r.Suitors() {
		head, lines := s.Say(q.Words)
		list = append(list, Suitor{s.Caller, head, lines})
	}
	return list
}

// answer is the yes or no of a keeper of the circle that stays.
func (p *Pages) answer(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	box, yes := ident.BoxID(f.Get("which")), f.Get("say") == "yes"
	switch err := p.Registry.Answer(box, yes); {
	case errors.Is(err, pair.ErrNotPending):
		q.Tell("/invite/box", q.Answered(box))
	case err != nil:
		q.Tell("/invite/box", page.Note{Text: q.Why(err), Bad: true})
	case yes:
		q.Tell("/circle", page.Note{Text: q.Say("marry.answer.yes"), Lines: []string{q.Say("marry.answer.yes.text")}})
	default:
		q.Tell("/invite/box", page.Note{Text: q.Say("marry.answer.no")})
	}
	return nil
}
