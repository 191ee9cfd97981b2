package splitui

import (
	"errors"
	"net/http"
	"slices"

	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
)

// tick is a box that a form asks about.
type tick struct {
	ID    ident.BoxID
	Place string
	Here  bool
	On    bool
}

// partBody says what a parting means, and takes a keeper's word.
type partBody struct {
	circlesplit.Outlook
	Goes, Stays    string
	Hindrance      string
	Said, Signs    string
	Asked, HasSaid bool
	Copies         copies
}

// copies is whose files one side alone would have.
type copies struct {
	Going   circlesplit.Places
	Lines   []string
	Lacking []lacking
	Coming  bool
}

type lacking struct {
	ID   ident.AccountID
	What string
}

func (p *Pages) partPage(q *page.Request) error {
	if err := q.R.ParseForm(); err != nil {
		return page.ErrTooLarge
	}
	if len(q.R.Form["box"]) == 0 {
		return p.showWhich(q, q.NewForm())
	}
	return p.showPart(q, q.NewForm())
}

// showWhich asks which boxes go.
func (p *Pages) showWhich(q *page.Request, f *page.Form) error {
	switch {
	case p.Partings.Out() != nil:
		q.Redirect(OutPath)
		return nil
	case !q.IsKeeper():
		return q.KeepersOnly()
	}
	r := q.Circle.Roster()
	var boxes []tick
	for _, b := range r.Members() {
		h, _ := r.House(b.House)
		boxes = append(boxes, tick{b.ID, q.Words.Place(b.Name, h.Name), b.Keeper == q.Who.Account, slices.Contains(q.R.Form["box"], string(b.ID))})
	}
	collation.Sort(boxes, func(t tick) string { return t.Place })
	return q.Show("part-which", page.Page{Title: q.Say("part.title"), Tab: "circle", Form: f, Body: boxes})
}

func (p *Pages) outlook(q *page.Request) (circlesplit.Outlook, error) {
	return p.Partings.Outlook(q.R.Context(), q.R.Form["box"], q.Who.Account)
}

func (p *Pages) showPart(q *page.Request, f *page.Form) error {
	o, err := p.outlook(q)
	if err != nil {
		return blamed(q, f, err, func(f *page.Form) error { return p.showWhich(q, f) })
	}
	body := partBody{
		Outlook: o, Goes: o.Going.In(q.Words), Stays: o.Staying.In(q.Words), Signs: o.Signs(q.Words),
		Asked: o.Asks(q.Who.Account), HasSaid: o.HasWordOf(q.Who.Account), Copies: copiesOf(q, o),
	}
	if no, ok := errors.AsType[*circlesplit.Refusal](o.Hindrance(q.Words)); ok {
		body.Hindrance = no.In(q.Words)
	}
	if o.Waits() {
		body.Said = q.Say("part.signed", "names", circlesplit.Names(q.Words, o.Signed))
	}
	return q.Show("part", page.Page{Title: q.Say("part.title"), Tab: "circle", Form: f, Body: body, Live: body.Copies.Coming})
}

func copiesOf(q *page.Request, o circlesplit.Outlook) copies {
	c := copies{Going: o.Going, Lines: o.Copies(q.Words)}
	for _, h := range slices.Concat(o.OnlyGoing, o.OnlyStaying) {
		if c.Coming = c.Coming || h.Coming; !h.Coming {
			c.Lacking = append(c.Lacking, lacking{h.ID, i18n.Capital(h.In(q.Words))})
		}
	}
	return c
}

func (p *Pages) liveCopies(q *page.Request) error {
	if err := q.R.ParseForm(); err != nil {
		return page.ErrTooLarge
	}
	if _, err := p.outlook(q); err != nil { // no split is being prepared, or it is over
		q.W.WriteHeader(http.StatusNoContent)
		return nil
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		o, err := p.outlook(q)
		if err != nil {
			return "", nil, err
		}
		html, err := q.Part("part", "copies", copiesOf(q, o))
		return html, nil, err
	})
}

// withOutlook reads a form about a parting, and has do answer it. What goes wrong there stands in the form.
func (p *Pages) withOutlook(q *page.Request, do func(*page.Form, circlesplit.Outlook) error) error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	o, err := p.outlook(q)
	if err == nil {
		err = do(f, o)
	}
	if err != nil {
		return blamed(q, f, err, func(f *page.Form) error { return p.showPart(q, f) }, "password")
	}
	return nil
}

func (p *Pages) sign(q *page.Request) error {
	return p.withOutlook(q, func(f *page.Form, o circlesplit.Outlook) error {
		if o.Lopsided() && f.Get("anyway") == "" {
			f.Error = q.Say("part.anyway.need")
		}
		if !f.Needs("password") || f.Failed() {
			return p.showPart(q, f)
		}
		word, err := p.Partings.Sign(q.R.Context(), q.R.Form["box"], q.Who.Name, f.Get("password"))
		switch {
		case err != nil:
			return err
		case word.More > 0:
			q.Tell("/circle", page.Note{Text: q.Say("gone.more", "n", word.More)})
		case !word.Parted:
			q.Tell("/circle", page.Note{Text: q.Say("part.signed.all", "houses", o.Staying.In(q.Words))})
		case o.Going.Has(q.Box):
			q.Redirect(OutPath)
		default:
			q.Tell("/circle", page.Note{Text: q.Say("part.done", "houses", o.Going.In(q.Words)), Lines: []string{q.Say("part.done.next")}})
		}
		return nil
	})
}

func (p *Pages) copyFirst(q *page.Request) error {
	return p.withOutlook(q, func(_ *page.Form, o circlesplit.Outlook) error {
		people := []ident.AccountID{}
		for _, id := range q.R.Form["person"] {
			people = append(people, ident.AccountID(id))
		}
		err := p.Partings.CopyFirst(q.R.Context(), q.R.Form["box"], q.Who.Account, people)
		if err == nil {
			q.Redirect(partPath(o))
		}
		return err
	})
}

func (p *Pages) withdraw(q *page.Request) error {
	return p.withOutlook(q, func(*page.Form, circlesplit.Outlook) error {
		err := p.Partings.Withdraw(q.R.Context(), q.R.Form["box"], q.Who.Account)
		if err == nil {
			q.Tell("/circle", page.Note{Text: q.Say("part.withdrawn")})
		}
		return err
	})
}
