package mergeui

import (
	"errors"
	"fmt"
	"net/url"
	"slices"

	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
)

// joiningBody is how far the circle is on its way into another, for one of its people.
type joiningBody struct {
	Head   string
	Lines  []string
	Words  []pair.Word // to compare; nil when that is over, or another box talks
	Live   string      // keeps those up to date
	Brief  *circlemerge.Brief
	Theirs string
	Into   ident.CircleID

	Asked, MayStop, Done, Off bool
}

func asked(s circlemerge.Standing, who ident.AccountID) bool {
	return slices.ContainsFunc(s.Undecided, func(b roster.Box) bool { return b.Keeper == who })
}

func (p *Pages) joining(q *page.Request) (joiningBody, circlemerge.Standing) {
	s := p.Registry.Standing()
	b := joiningBody{
		Theirs: s.Engagement.Outlook.Name, Into: s.Engagement.Outlook.Circle, Asked: asked(s, q.Who.Account),
		Done: s.Stage == circlemerge.Married, Off: s.Stage == circlemerge.Off,
		MayStop: q.IsKeeper() && s.Behind == nil && (s.Stage == circlemerge.Asking || s.Stage == circlemerge.Agreeing || s.Stuck),
	}
	b.Head, b.Lines = p.Registry.Tell(q.Words, s, q.Who.Account)
	if s.Stage == circlemerge.Asking && q.IsKeeper() {
		b.Words = s.Words
	}
	b.Live = "/live" + joiningPath + "?as=" + url.QueryEscape(b.shape())
	return b, s
}

// shape tells pages apart that differ in more than what is kept up to date.
func (b joiningBody) shape() string {
	return fmt.Sprint(b.Asked, b.MayStop, b.Done, b.Off, b.Head == "")
}

func (p *Pages) joiningPage(q *page.Request) error { return p.showJoining(q, q.NewForm()) }

func (p *Pages) showJoining(q *page.Request, f *page.Form) error {
	b, s := p.joining(q)
	if b.Head == "" {
		if l, ok := p.Registry.NewLogin(q.Who.Account); ok { // at a box that was here before
			q.Tell("/me", page.Note{Text: q.Say("marry.yours.text", "was", l.Was, "now", l.Now)})
			return nil
		}
		q.Redirect("/circle")
		return nil
	}
	if s.Engagement.Holds() && s.Stage != circlemerge.Moving && (b.Asked || !q.IsKeeper()) {
		brief, err := p.Registry.Brief(q.Words, s.Engagement.Outlook, q.Who.Account)
		if err != nil {
			return err
		}
		b.Brief, brief.Asked = &brief, "" // the lines say it
	}
	return q.Show("marry-joining", page.Page{Title: q.Say("marry.title"), Tab: "circle", Form: f, Body: b, Live: !b.Asked && !b.Done && !b.Off})
}

func (p *Pages) liveJoining(q *page.Request) error {
	if b, _ := p.joining(q); b.shape() != q.R.FormValue("as") && q.LeadsOn(joiningPath) {
		return nil
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		b, _ := p.joining(q)
		html, err := q.Part("marry-joining", "live", b)
		return html, nil, err
	})
}

func (p *Pages) agree(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showJoining(q, f) }
	if !f.Needs("password") {
		return again(f)
	}
	if err := p.Registry.Agree(q.R.Context(), ident.CircleID(f.Get("into")), q.Who.Name, f.Get("password")); err != nil {
		return blamed(q, f, err, again, "password")
	}
	q.Tell(joiningPath, page.Note{Text: q.Say("marry.agreed")})
	return nil
}

func (p *Pages) callOff(q *page.Request) error {
	err := p.Registry.CallOff(q.R.Context(), q.Who.Account)
	switch h, hitch := errors.AsType[*circlemerge.Hitch](err); {
	case hitch:
		q.Tell(joiningPath, page.Note{Text: h.Say(q.Words), Bad: true})
	case err != nil:
		q.Tell(joiningPath, page.Note{Text: q.Why(err), Bad: true})
	default:
		q.Redirect(joiningPath)
	}
	return nil
}

// Call is a note for somebody's first page, with one button.
type Call struct{ Key, Head, Text, Path, Button string }

// Calls returns what whoever looks has to decide, or to know.
func (p *Pages) Calls(q *page.Request) (list []Call) {
	look := q.Say("home.waiting.link")
	if q.IsKeeper() {
		for _, s := range Suitors(q, p.Registry) {
			list = append(list, Call{"suitor " + string(s.Box), s.Head, s.Lines[0], "/invite/box", look})
		}
	}
	if s := p.Registry.Standing(); s.Engagement.Holds() || s.Behind != nil {
		head, lines := p.Registry.Tell(q.Words, s, q.Who.Account)
		call := Call{fmt.Sprint("engaged ", s.Engagement.Since, s.Behind != nil), head, lines[0], joiningPath, look}
		if asked(s, q.Who.Account) && s.Behind == nil {
			call.Text, call.Button = q.Say("marry.call"), q.Say("deed.answer")
		}
		list = append(list, call)
	}
	if l, ok := p.Registry.NewLogin(q.Who.Account); ok {
		list = append(list, Call{"login " + l.Now, q.Say("marry.yours", "now", l.Now), q.Say("marry.yours.text", "was", l.Was, "now", l.Now), "/me", q.Say("marry.yours.link")})
	}
	return append(list, newsCalls(q, p.Registry.News(q.Who.Account))...)
}

func newsCalls(q *page.Request, n circlemerge.News) (list []Call) {
	for _, o := range n.Namesakes {
		names := []any{"was", o.Was, "now", o.Now, "theirs", o.Circle}
		list = append(list, Call{"namesake " + o.Now, q.Say("marry.namesake", names...), q.Say("marry.namesake.text", names...), "/me#password", q.Say("me.password")})
	}
	if n.Again {
		list = append(list, Call{"one again", q.Say("marry.again"), q.Say("marry.again.text"), "/removed/" + url.PathEscape(q.Who.Name), q.Say("removed.title")})
	}
	return list
}
