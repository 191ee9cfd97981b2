package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Quotas holds the storage usage and quota of the circle's users.
type Quotas struct {
	// ByUser holds the usage and limit of each user. It is empty until the boxes in OutdatedBoxes
	// get a software update, and the limits that keepers have set do not take effect until then
	// either.
	ByUser        map[ident.AccountID]UserQuota `json:"people,omitempty"`
	OutdatedBoxes []string                      `json:"waits,omitempty"`
}

// UserQuota is a user's storage usage and limit in a report; see [raftnode.UserQuota]. LimitBytes
// is nil if there is no limit.
type UserQuota struct {
	UsedBytes  int64  `json:"takes"`
	LimitBytes *int64 `json:"may,omitempty"`
}

// DescribeUsage says how much space a user occupies and may occupy. It returns "" if that is
// unknown.
func (q Quotas) DescribeUsage(tr *i18n.Translator, user ident.AccountID) string {
	switch p, known := q.ByUser[user]; {
	case !known:
		return ""
	case p.LimitBytes == nil:
		return tr.Translate("quota.takes", "takes", tr.FormatBytes(p.UsedBytes))
	case p.UsedBytes >= *p.LimitBytes:
		return tr.Translate("quota.takes.all", "takes", tr.FormatBytes(p.UsedBytes), "may", tr.FormatBytes(*p.LimitBytes))
	default:
		return tr.Translate("quota.takes.of", "takes", tr.FormatBytes(p.UsedBytes), "may", tr.FormatBytes(*p.LimitBytes))
	}
}

// DescribePendingUpdates says which boxes must be updated before users can be given quotas. It
// returns "" if quotas are available.
func (q Quotas) DescribePendingUpdates(tr *i18n.Translator) string {
	switch {
	case len(q.ByUser) > 0:
		return ""
	case len(q.OutdatedBoxes) == 0:
		return tr.Translate("quota.waits.some")
	}
	return tr.Translate("quota.waits", "n", len(q.OutdatedBoxes), "boxes", tr.JoinList(q.OutdatedBoxes))
}

// DescribeBoxQuota says how much of the space that the keeper of a box offers is in use. It returns
// "" if the keeper set no limit or the box did not answer.
func (r Report) DescribeBoxQuota(tr *i18n.Translator, id ident.BoxID) string {
	b := r.BoxByID(id)
	translate := func(key string) string {
		return tr.Translate(key, "others", tr.FormatBytes(b.OthersBytes), "given", tr.FormatBytes(b.QuotaBytes))
	}
	switch {
	case b.QuotaBytes == 0 || !b.StatusKnown:
		return ""
	case b.QuotaUnconfirmed && len(r.Quotas.ByUser) == 0:
		return translate("quota.given.old") + " " + r.Quotas.DescribePendingUpdates(tr)
	case b.QuotaUnconfirmed:
		return translate("quota.given.unconfirmed")
	case b.OthersBytes == 0: // zero may also mean that the box has not finished measuring its usage
		return translate("quota.given.uncounted")
	case b.OthersBytes > b.QuotaBytes:
		return translate("quota.given.over")
	}
	return translate("quota.given.within")
}

// addFullHousesNote returns the status summary c with a sentence added to its note. The sentence
// names the houses that have no disk space for a replica and the keepers who can help.
func (r Replication) addFullHousesNote(tr *i18n.Translator, c Summary) Summary {
	if len(r.FullHouses) == 0 || c.Action == ActionShowLostFiles {
		return c
	}
	note := tr.Translate("summary.no-room", "n", len(r.FullHouses), "houses", tr.JoinList(r.FullHouses), "keepers", r.FullHouseKeepers)
	if c.Note != "" {
		note = c.Note + " " + note
	}
	return c.withNote(note)
}
