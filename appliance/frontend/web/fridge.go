package web

import (
	"context"
	"html/template"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/qr"
	"redhen/provision/text/collation"
)

// offeredProp is a property of a person's top folder: they have answered the offer of the card,
// at whichever house and on whichever phone.
const offeredProp = "redhen:card"

// fridgeCard is a page to print, for the day on which phone and box are gone. Visitors read
// it: it has nothing that lets anybody in.
type fridgeCard struct {
	Name, Login, Circle, Day string
	Local                    string // the name of every box, at its house
	World                    string // the public name; empty without one
	QR                       template.HTML
	Houses                   []fridgeLine
	Alone                    bool // the circle has one house
	Keeper                   bool
}

// fridgeLine is somebody to call.
type fridgeLine struct {
	House, Keeper string
	Yours         bool
}

func (q *request) cardPage() error {
	names, r := q.people(), q.cfg.Circle.Roster()
	card := fridgeCard{Name: names[q.Who.Account], Login: q.Who.Name, Circle: r.Name(), Day: q.Words.LongDate(q.cfg.Now()),
		Local: page.CommonName, World: q.domain(), Alone: len(r.Houses()) < 2, Keeper: q.IsKeeper()}
	if card.World != "" { // of the circle, not of this house, which may be the one that burns
		code, err := qr.Draw("https://" + card.World + "/")
		if err != nil {
			return err
		}
		card.QR = template.HTML(code.SVG())
	}
	for _, b := range r.Members() {
		house, _ := r.House(b.House)
		if line := (fridgeLine{house.Name, names[b.Keeper], b.Keeper == q.Who.Account}); !slices.Contains(card.Houses, line) {
			card.Houses = append(card.Houses, line)
		}
	}
	collation.Sort(card.Houses, func(l fridgeLine) string { return l.House })
	return q.Show("fridge", page.Page{Title: q.Say("fridge.title"), Tab: "me", Body: card, Style: "fridge.css"})
}

// answerOffer ends the offer of the card. Where that cannot be noted, the offer comes again.
func (q *request) answerOffer() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(q.R.Context(), 3*time.Second)
	defer end()
	fs, err := q.cfg.Spaces.Space(ctx, q.Who.Account, q.Who.Name)
	if err == nil {
		_, err = fs.SetProps(ctx, "/", map[string][]byte{offeredProp: []byte("1")}, space.WriteOptions{})
	}
	q.newFiles.Forget(q.Who.Account)
	switch {
	case f.Get("answer") == "show":
		q.Redirect("/me/card")
	case err != nil:
		return err
	default:
		q.Tell("/", page.Note{Text: q.Say("fridge.later.done")})
	}
	return nil
}
