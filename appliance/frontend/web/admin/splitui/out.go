package splitui

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/translit"
)

// goOnFor is how long a page waits for a circle to begin, which reads the whole log.
const goOnFor = time.Minute

// outBody says what happened to a box, and offers three ways.
type outBody struct {
	*circlesplit.Out
	Happened, Said, Elsewhere string
	Things                    []thing
	Keeps                     bool
}

// thing is a person's files, or an album: to download, or else with where it is.
type thing struct{ Title, Zip, Where string }

func happened(q *page.Request, out *circlesplit.Out) string {
	if out.Stolen {
		return q.Say("out.head.stolen")
	}
	return q.Say("out.head", "circle", out.Circle)
}

// outside has a page shown at a box that is out; with keeper, to its keeper alone.
func (p *Pages) outside(q *page.Request, keeper bool, show func(*circlesplit.Out) error) error {
	switch out := p.Partings.Out(); {
	case out == nil:
		q.Redirect("/")
		return nil
	case keeper && !q.KeepsThis():
		return q.NotYourBox()
	default:
		return show(out)
	}
}

func (p *Pages) outPage(q *page.Request) error {
	return p.outside(q, false, func(out *circlesplit.Out) error {
		things, err := p.Partings.Things(q.R.Context(), q.Who.Account)
		if err != nil {
			return err
		}
		body := outBody{Out: out, Happened: happened(q, out), Elsewhere: out.Others.In(q.Words), Keeps: q.KeepsThis()}
		if body.Said = q.Say("out.since", "since", q.When(out.Since)); len(out.By) > 0 {
			body.Said = q.Say("out.by", "names", circlesplit.Names(q.Words, out.By), "since", q.When(out.Since))
		}
		for _, t := range things {
			one := thing{Title: cmp.Or(t.Title, q.Say("out.own-files")), Zip: "/zip/" + url.PathEscape(t.Name) + "/"}
			if len(t.At) == 0 {
				t.At = out.Others
			}
			if !t.Here {
				one.Zip, one.Where = "", q.Say("out.not-here", "houses", t.At.In(q.Words))
			}
			body.Things = append(body.Things, one)
		}
		return q.Show("out", page.Page{Title: q.Say("out.title"), Tab: "circle", Body: body})
	})
}

// ownBody asks for a circle of one's own.
type ownBody struct {
	Begun *circlesplit.Begun
	With  []tick
	Lacks string
	Name  string
}

func (p *Pages) ownPage(q *page.Request) error { return p.showOwn(q, q.NewForm()) }

func (p *Pages) showOwn(q *page.Request, f *page.Form) error {
	return p.outside(q, true, func(out *circlesplit.Out) error {
		lacks, _, err := p.Partings.Stock(q.R.Context())
		if err != nil {
			return err
		}
		body := ownBody{Begun: out.Begun, Name: q.ThisBox().House}
		if len(lacks) > 0 {
			body.Lacks = q.Say("own.lacks", "names", circlesplit.Names(q.Words, lacks), "houses", out.Others.In(q.Words))
		}
		for _, b := range out.With {
			on := q.R.Method == "GET" || slices.Contains(q.R.Form["with"], string(b.ID))
			body.With = append(body.With, tick{ID: b.ID, Place: q.Words.Place(b.Box, b.House), On: on})
		}
		return q.Show("own", page.Page{Title: q.Say("out.own"), Tab: "circle", Form: f, Body: body})
	})
}

func (p *Pages) goOn(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showOwn(q, f) }
	if !q.KeepsThis() || !f.Needs("circle", "password") {
		return again(f)
	}
	var with []ident.BoxID
	for _, id := range q.R.Form["with"] {
		with = append(with, ident.BoxID(id))
	}
	ctx, end := context.WithTimeout(q.R.Context(), goOnFor)
	defer end()
	begun, err := p.Partings.GoOn(ctx, f.Get("circle"), with, q.Who.Name, f.Get("password"))
	switch {
	case errors.Is(err, roster.ErrName):
		f.Wrong("circle", "error.name")
		return again(f)
	case err != nil:
		return blamed(q, f, err, again, "password")
	case begun != nil:
		return q.Show("message", page.Page{Title: q.Say("out.own"), Body: page.Message{
			Title: q.Say("own.moves", "circle", begun.Name), Text: q.Say("own.moves.text"), Link: "/", LinkText: q.Say("nav.home")}})
	}
	q.Tell("/", page.Note{Text: q.Say("own.done", "circle", q.ThisBox().Circle), Lines: []string{q.Say("own.done.next")}})
	return nil
}

func (p *Pages) anewPage(q *page.Request) error { return p.showAnew(q, q.NewForm()) }

func (p *Pages) showAnew(q *page.Request, f *page.Form) error {
	return p.outside(q, true, func(*circlesplit.Out) error {
		_, alone, err := p.Partings.Stock(q.R.Context())
		if err != nil {
			return err
		}
		var names string
		if len(alone) > 0 {
			names = circlesplit.Names(q.Words, alone)
		}
		return q.Show("out-anew", page.Page{Title: q.Say("out.anew"), Tab: "circle", Form: f, Body: names})
	})
}

func (p *Pages) beginAnew(q *page.Request) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showAnew(q, f) }
	if p.Partings.Out() == nil || !q.KeepsThis() || !f.Needs("box-name", "password") {
		return again(f)
	}
	if !translit.Same(f.Get("box-name"), q.ThisBox().Box) {
		f.Wrong("box-name", "retire.name", "box", q.ThisBox().Box)
		return again(f)
	}
	if err := q.Who.Confirm(q.R.Context(), p.Passwords.Login, f.Get("password")); err != nil {
		return q.Blamed(f, err, again, "password")
	}
	return p.Anew(q)
}
