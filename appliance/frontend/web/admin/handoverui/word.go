package handoverui

import (
	"errors"
	"slices"

	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/page"
)

// wordBody tells a keeper how their word comes back.
type wordBody struct {
	Next     string // the one thing to do
	Then     string // who confirms it afterwards
	Login    string
	Form     bool   // it can be done here
	Code     bool   // with the code of the box
	Terminal bool   // which a command shows
	SetAgain bool   // the way is a password that is set at the box
	Other    string // heads that way where it is only another one
	Matter   string // what waits
	Several  bool   // the circle has other keepers
}

// next is the one thing that a keeper has to do for their word.
func next(q *page.Request, s handover.State, k handover.Keeper) string {
	w := k.Word
	own := slices.DeleteFunc(slices.Clone(k.Boxes), func(b handover.Box) bool { return b.Gift })
	about := []any{"place", handover.Places(q.Words, own), "helper", w.Helper.Name, "n", len(w.Witnesses), "names", handover.Names(q.Words, w.Witnesses)}
	switch {
	case w.Step == handover.Update:
		return q.Say("torch.next.update") + " " + s.Old(q.Words)
	case w.Step == handover.SetAgain && w.Helper.ID != "":
		return q.Say("torch.next.helped", about...)
	case w.Step == handover.SetAgain:
		return q.Say("torch.next.unknown", about...)
	case w.Step == handover.Waits && w.Wordless:
		return q.Say("torch.waits.wordless")
	case w.Step == handover.Waits:
		return q.Say("torch.next.waits", about...)
	case !isHere(q, s):
		return q.Say("torch.next.go", about...)
	case w.Step == handover.Ask:
		return q.Say("torch.next.ask")
	}
	return q.Say("torch.next.code")
}

func isHere(q *page.Request, s handover.State) bool {
	here, ok := s.Box(q.Box)
	return ok && here.Keeper.ID == q.Who.Account
}

func wordCall(q *page.Request, s handover.State, k handover.Keeper) Call {
	c := Call{Key: "word " + string(k.Word.Step), Head: q.Say("torch.word.head"), Text: next(q, s, k), Path: "/keepers/word", Button: q.Say("torch.word")}
	if k.Word.Step == handover.Waits || k.Word.Step == handover.Update {
		c.Button = q.Say("torch.look")
	}
	return c
}

func (p *Pages) showWord(q *page.Request, f *page.Form) error {
	s, err := p.Torch.Look()
	if err != nil {
		return err
	}
	k, keeps := s.Keeper(q.Who.Account)
	w := k.Word
	if !keeps || w.Step == handover.Counts {
		q.Redirect("/keepers")
		return nil
	}
	body := wordBody{Next: next(q, s, k), Login: k.Login, Code: w.Step == handover.AtTheBox, SetAgain: w.Step == handover.SetAgain, Several: len(s.Keepers) > 1}
	asks := w.Step == handover.AtTheBox || w.Step == handover.Ask
	body.Form = asks && isHere(q, s)
	if asks && len(w.Witnesses) > 0 {
		body.Then = q.Say("torch.word.then", "n", len(w.Witnesses), "names", handover.Names(q.Words, w.Witnesses))
	}
	switch {
	case body.Code && body.Form && p.Terminal:
		body.Terminal, body.Next, body.Other = true, q.Say("torch.next.terminal"), q.Say("torch.word.other")
	case w.Step == handover.AtTheBox:
		body.Other = q.Say("torch.word.blind")
	case w.Step == handover.Waits && w.Helper.ID != "":
		body.Other = q.Say("torch.word.nobody")
	}
	for _, m := range s.Matters {
		if m.Kind == handover.Regain && m.To.ID == k.ID {
			body.Matter = m.ID
		}
	}
	return q.Show("keepers-word", page.Page{Title: q.Say("torch.word"), Tab: "me", Form: f, Body: body})
}

func (p *Pages) regain(q *page.Request, f *page.Form, s handover.State) error {
	k, _ := s.Keeper(q.Who.Account)
	byCode := k.Word.Step == handover.AtTheBox && isHere(q, s)
	if byCode {
		f.Needs("code")
	}
	if f.Needs("password"); f.Failed() {
		return p.showWord(q, f)
	}
	if byCode {
		switch err := p.Proof.Check(q.From(), f.Get("code")); {
		case p.Terminal && errors.Is(err, page.ErrCode):
			f.Wrong("code", "torch.word.wrong", "command", q.Say("torch.word.linux.line"))
			return p.showWord(q, f)
		case err != nil:
			return again(q, f, err, p.showWord)
		}
	}
	more, err := p.Torch.Regain(q.R.Context(), q.Who.Account, f.Get("password"), byCode)
	switch {
	case err != nil:
		return again(q, f, err, p.showWord)
	case more > 0:
		q.Tell("/keepers/word", page.Note{Text: q.Say("torch.signed")})
	default:
		q.Tell("/keepers", page.Note{Text: q.Say("torch.no.counts")})
	}
	return nil
}
