package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

// unconfirmedQuotaCards returns a card for each of the keeper's boxes whose storage quota was
// already exceeded before quotas were enforced. The card asks the keeper to confirm the quota.
func (q *request) unconfirmedQuotaCards(r status.Report) (list []page.ActionCard) {
	if r.Quotas.DescribePendingUpdates(q.Translator) != "" {
		return nil // the keeper's confirmation cannot be stored until all boxes run a release that supports quotas
	}
	for _, b := range q.Circle.Roster().ActiveBoxes() {
		if box := r.BoxByID(b.ID); b.KeeperID == q.UserSession.Account && box.QuotaUnconfirmed {
			list = append(list, page.ActionCard{Key: "room " + string(b.ID), ButtonPath: "/box", ButtonLabel: q.Translate("action-card.room.button"),
				Heading: q.Translate("action-card.room", "box", b.Name), Text: r.DescribeBoxQuota(q.Translator, b.ID)})
		}
	}
	return list
}
