package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// PendingEviction is a copy that a box keeps against its keeper's word, until its notice is over.
type PendingEviction struct {
	Box   ident.BoxID `json:"box"`
	House string      `json:"house"`
	// Until is the earliest end of the notice if nobody reads it meanwhile, by the clock of the box that reports; Days are
	// left. Both are zero while no notice can run, since a box of the circle must be updated first.
	Until    time.Time `json:"until,omitzero"`
	DaysLeft int       `json:"days,omitempty"`
	// OutdatedHouses are the houses of those boxes, as far as they are known.
	OutdatedHouses []string `json:"waits,omitempty"`
	// NoticeRead: the owner knows of it. Over: it stays only until another house has everything.
	NoticeRead bool `json:"read,omitempty"`
	Expired    bool `json:"over,omitempty"`
}

// noticePeriodDays is how long a notice lasts once it has begun.
const noticePeriodDays = circlestate.NoticePeriodHours / 24

// minSafeHouses is how many willing houses must have everything before a refused copy goes without notice.
const minSafeHouses = 2

// DescribeDeadline says when the copy goes.
func (g PendingEviction) DescribeDeadline(tr *i18n.Translator) string {
	key := "going.when"
	switch {
	case len(g.OutdatedHouses) > 0:
		return tr.Translate("going.when.waits", "n", len(g.OutdatedHouses), "houses", tr.JoinList(g.OutdatedHouses))
	case g.Until.IsZero():
		key = "going.when.old"
	case g.Expired:
		key = "going.when.over"
	case g.DaysLeft > noticePeriodDays:
		key = "going.when.unread"
	}
	return tr.Translate(key, "n", g.DaysLeft, "date", tr.FormatDate(g.Until))
}

// memberLogins returns the login names of those whom a space concerns.
func memberLogins(v circlestate.View, s circlestate.Space) (logins []string) {
	for _, m := range append([]circlestate.Member{{Account: s.Owner}}, s.Members...) {
		if a, ok := v.Account(m.Account); ok && !a.Removed && s.DeletedAt == 0 {
			logins = append(logins, a.Name)
		}
	}
	return logins
}

// refusalsFingerprint sums up whom boxes refuse, and which notices have begun or were read.
func refusalsFingerprint(v circlestate.View) (sum string) {
	for _, b := range v.Roster().Members() {
		s := v.BoxSettings(b.ID)
		for _, who := range s.RefusedAccounts {
			sum += fmt.Sprint(" ", b.ID.Short(), who, s.EvictionNotices[who].Version)
		}
	}
	return sum
}

// fillEvictions finds the copies of a space that are under notice. None is while enough willing houses have everything.
func (t *factIndex) fillEvictions(s *Space, sf SpaceFacts) {
	h := t.hosting[sf.ID]
	if s.Lost || h.noneReachable || len(withoutNames(s.Houses, s.UnwillingHouses)) >= min(minSafeHouses, sf.WantedCopies) {
		return
	}
	others := 0
	for _, b := range t.facts.Circle.Boxes {
		switch {
		case !slices.Contains(sf.PlacedOn, b.ID):
		case b.acceptsSpace(sf) || !slices.Contains(b.RefusedUsers, sf.OwnerID):
			others++
		default:
			s.Evictions = append(s.Evictions, t.pendingEviction(b, sf))
		}
	}
	slices.SortStableFunc(s.Evictions, func(a, b PendingEviction) int { return a.Until.Compare(b.Until) })
	if s.AllEvicted = others == 0 && len(s.Evictions) > 0; len(s.Evictions) > 0 && len(h.placed) > 1 {
		s.LastHouse = ""
	}
}

func (t *factIndex) pendingEviction(b BoxFacts, sf SpaceFacts) PendingEviction {
	g := PendingEviction{Box: b.ID, House: t.houseName(b.House)}
	if n, runs := b.EvictionNotices[sf.OwnerID]; runs {
		const day = 24 * time.Hour
		g.Until, g.DaysLeft, g.NoticeRead, g.Expired = t.facts.Now.Add(max(n.Remaining()-time.Hour, 0)), int((n.Remaining()+day-1)/day), n.ReadAt != 0, n.IsExpired()
	} else {
		g.OutdatedHouses = t.housesWith(func(b BoxFacts) bool { return b.Outdated })
	}
	return g
}

