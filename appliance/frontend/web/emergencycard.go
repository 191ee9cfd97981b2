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

// cardOfferAnsweredProp is a property of a person's top folder: they have answered the offer of the card,
// at whichever house and on whichever phone.
const cardOfferAnsweredProp = "redhen:card"

// emergencyCard is a page to print, for the day on which phone and box are gone. Visitors read
// it: it has nothing that lets anybody in.
type emergencyCard struct {
	Name, Login, Circle, Day string
	LocalHostName            string // the name of every box, at its house
	PublicDomain             string // the public name; empty without one
	QR                       template.HTML
	Houses                   []emergencyContact
	SingleHouse              bool // the circle has one house
	Keeper                   bool
}

// emergencyContact is somebody to call.
type emergencyContact struct {
	House, Keeper string
	Yours         bool
}

func (q *request) handleEmergencyCardPage() error {
	names, r := q.userDisplayNames(), q.cfg.Circle.Roster()
	card := emergencyCard{Name: names[q.User.Account], Login: q.User.LoginName, Circle: r.Name(), Day: q.Translator.FormatLongDate(q.cfg.Now()),
		LocalHostName: page.SharedHostName, PublicDomain: q.publicDomain(), SingleHouse: len(r.Houses()) < 2, Keeper: q.IsKeeper()}
	if card.PublicDomain != "" { // of the circle, not of this house, which may be the one that burns
		code, err := qr.Encode("https://" + card.PublicDomain + "/")
		if err != nil {
			return err
		}
		card.QR = template.HTML(code.SVG())
	}
	for _, b := range r.Members() {
		house, _ := r.House(b.House)
		if line := (emergencyContact{house.Name, names[b.Keeper], b.Keeper == q.User.Account}); !slices.Contains(card.Houses, line) {
			card.Houses = append(card.Houses, line)
		}
	}
	collation.Sort(card.Houses, func(l emergencyContact) string { return l.House })
	return q.Render("fridge", page.Page{Title: q.Translate("fridge.title"), ActiveTab: "me", Body: card, ExtraStylesheet: "fridge.css"})
}

// handleCardOfferAnswer ends the offer of the card. Where that cannot be noted, the offer comes again.
func (q *request) handleCardOfferAnswer() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), 3*time.Second)
	defer cancel()
	fs, err := q.cfg.Spaces.Space(ctx, q.User.Account, q.User.LoginName)
	if err == nil {
		_, err = fs.SetProps(ctx, "/", map[string][]byte{cardOfferAnsweredProp: []byte("1")}, space.WriteOptions{})
	}
	q.recentFiles.InvalidateUser(q.User.Account)
	switch {
	case f.Get("answer") == "show":
		q.Redirect("/me/card")
	case err != nil:
		return err
	default:
		q.RedirectFlash("/", page.Flash{Text: q.Translate("fridge.later.done")})
	}
	return nil
}
