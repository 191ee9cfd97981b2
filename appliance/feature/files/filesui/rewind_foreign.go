package filesui

import (
	"context"
	"strconv"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

const (
	// rewindsSeenProp is a property of a user's root folder. It holds the time, in Unix milliseconds,
	// of the latest rewind by somebody else whose card the user has dismissed.
	rewindsSeenProp = "redhen:rewinds-seen"
	rewindsSeenPath = "/me/rewinds-seen"
)

// rewindsSeenUntil returns the value of rewindsSeenProp, or zero if it cannot be read.
func (p *Pages) rewindsSeenUntil(q *page.Request) int64 {
	ctx, cancel := context.WithTimeout(q.R.Context(), noticeTimeout)
	defer cancel()
	fs, err := p.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return 0
	}
	root, _ := fs.Stat(ctx, "/") // on error, there are no properties
	until, _ := strconv.ParseInt(string(root.Props[rewindsSeenProp]), 10, 64)
	return until
}

// foreignRewindCards returns a card for each rewind by somebody else that has undone the user's changes.
func (p *Pages) foreignRewindCards(q *page.Request) (cards []page.ActionCard) {
	if p.cfg.Rewind == nil {
		return nil
	}
	for _, r := range p.cfg.Rewind.ForeignRewinds(q.UserSession.Account) {
		if r.Time.UnixMilli() <= p.rewindsSeenUntil(q) {
			break
		}
		at := strconv.FormatInt(r.Time.UnixMilli(), 10)
		card := page.ActionCard{
			Key:         "rewound " + at,
			Heading:     q.Translate("rewind.foreign"),
			Text:        q.Translate("eventlog.rewound", "names", q.Translator.FormatFileNames(r.FileNames, r.OmittedCount)),
			ButtonPath:  "/shared",
			ButtonLabel: q.Translate("rewind.foreign.button"),
			DismissURL:  rewindsSeenPath + "?until=" + at,
		}
		if len(r.FileNames) == 0 {
			card.Text = q.Translate("eventlog.rewound.unnamed")
		}
		if r.SpaceName != "" {
			card.ButtonPath = pathRequest{spaceName: r.SpaceName}.urlFor("/removed", "")
			card.ButtonLabel = q.Translate("rewind.foreign.trash")
		}
		cards = append(cards, card)
	}
	return cards
}

// handleRewindsSeen dismisses one card of foreignRewindCards, and the older ones.
func (p *Pages) handleRewindsSeen(q *page.Request) error {
	for _, card := range p.foreignRewindCards(q) {
		until := q.R.FormValue("until")
		if card.Key != "rewound "+until {
			continue
		}
		fs, err := p.cfg.SpaceOpener.Space(q.R.Context(), q.UserSession.Account, q.UserSession.LoginName)
		if err != nil {
			return err
		}
		props := map[string][]byte{rewindsSeenProp: []byte(until)}
		if _, err := fs.SetProps(q.R.Context(), "/", props, space.WriteOptions{}); err != nil {
			return err
		}
	}
	q.Redirect("/")
	return nil
}
