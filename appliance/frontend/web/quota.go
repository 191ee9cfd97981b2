package web

import "redhen/appliance/health/status"

// unconfirmedQuotaCards asks a keeper about the figures of their boxes that were exceeded before they were bounds.
func (q *request) unconfirmedQuotaCards(r status.Report) (list []actionCard) {
	if r.Quotas.DescribePendingUpdates(q.Translator) != "" {
		return nil // no answer could be noted
	}
	for _, b := range q.Circle.Roster().Members() {
		if box := r.BoxByID(b.ID); b.Keeper == q.User.Account && box.QuotaUnconfirmed {
			list = append(list, actionCard{Key: "room " + string(b.ID), Path: "/box", Button: q.Translate("deed.room.button"),
				Head: q.Translate("deed.room", "box", b.Name), Text: r.DescribeBoxQuota(q.Translator, b.ID)})
		}
	}
	return list
}
