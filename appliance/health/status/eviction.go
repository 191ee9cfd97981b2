package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// PendingEviction describes a replica that the keeper of a box no longer agrees to store. The
// space's owner is sent an eviction notice, and the box keeps the replica until a notice period has
// passed.
type PendingEviction struct {
	Box       ident.BoxID `json:"box"`
	HouseName string      `json:"house"`
	// EarliestDeadline is the earliest time, by the clock of the reporting box, at which the notice
	// period before the replica's removal can end. It assumes that the space's owner does not read
	// the eviction notice in the meantime, which would shorten the wait. DaysLeft is the number of
	// days that remain. Both are zero while the countdown cannot run because a box of the circle
	// needs a software update first.
	EarliestDeadline time.Time `json:"until,omitzero"`
	DaysLeft         int       `json:"days,omitempty"`
	// OutdatedHouses lists the houses, as far as they are known, whose boxes need a software update
	// before the countdown to the eviction can run.
	OutdatedHouses []string `json:"waits,omitempty"`
	// NoticeRead is set if the space's owner has seen the notice that the replica will be removed.
	// Expired is set if the notice period has ended, so that the replica stays only until another
	// house has all data.
	NoticeRead bool `json:"read,omitempty"`
	Expired    bool `json:"over,omitempty"`
}

// evictionNoticeDays is the number of days that the owner of a space is given before a keeper's box
// removes its replica, counted from the start of the notice period.
const evictionNoticeDays = circlestate.NoticePeriodHours / 24

// MinHousesForImmediateEviction is the number of other houses that must be willing to store a
// space, and have all its data, for a replica that a keeper refuses to store to be removed at once,
// without advance notice to the space's owner.
const MinHousesForImmediateEviction = 2

// DescribeDeadline returns a translated phrase that says when the replica will be removed.
func (e PendingEviction) DescribeDeadline(tr *i18n.Translator) string {
	key := "eviction.when"
	switch {
	case len(e.OutdatedHouses) > 0:
		return tr.Translate("eviction.when.waits", "n", len(e.OutdatedHouses), "houses", tr.JoinList(e.OutdatedHouses))
	case e.EarliestDeadline.IsZero():
		key = "eviction.when.old"
	case e.Expired:
		key = "eviction.when.over"
	case e.DaysLeft > evictionNoticeDays:
		key = "eviction.when.unread"
	}
	return tr.Translate(key, "n", e.DaysLeft, "date", tr.FormatDate(e.EarliestDeadline))
}

// LatestPendingEviction returns the scheduled removal of a refused replica that has the latest deadline, or
// the zero value if no removal is scheduled.
func (s Space) LatestPendingEviction() (g PendingEviction) {
	if len(s.PendingEvictions) > 0 {
		g = s.PendingEvictions[len(s.PendingEvictions)-1]
	}
	return g
}

// DescribeEvictions says when each replica will be removed. Replicas with the same deadline share a
// sentence.
func DescribeEvictions(tr *i18n.Translator, list []PendingEviction) string {
	var deadlines, sentences []string
	houses := map[string][]string{}
	for _, g := range list {
		deadline := g.DescribeDeadline(tr)
		if houses[deadline] == nil {
			deadlines = append(deadlines, deadline)
		}
		if !slices.Contains(houses[deadline], g.HouseName) {
			houses[deadline] = append(houses[deadline], g.HouseName)
		}
	}
	for _, deadline := range deadlines {
		sentences = append(sentences, tr.Translate("eviction.copy", "n", len(houses[deadline]), "houses", tr.JoinList(houses[deadline]), "when", deadline))
	}
	return strings.Join(sentences, " ")
}

// evictionNote returns the note that the status summary shows when replicas will be removed because
// keepers refuse to store them. It returns "" if there are no such replicas or at least two houses
// keep the files.
func (r Replication) evictionNote(tr *i18n.Translator) string {
	switch {
	case r.LastEviction.HouseName == "" || len(r.StayingHouses) >= MinHousesForImmediateEviction:
		return ""
	case r.AllEvicted:
		return tr.Translate("summary.unwilling")
	case r.LastEviction.EarliestDeadline.IsZero() || r.LastEviction.Expired || r.LastEviction.DaysLeft > evictionNoticeDays:
		return tr.Translate("summary.going.later", "house", tr.JoinList(r.StayingHouses))
	}
	return tr.Translate("summary.going", "house", tr.JoinList(r.StayingHouses), "date", tr.FormatDate(r.LastEviction.EarliestDeadline))
}

// lastReplicaEvictionMessageKey returns the message key of the summary for files whose last replica is to be
// removed.
func (r Replication) lastReplicaEvictionMessageKey() string {
	if r.LastEviction.DaysLeft > evictionNoticeDays {
		return "summary.ending.later"
	}
	return "summary.ending"
}

// spacesWithSoleWillingHouse returns the spaces that only the given house is willing to store and
// whose other replicas are scheduled for removal. They would have no lasting replica if that house
// left the circle.
func (r Report) spacesWithSoleWillingHouse(house string) []Space {
	return slices.DeleteFunc(slices.Clone(r.Spaces), func(sp Space) bool {
		return len(sp.PendingEvictions) == 0 || !slices.Equal(r.SpaceHosting[sp.ID].WillingHouses, []string{house})
	})
}

// describeOnlyWillingHouse returns a warning about the spaces that only the given house is willing
// to store and whose other replicas are scheduled for removal. The warning starts with a space
// character. It returns "" if there are no such spaces.
func (r Report) describeOnlyWillingHouse(tr *i18n.Translator, house string) string {
	list := r.spacesWithSoleWillingHouse(house)
	if len(list) == 0 {
		return ""
	}
	return " " + tr.Translate("eviction.after", "house", house, "spaces", ListSpaceTitles(tr, list))
}
