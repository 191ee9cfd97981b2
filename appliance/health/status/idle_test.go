package status

import (
	"slices"
	"testing"

	"redhen/provision/p2p"
)

// The recorder skips three polls, unless the node shows activity or another box is offline.
func TestIdlePeriod_Ends(t *testing.T) {
	for why, want := range map[string]int{"by itself": maxSkippedIdlePolls, "a stir": 1, "a friend goes": 1, "a friend is away": 0} {
		activity, links := make(chan struct{}), []p2p.Link{{Box: "friend", State: p2p.LinkRelayed}}
		if why == "a friend is away" {
			links[0].State = p2p.LinkDown
		}
		cfg := Config{NodeActivity: func() <-chan struct{} { return activity }, PeerLinks: func() []p2p.Link { return slices.Clone(links) }}
		got := 0
		for l := startIdlePeriod(cfg); got < 10 && l.trySkipPoll(cfg); got++ {
			switch why {
			case "a stir":
				close(activity)
			case "a friend goes":
				links[0].State = p2p.LinkDown
			}
		}
		if got != want {
			t.Errorf("%s: %d looks are left out, want %d", why, got, want)
		}
	}
}
