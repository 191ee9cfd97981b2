package losthouse

import (
	"slices"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

// takeoverOfferDelay is how long houses must be offline before the home page offers a takeover. Most
// power cuts and internet outages end sooner.
const takeoverOfferDelay = 24 * time.Hour

// takeoverCards offers a takeover to a keeper who can sign one at this box, once the circle has
// lacked a majority for takeoverOfferDelay.
func (p *Pages) takeoverCards(q *page.Request, r status.Report) []page.ActionCard {
	houses := longSilentHouses(r)
	if !isPartitioned(r) || len(houses) == 0 {
		return nil
	}
	if _, ok := p.canTakeOver(q); !ok {
		return nil
	}
	text := q.Translate("takeover.offer.text")
	if r.HasRelayOutage() { // the offer stays, because the relay may have burnt with the house
		text = q.Translate("takeover.offer.relay") + " " + text
	}
	return []page.ActionCard{{
		Key:         "takeover",
		Heading:     p.describeSilence(q, houses),
		Text:        text,
		ButtonPath:  "/circle/takeover",
		ButtonLabel: q.Translate("takeover.title"),
		Urgency:     page.UrgencyWaiting,
	}}
}

// describeSilence says for how long the houses have been silent only if this box has been running all
// that time. After a restart, [lastContact] can be too early: the box saves it once an hour, and it does
// not advance while a house is online but lacks files.
func (p *Pages) describeSilence(q *page.Request, houses []string) string {
	if time.Since(p.StartedAt) < takeoverOfferDelay {
		return q.Translate("takeover.offer.restarted", "houses", q.Translator.JoinList(houses))
	}
	return q.Translate("takeover.offer", "houses", q.Translator.JoinList(houses))
}

// longSilentHouses returns the names of the offline houses if all of them have been silent for
// takeoverOfferDelay. A house that was online more recently may well restore the majority.
func longSilentHouses(r status.Report) (names []string) {
	// A box that was switched off itself needs a moment to find the others.
	if slices.ContainsFunc(r.Replication, func(s status.SpaceReplication) bool { return s.BoxJustStarted }) {
		return nil
	}
	for _, h := range r.Houses {
		if h.Connection.Kind != status.ConnOffline {
			continue
		}
		if last := lastContact(r, h); last.IsZero() || r.Time.Sub(last) < takeoverOfferDelay {
			return nil
		}
		names = append(names, h.Name)
	}
	return names
}

// lastContact returns when the circle last heard from an offline house, or the zero time if that is
// unknown. A box forgets that time when it restarts, but remembers when the house last had a complete
// copy of a space.
func lastContact(r status.Report, h status.House) (last time.Time) {
	note := func(t time.Time) {
		if t.After(last) {
			last = t
		}
	}
	for _, b := range h.Boxes {
		note(b.LastSeen)
	}
	for _, space := range r.Replication {
		for _, replica := range space.HouseReplicas {
			if replica.House == h.Name {
				note(replica.LastCompleteAt)
			}
		}
	}
	if last.IsZero() {
		return h.Connection.Since
	}
	return last
}
