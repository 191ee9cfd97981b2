// Package splitui is the pages on which a circle becomes two: keepers sign, a box that is out offers its
// three ways, and each person chooses a side.
package splitui

import (
	"context"
	"embed"
	"errors"
	"net/url"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Passwords tell whether somebody is who they say; *account.Accounts does.
type Passwords interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
}

// Pages are the pages. All fields are needed.
type Pages struct {
	Partings  *circlesplit.Partings
	Passwords Passwords
	// Anew erases the box, and answers the request.
	Anew page.Handler
}

// OutPath is the page of a box that is out.
const OutPath = "/box/out"

const sidePath = "/me/side"

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /circle/part":           p.partPage,
		"POST /circle/part":          p.sign,
		"GET /live/part":             p.liveCopies,
		"POST /circle/part/copy":     p.copyFirst,
		"POST /circle/part/withdraw": p.withdraw,
		"GET " + OutPath:             p.outPage,
		"GET /box/out/own":           p.ownPage,
		"POST /box/out/own":          p.goOn,
		"GET /box/out/anew":          p.anewPage,
		"POST /box/out/anew":         p.beginAnew,
		"GET " + sidePath:            p.sidePage,
		"POST " + sidePath:           p.choose,
	}
}

// Call is something that a person should look at, for their first page.
type Call struct{ Key, Head, Text, Path, Button string }

// askedFor is how long after a parting somebody who chooses nothing is asked.
const askedFor = 30 * 24 * time.Hour

// Calls lists what partings ask of whoever looks.
func (p *Pages) Calls(q *page.Request) (list []Call) {
	if out := p.Partings.Out(); out != nil {
		return []Call{{"out", happened(q, out), q.Say("out.call.text"), OutPath, q.Say("out.call")}}
	}
	for _, o := range p.Partings.Waiting() {
		c := Call{Key: "part " + partPath(o), Head: q.Say("part.call", "houses", o.Going.In(q.Words)), Path: partPath(o)}
		c.Text, c.Button = q.Say("part.signed", "names", circlesplit.Names(q.Words, o.Signed))+" "+o.Signs(q.Words), q.Say("part.call.look")
		if o.Asks(q.Who.Account) {
			c.Button = q.Say("deed.answer")
		}
		if o.Asks(q.Who.Account) || o.HasWordOf(q.Who.Account) {
			list = append(list, c)
		}
	}
	if c, ok := p.sideCall(q); ok {
		list = append(list, c)
	}
	return list
}

func (p *Pages) sideCall(q *page.Request) (c Call, ok bool) {
	s, ok := p.Partings.Sides(q.Who.Account)
	there := s.There.In(q.Words)
	switch {
	case !ok || len(s.There) == 0:
		return c, false
	case s.Stay == circlestate.OnlyThere:
		return Call{"leaves", q.Say("side.leaves", "n", daysLeft(s)), q.Say("side.leaves.text", "there", there), sidePath, q.Say("side.call.undo")}, true
	case s.Stay != 0 || q.Now().Sub(s.Since) > askedFor:
		return c, false
	case s.OnlyThere:
		return Call{"side", q.Say("side.call", "there", there), q.Say("side.only-there", "there", there), sidePath, q.Say("side.call.choose")}, true
	case s.OnlyHere:
		return Call{"side", q.Say("side.call", "there", there), q.Say("side.only-here", "there", there), sidePath, q.Say("side.call.choose")}, true
	}
	return Call{"side", q.Say("side.call", "there", there), q.Say("side.call.text"), sidePath, q.Say("side.call.choose")}, true
}

func daysLeft(s circlesplit.Sides) int { return int((s.Left + 24*time.Hour - 1) / (24 * time.Hour)) }

func partPath(o circlesplit.Outlook) string {
	boxes := url.Values{}
	for _, b := range o.Going {
		boxes.Add("box", string(b.ID))
	}
	return "/circle/part?" + boxes.Encode()
}

// blamed is page.Request.Blamed that knows the refusals of partings, too.
func blamed(q *page.Request, f *page.Form, err error, show func(*page.Form) error, fields ...string) error {
	if no, ok := errors.AsType[*circlesplit.Refusal](err); ok {
		f.Error = i18n.Capital(no.In(q.Words))
		return show(f)
	}
	return q.Blamed(f, err, show, fields...)
}
