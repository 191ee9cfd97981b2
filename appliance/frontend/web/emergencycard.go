package web

import (
	"html/template"
	"slices"
	"strings"

	"redhen/appliance/frontend/page"
	"redhen/provision/pair/qr"
	"redhen/provision/roster"
	"redhen/provision/text/collation"
)

// emergencyCard is the template data of a printable card for the day on which both phone and box
// are lost. It is meant to hang on the fridge, where visitors can read it, so it contains no
// credentials.
type emergencyCard struct {
	Name, Login, CircleName, PrintDate string
	LocalHostName                      string // the host name at which every box answers in its own house
	PublicDomain                       string // the circle's public address as it must be typed; empty until it works
	QR                                 template.HTML
	Contacts                           []emergencyContact
	HasSingleHouse                     bool // the circle has only one house
	IsKeeper, IsEncrypted              bool
	IsOnlyKeeper                       bool // no friend can report the user's box as lost
}

// emergencyContact is a keeper to call in an emergency.
type emergencyContact struct {
	HouseName, KeeperName string
	IsCurrentUser         bool
}

func (q *request) handleEmergencyCardPage() error {
	names, r := q.userDisplayNames(), q.cfg.Circle.Roster()
	card := emergencyCard{Name: names[q.UserSession.Account], Login: q.UserSession.LoginName, CircleName: r.Name(), PrintDate: q.Translator.FormatLongDate(q.cfg.Now()),
		LocalHostName: page.SharedLocalHostName, PublicDomain: q.workingHost(), HasSingleHouse: len(r.ActiveHouses()) < 2, IsKeeper: q.IsKeeper(),
		IsEncrypted: q.encryptionStatus().Enabled}
	if card.PublicDomain != "" { // link to the circle's domain rather than this house, which may be the one that is lost
		code, err := qr.Encode("https://" + card.PublicDomain + "/")
		if err != nil {
			return err
		}
		card.QR = template.HTML(code.SVG())
		if strings.Contains(card.PublicDomain, ":") { // browsers try plain HTTP for a typed address with a port
			card.PublicDomain = "https://" + card.PublicDomain
		}
	}
	card.IsOnlyKeeper = !slices.ContainsFunc(r.ActiveBoxes(), func(b roster.Box) bool { return b.KeeperID != q.UserSession.Account })
	for _, b := range r.ActiveBoxes() {
		house, _ := r.House(b.House)
		line := emergencyContact{HouseName: house.Name}
		if b.IsUnclaimedGift { // the giver keeps a gift only until it is set up, and does not live there
			line.KeeperName = q.findGiftRecipient(b)
		} else {
			line.KeeperName, line.IsCurrentUser = names[b.KeeperID], b.KeeperID == q.UserSession.Account
		}
		if !slices.Contains(card.Contacts, line) {
			card.Contacts = append(card.Contacts, line)
		}
	}
	collation.Sort(card.Contacts, func(l emergencyContact) string { return l.HouseName })
	return q.Render("fridge", page.Page{Title: q.Translate("emergency-card.title"), ActiveTab: "more", Body: card, ExtraStylesheet: "fridge.css"})
}

// findGiftRecipient returns the name of the person whom an unclaimed gift is for, or "". Only the
// gift itself and the box that prepared it know the name.
func (q *request) findGiftRecipient(gift roster.Box) string {
	if gift.ID == q.BoxID {
		return giftRecipientName(q.firstBootState().PresetNames)
	}
	for _, t := range q.cfg.BoxInviter.Tickets() {
		if t.JoinerBox == gift.ID {
			_, person := t.GiftNames()
			return person
		}
	}
	return ""
}

// handleEmergencyCardOfferAnswer records that the user has accepted or declined the checklist's
// step of printing an emergency card. If the answer cannot be stored, the step stays open.
func (q *request) handleEmergencyCardOfferAnswer(f *page.Form) error {
	err := q.recordChecklistAnswer(emergencyCardDoneProp)
	switch {
	case f.Get("answer") == "show":
		q.Redirect("/me/card")
	case err != nil:
		return err
	default:
		q.RedirectFlash("/", page.Flash{Text: q.TranslateWithLinks("emergency-card.later.done")})
	}
	return nil
}
