package gateway

import (
	"fmt"
	"strings"
	"testing"

	"redhen/provision/ident"
)

// TestBuildSiteRoute_PrefersReplicaHolders checks the order in which boxes are tried for a visitor
// of a hosted website. The boxes that store the site come first, nearest first. Boxes whose keeper
// has hidden the site are omitted. The local box, named "a", is always included as the last resort.
func TestBuildSiteRoute_PrefersReplicaHolders(t *testing.T) {
	boxes := func(s string) (list []ident.BoxID) {
		for _, b := range strings.Fields(s) {
			list = append(list, ident.BoxID(b))
		}
		return list
	}
	for _, c := range []struct {
		holders, hiders string
		declines        bool
		want            string // the boxes in routing order, then the number of leading boxes that are equally preferred
	}{
		{"a c e", "", false, "[a c e b d f] 1"},
		{"c e", "", false, "[c e a b d f] 2"},
		{"b c d e", "", false, "[b c d a] 3"},
		{"a c e", "c", true, "[e b d a] 1"},
		{"a c e", "a b c d e f", true, "[a] 0"},
	} {
		r := buildSiteRoute(boxes("a b c d e f"), boxes(c.holders), boxes(c.hiders), c.declines)
		if got := fmt.Sprint(r.Boxes, " ", r.NumPreferredBoxes); got != c.want || !r.IsSite {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
