package photosui

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

// pausedShareCards returns a card for each person who gets none of the user's photos since a loss of
// files.
func (p *Pages) pausedShareCards(q *page.Request, _ status.Report) (cards []page.ActionCard) {
	if p.Albums == nil {
		return nil
	}
	outgoing, _ := p.Albums.LibrariesFrom(q.UserSession.Account) // after an error, a later page asks
	for _, l := range outgoing {
		if l.Folders == nil || !l.Folders.IsPaused {
			continue
		}
		users, _ := p.Albums.Users()
		cards = append(cards, page.ActionCard{
			Key:         "paused share " + string(l.RecipientID),
			Heading:     q.Translate("partner.paused.card", "name", users.DisplayNames[l.RecipientID]),
			Text:        q.Translate("partner.paused.text"),
			ButtonPath:  changePartnerURL(string(l.RecipientID), l.Since),
			ButtonLabel: q.Translate("partner.review.do"),
		})
	}
	return cards
}