// LastEviction is the copy that goes last; zero when none is under notice.
func (s Space) LastEviction() (g PendingEviction) {
	if len(s.Evictions) > 0 {
		g = s.Evictions[len(s.Evictions)-1]
	}
	return g
}

// HasMember reports whether the person of a login name owns the space, or is a member of it.
func (s Space) HasMember(login string) bool { return slices.Contains(s.logins, login) }

// PrivateTitleFor is the title that the person of a login name knows an album by; empty for whoever is not in it.
func (s Space) PrivateTitleFor(login string) string {
	if !s.HasMember(login) {
		return ""
	}
	return s.privateTitle
}

// DescribeEvictions says when each of the copies goes; those that go alike share a sentence.
func DescribeEvictions(tr *i18n.Translator, list []PendingEviction) string {
	var deadlines, sentences []string
	houses := map[string][]string{}
	for _, g := range list {
		deadline := g.DescribeDeadline(tr)
		if houses[deadline] == nil {
			deadlines = append(deadlines, deadline)
		}
		if !slices.Contains(houses[deadline], g.House) {
			houses[deadline] = append(houses[deadline], g.House)
		}
	}
	for _, deadline := range deadlines {
		sentences = append(sentences, tr.Translate("going.copy", "n", len(houses[deadline]), "houses", tr.JoinList(houses[deadline]), "when", deadline))
	}
	return strings.Join(sentences, " ")
}

// findEvictions tells of copies under notice; ending: of those after which none is left.
func findEvictions(allEvicted bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.groupedFindings(func(sp Space, h spaceHosting) (variant string, pairs []string) {
			if len(sp.Evictions) == 0 || sp.AllEvicted != allEvicted {
				return "", nil
			}
			switch {
			case allEvicted && sp.LastEviction().Until.IsZero():
				variant = "old"
			case allEvicted && len(h.willing) > 0:
				variant = "full"
			case !allEvicted && len(withoutNames(sp.StayingHouses, sp.FullHouses)) >= min(minSafeHouses, sp.WantedCopies):
				variant = "moving"
			}
			return variant, []string{"when", DescribeEvictions(s.Translator, sp.Evictions), "houses", s.Translator.JoinList(sp.StayingHouses), "keepers", s.listKeepers(h.refusing...)}
		})
	}
}

// evictionNote is the note of the calm line about copies under notice; empty where two houses stay.
func (k Replication) evictionNote(tr *i18n.Translator) string {
	switch {
	case k.LastEviction.House == "" || len(k.StayingHouses) >= minSafeHouses:
		return ""
	case k.AllEvicted:
		return tr.Translate("calm.unwilling")
	case k.LastEviction.Until.IsZero() || k.LastEviction.Expired || k.LastEviction.DaysLeft > noticePeriodDays:
		return tr.Translate("calm.going.later", "house", tr.JoinList(k.StayingHouses))
	}
	return tr.Translate("calm.going", "house", tr.JoinList(k.StayingHouses), "date", tr.FormatDate(k.LastEviction.Until))
}

// lastEvictionKey is the key of the calm line about files whose last copy is to go.
func (k Replication) lastEvictionKey() string {
	if k.LastEviction.DaysLeft > noticePeriodDays {
		return "calm.ending.later"
	}
	return "calm.ending"
}

// spacesOnlyWillingAt returns the spaces that are kept under notice alone once a house is out of the circle.
func (r Report) spacesOnlyWillingAt(house string) []Space {
	return slices.DeleteFunc(slices.Clone(r.Spaces), func(sp Space) bool {
		return len(sp.Evictions) == 0 || !slices.Equal(r.hosting[sp.ID].willing, []string{house})
	})
}

// describeOnlyWillingHouse is a sentence about them, with a space before it; empty where there are none.
func (r Report) describeOnlyWillingHouse(tr *i18n.Translator, house string) string {
	list := r.spacesOnlyWillingAt(house)
	if len(list) == 0 {
		return ""
	}
	return " " + tr.Translate("going.after", "house", house, "spaces", listSpaceTitles(tr, list))
}
