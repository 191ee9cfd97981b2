package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// RemovalPreview is what a person should know before saying that a box, or a house, is lost for good.
type RemovalPreview struct {
	Box       string // empty when it is about a whole house
	House     string
	Keeper    string // of the box
	Reachable bool
	// LastSeen is when a box in reach heard it last; zero: not since the start.
	LastSeen time.Time
	// SafeElsewhere names what other houses in reach have completely, Doubtful what none has.
	SafeElsewhere    []string
	AtRisk           []string
	soleCopies       []string // of those: no other house in reach has any of it
	unwillingWarning string   // a sentence about what no other house is willing to keep
	// Place is the box with its house, or the house where that has the same name.
	Place string
	// StatusText and Lost say the same in sentences.
	StatusText string
	DataLoss   string
}

// PreviewRemoval tells what is known of a box, false when it is not in the report.
func (r Report) PreviewRemoval(tr *i18n.Translator, box ident.BoxID) (RemovalPreview, bool) {
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if b.ID == box {
				preview := RemovalPreview{Box: b.Name, House: h.Name, Keeper: b.Keeper, LastSeen: b.LastSeen, Reachable: b.Connection.Kind != ConnOffline}
				preview.fillFromReport(tr, r)
				return preview, true
			}
		}
	}
	return RemovalPreview{}, false
}

// FormerBoxPreview tells of a box that is in the circle no more.
func FormerBoxPreview(tr *i18n.Translator, box, house string) RemovalPreview {
	b := RemovalPreview{Box: box, House: house, Place: tr.FormatPlace(box, house), SafeElsewhere: []string{}}
	b.StatusText = i18n.Capitalize(tr.Translate("brief.former", "place", b.Place))
	return b
}

// ForTheft is what to know before saying that the box was stolen: Known and Lost differ.
func (b RemovalPreview) ForTheft(tr *i18n.Translator) RemovalPreview {
	if b.Reachable {
		b.StatusText = i18n.Capitalize(tr.Translate("brief.here.stolen", "place", b.Place))
	}
	b.DataLoss = tr.Translate("brief.stolen", "house", b.House) + b.riskWarning(tr)
	return b
}

// PreviewOfflineHouses tells of each house that is not in reach.
func (r Report) PreviewOfflineHouses(tr *i18n.Translator) (list []RemovalPreview) {
	for _, h := range r.Houses {
		if h.Connection.Kind != ConnOffline {
			continue
		}
		preview := RemovalPreview{House: h.Name}
		for _, b := range h.Boxes {
			if b.LastSeen.After(preview.LastSeen) {
				preview.LastSeen = b.LastSeen
			}
		}
		preview.fillFromReport(tr, r)
		list = append(list, preview)
	}
	return list
}

// fillFromReport puts it into sentences.
func (b *RemovalPreview) fillFromReport(tr *i18n.Translator, r Report) {
	b.SafeElsewhere, b.unwillingWarning = []string{}, r.describeOnlyWillingHouse(tr, b.House)
	for _, sp := range r.spacesOnlyAt(b.House) {
		b.soleCopies, b.AtRisk = append(b.soleCopies, sp.Title), append(b.AtRisk, sp.Title)
	}
	for _, sp := range r.Spaces {
		if slices.ContainsFunc(sp.Houses, func(h string) bool { return h != b.House }) {
			b.SafeElsewhere = append(b.SafeElsewhere, sp.Title)
		} else if sp.Known && !sp.Partitioned { // of others nobody in reach can tell
			b.AtRisk = append(b.AtRisk, sp.Title)
		}
	}
	since := tr.Translate("brief.start")
	if !b.LastSeen.IsZero() {
		since = tr.FormatRelativeTime(b.LastSeen, r.Time)
	}
	b.Place = tr.FormatPlace(b.Box, b.House)
	known := tr.Translate("brief.away", "place", b.Place, "since", since)
	if b.Reachable {
		known = tr.Translate("brief.here", "place", b.Place)
	}
	b.StatusText = i18n.Capitalize(known)
	b.DataLoss = tr.Translate("brief.lost", "house", b.House)
	if slices.ContainsFunc(r.Spaces, func(sp Space) bool { return !sp.Known }) { // no majority vouches for the rest
		b.DataLoss = r.DescribeTakeoverGap(tr)
	}
	b.DataLoss += b.riskWarning(tr)
}

// riskWarning is a sentence about what no other house in reach has, empty where all is elsewhere.
func (b RemovalPreview) riskWarning(tr *i18n.Translator) (text string) {
	if rest := withoutNames(b.AtRisk, b.soleCopies); len(rest) > 0 {
		text = " " + tr.Translate("brief.doubtful", "spaces", strings.Join(rest, ", "))
	}
	if len(b.soleCopies) > 0 {
		text += " " + tr.Translate("brief.only", "house", b.House, "spaces", tr.JoinList(b.soleCopies))
	}
	return text + b.unwillingWarning
}

// spacesOnlyAt returns the spaces that a house keeps, and no box in reach.
func (r Report) spacesOnlyAt(house string) []Space {
	return slices.DeleteFunc(slices.Clone(r.Spaces), func(sp Space) bool {
		h := r.hosting[sp.ID]
		return sp.Lost || !h.noneReachable || !slices.Contains(h.placed, house)
	})
}
