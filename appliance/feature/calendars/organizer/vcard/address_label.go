package vcard

import (
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// findFormattedAddresses pairs each address with its LABEL property, which holds the address as
// formatted text in vCard 3.0. The result maps the index of an ADR in card.Props to that of its LABEL.
//
// The standard defines no link between the two. They are paired by their group, then by their types,
// and then by their kind. Several properties that are alike in this are paired in order.
func findFormattedAddresses(card *contentline.Component) map[int]int {
	pairs, isTaken := map[int]int{}, map[int]bool{}
	for _, key := range []func(contentline.Property) string{groupKey, typesKey, kindKey} {
		labels := map[string][]int{}
		for i, l := range card.Props {
			if l.Name == "LABEL" && !isTaken[i] && key(l) != "" {
				labels[key(l)] = append(labels[key(l)], i)
			}
		}
		for i, l := range card.Props {
			if _, isPaired := pairs[i]; isPaired || l.Name != "ADR" {
				continue
			}
			if free := labels[key(l)]; len(free) > 0 {
				pairs[i] = free[0]
				isTaken[free[0]] = true
				labels[key(l)] = free[1:]
			}
		}
	}
	return pairs
}

// groupKey is empty for a property without a group, which its group therefore pairs with nothing.
func groupKey(l contentline.Property) string { return strings.ToLower(l.Group) }

func typesKey(l contentline.Property) string {
	types := strings.Split(strings.ToLower(l.ParamValue("TYPE")+","+l.ParamValue("")), ",")
	slices.Sort(types)
	return "types:" + strings.Join(slices.Compact(types), ",")
}

func kindKey(l contentline.Property) string { return "kind:" + contactMethodKind(l) }
