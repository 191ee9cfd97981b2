package localname

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Labels are by what the boxes and houses of a circle are asked for: each has one of its own
// first, and then others by which it answers, too: what it was called before, and other ways
// to spell its name. All boxes come to the same ones.
type Labels struct {
	boxes               map[ident.BoxID][]string
	houses              map[ident.HouseID][]string
	boxesByHouseLabel   map[string][]ident.BoxID // boxes of the house with that label
	departedHouseLabels []string
}

// labelCache spares the work for a roster that is asked about again and again.
var labelCache atomic.Pointer[cachedLabels]

type cachedLabels struct {
	roster *roster.State
	labels *Labels
}

// LabelsFor returns the labels in a circle; a nil roster has none.
func LabelsFor(r *roster.State) *Labels {
	if last := labelCache.Load(); last != nil && last.roster == r {
		return last.labels
	}
	l := &Labels{boxes: assignLabels(namedBoxes(r), DefaultLabel, UnclaimedLabel, "localhost"), houses: assignLabels(namedHouses(r)), boxesByHouseLabel: map[string][]ident.BoxID{}}
	for _, b := range r.Members() {
		for _, label := range l.houses[b.House] {
			l.boxesByHouseLabel[label] = append(l.boxesByHouseLabel[label], b.ID)
		}
	}
	for _, h := range namedHouses(r) {
		for _, label := range h.labelVariants() {
			if h.leftAt != stillActive && len(l.boxesByHouseLabel[label]) == 0 && label != "" && !slices.Contains(l.departedHouseLabels, label) {
				l.departedHouseLabels = append(l.departedHouseLabels, label)
			}
		}
	}
	labelCache.Store(&cachedLabels{r, l})
	return l
}

// BoxLabels returns the labels of a box on its local network, its own first; none for a stranger.
func (l *Labels) BoxLabels(id ident.BoxID) []string { return slices.Clone(l.boxes[id]) }

// HouseLabels returns the labels of a house below the circle's public name, its own first.
func (l *Labels) HouseLabels(id ident.HouseID) []string { return slices.Clone(l.houses[id]) }

// BoxesInHouse returns the boxes of the house that has the label, nil when none has.
func (l *Labels) BoxesInHouse(label string) []ident.BoxID {
	return slices.Clone(l.boxesByHouseLabel[label])
}

// DepartedHouseLabels returns labels of houses that had boxes and have none any more.
func (l *Labels) DepartedHouseLabels() []string { return slices.Clone(l.departedHouseLabels) }

// namedEntity is something that has, or had, a name.
type namedEntity[ID cmp.Ordered] struct {
	id               ID
	name             string
	formerNames      []string
	nameRev          uint64 // when it got its name
	joinedAt, leftAt int64  // while it was there, in Unix milliseconds
}

func namedBoxes(r *roster.State) (list []namedEntity[ident.BoxID]) {
	for _, b := range r.Boxes() {
		list = append(list, namedEntity[ident.BoxID]{b.ID, b.Name, b.FormerNames, b.NameRev, b.AdmittedAt, departureTime(b)})
	}
	return list
}

const stillActive = math.MaxInt64

func departureTime(b roster.Box) int64 {
	if b.Status == roster.StatusActive {
		return stillActive
	}
	return b.Until
}

func namedHouses(r *roster.State) (list []namedEntity[ident.HouseID]) {
	for _, b := range r.Boxes() {
		i := slices.IndexFunc(list, func(c namedEntity[ident.HouseID]) bool { return c.id == b.House })
		if i < 0 {
			h, _ := r.House(b.House)
			i, list = len(list), append(list, namedEntity[ident.HouseID]{h.ID, h.Name, h.FormerNames, h.NameRev, b.AdmittedAt, departureTime(b)})
		}
		list[i].joinedAt, list[i].leftAt = min(list[i].joinedAt, b.AdmittedAt), max(list[i].leftAt, departureTime(b))
	}
	return list
}

// labelVariants are the labels of its names, in all ways; some may be empty.
func (c namedEntity[ID]) labelVariants() (labels []string) {
	for _, name := range append([]string{c.name}, c.formerNames...) {
		labels = append(labels, DNSLabel(name), labelWithExpandedUmlauts(name), legacyLabel(name))
	}
	return labels
}

// labelAssignment is who has which labels.
type labelAssignment[ID cmp.Ordered] struct {
	labels map[ID][]string
	taken  map[string]bool
}

// assignLabels gives labels. Of two with the same one, who had it first keeps it, and the other gets
// a number. A present name goes before all former ones.
func assignLabels[ID cmp.Ordered](list []namedEntity[ID], reserved ...string) map[ID][]string {
	slices.SortFunc(list, func(a, b namedEntity[ID]) int {
		return cmp.Or(cmp.Compare(a.nameRev, b.nameRev), cmp.Compare(a.id, b.id))
	})
	a := labelAssignment[ID]{map[ID][]string{}, map[string]bool{"": true}}
	for _, label := range reserved {
		a.taken[label] = true
	}
	for i, c := range list {
		if label := DNSLabel(c.name); c.leftAt == stillActive && !a.tryAssign(c.id, label) {
			for n := max(2, c.duplicateNumber(list[:i])); !a.tryAssign(c.id, withNumberSuffix(label, n)); n++ {
			}
		}
	}
	for i, c := range list {
		if c.leftAt != stillActive {
			continue
		}
		if n := c.duplicateNumber(list[:i]); n > 1 {
			a.tryAssign(c.id, withNumberSuffix(DNSLabel(c.name), n))
		}
		for _, label := range c.labelVariants() {
			a.tryAssign(c.id, label)
		}
	}
	for _, c := range list { // who left is still found by its own name, to be used anew
		if c.leftAt != stillActive {
			a.tryAssign(c.id, DNSLabel(c.name))
		}
	}
	return a.labels
}

// tryAssign gives a label to somebody unless it is taken.
func (a labelAssignment[ID]) tryAssign(to ID, label string) bool {
	if a.taken[label] {
		return false
	}
	a.taken[label] = true
	a.labels[to] = append(a.labels[to], label)
	return true
}

// duplicateNumber counts those who had the same label before and were there with it; 1 for the first.
func (c namedEntity[ID]) duplicateNumber(before []namedEntity[ID]) int {
	label, n := DNSLabel(c.name), 1
	for _, o := range before {
		if o.leftAt > c.joinedAt && slices.ContainsFunc(append([]string{o.name}, o.formerNames...), func(name string) bool { return DNSLabel(name) == label }) {
			n++
		}
	}
	return n
}

func withNumberSuffix(label string, n int) string {
	suffix := fmt.Sprintf("-%d", n)
	return strings.TrimRight(label[:min(len(label), maxLabelLen-len(suffix))], "-") + suffix
}
