package status

import (
	"slices"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/placement"
)

// QuotaSource tells how much room people have, and where copies find none; *raftnode.Node does.
type QuotaSource interface {
	UserQuotas() map[ident.AccountID]raftnode.UserQuota
	CapacityShortfalls() []placement.CapacityShortage
}

var _ QuotaSource = (*raftnode.Node)(nil)

// Quotas is the room of the circle's people.
type Quotas struct {
	// Users is empty until the boxes that Waits names are updated: their keepers' figures wait for that, too.
	Users         map[ident.AccountID]UserQuota `json:"people,omitempty"`
	OutdatedBoxes []string                      `json:"waits,omitempty"`
}

// UserQuota is a raftnode.UserQuota; May is nil where there is no bound.
type UserQuota struct {
	Used  int64  `json:"takes"`
	Limit *int64 `json:"may,omitempty"`
}

// DescribeUsage says what somebody takes, and may; empty where it is not known.
func (r Quotas) DescribeUsage(tr *i18n.Translator, user ident.AccountID) string {
	switch p, known := r.Users[user]; {
	case !known:
		return ""
	case p.Limit == nil:
		return tr.Translate("room.takes", "takes", tr.FormatBytes(p.Used))
	case p.Used >= *p.Limit:
		return tr.Translate("room.takes.all", "takes", tr.FormatBytes(p.Used), "may", tr.FormatBytes(*p.Limit))
	default:
		return tr.Translate("room.takes.of", "takes", tr.FormatBytes(p.Used), "may", tr.FormatBytes(*p.Limit))
	}
}

// DescribePendingUpdates says whose boxes are to be updated before people can be given room; empty when they can.
func (r Quotas) DescribePendingUpdates(tr *i18n.Translator) string {
	switch {
	case len(r.Users) > 0:
		return ""
	case len(r.OutdatedBoxes) == 0:
		return tr.Translate("room.waits.some")
	}
	return tr.Translate("room.waits", "n", len(r.OutdatedBoxes), "boxes", tr.JoinList(r.OutdatedBoxes))
}

func (t *factIndex) buildQuotas() (r Quotas) {
	if len(t.facts.Allowances) > 0 {
		r.Users = map[ident.AccountID]UserQuota{}
	}
	for user, a := range t.facts.Allowances {
		p := UserQuota{Used: a.UsedBytes}
		if a.HasLimit {
			p.Limit = &a.LimitBytes
		}
		r.Users[user] = p
	}
	for _, b := range t.facts.Circle.Boxes {
		if b.blocksEarlyPurge() {
			r.OutdatedBoxes = append(r.OutdatedBoxes, t.facts.Translator.FormatPlace(b.Name, t.houseName(b.House)))
		}
	}
	return r
}

// BoxByID finds a box; the zero value where the circle has none such.
func (r Report) BoxByID(id ident.BoxID) Box {
	for _, h := range r.Houses {
		if i := slices.IndexFunc(h.Boxes, func(b Box) bool { return b.ID == id }); i >= 0 {
			return h.Boxes[i]
		}
	}
	return Box{}
}

// DescribeBoxQuota says how the room is used that the keeper of a box gives; empty where there is no figure.
func (r Report) DescribeBoxQuota(tr *i18n.Translator, id ident.BoxID) string {
	b := r.BoxByID(id)
	translate := func(key string) string {
		return tr.Translate(key, "others", tr.FormatBytes(b.OthersBytes), "given", tr.FormatBytes(b.QuotaBytes))
	}
	switch {
	case b.QuotaBytes == 0 || !b.Known:
		return ""
	case b.QuotaUnconfirmed && len(r.Quotas.Users) == 0:
		return translate("room.given.old") + " " + r.Quotas.DescribePendingUpdates(tr)
	case b.QuotaUnconfirmed:
		return translate("room.given.unconfirmed")
	case b.OthersBytes == 0: // a box that is still counting tells the same
		return translate("room.given.uncounted")
	case b.OthersBytes > b.QuotaBytes:
		return translate("room.given.over")
	}
	return translate("room.given.within")
}

// housesWithoutSpace names the houses that would get a copy of a space if they had room.
func (t *factIndex) housesWithoutSpace(id ident.ShardID) []string {
	return t.housesWith(func(b BoxFacts) bool {
		return slices.ContainsFunc(t.facts.Shortages, func(l placement.CapacityShortage) bool { return l.Shard == id && l.Box == b.ID })
	})
}

// isLimitedByKeeper reports whether a keeper's figure is what leaves a space without room in one of some houses.
func (t *factIndex) isLimitedByKeeper(id ident.ShardID, houses []string) bool {
	return slices.ContainsFunc(t.facts.Circle.Boxes, func(b BoxFacts) bool {
		lacks := slices.Contains(t.facts.Shortages, placement.CapacityShortage{Shard: id, Box: b.ID, LimitedByQuota: true})
		return slices.Contains(houses, t.houseName(b.House)) && (lacks || t.shardStatus(b.ID, id).LimitReached.IsQuota())
	})
}

// addFullHousesNote says beside the calm line which houses have no room for a copy, and who can help.
func (k Replication) addFullHousesNote(tr *i18n.Translator, c Summary) Summary {
	if len(k.FullHouses) == 0 || c.Action == ActionShowLostFiles {
		return c
	}
	note := tr.Translate("calm.no-room", "n", len(k.FullHouses), "houses", tr.JoinList(k.FullHouses), "keepers", k.FullHouseKeepers)
	if c.Note != "" {
		note = c.Note + " " + note
	}
	return c.withNote(note)
}
