package status

import (
	"slices"
	"testing"

	"redhen/provision/p2p"
)

// Rule: the recorder leaves three looks out, unless the node stirs or a friend is away.
func TestALullEnds(t *testing.T) {
	for why, want := range map[string]int{"by itself": lullSkips, "a stir": 1, "a friend goes": 1, "a friend is away": 0} {
		stirred, links := make(chan struct{}), []p2p.Link{{Box: "friend", State: p2p.Relayed}}
		if why == "a friend is away" {
			links[0].State = p2p.None
		}
		cfg := Config{Stirred: func() <-chan struct{} { return stirred }, Links: func() []p2p.Link { return slices.Clone(links) }}
		got := 0
		for l := beginLull(cfg); got < 10 && l.lasts(cfg); got++ {
			switch why {
			case "a stir":
				close(stirred)
			case "a friend goes":
				links[0].State = p2p.None
			}
		}
		if got != want {
			t.Errorf("%s: %d looks are left out, want %d", why, got, want)
		}
	}
}
