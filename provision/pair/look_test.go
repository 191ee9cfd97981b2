package pair

import (
	"testing"
	"time"

	"redhen/provision/p2p/p2ptest"
)

// TestLookingAtATicketChangesNothing: a box that is about to join learns where the ticket
// leads; nobody is asked, and the ticket is as good as before.
func TestLookingAtATicketChangesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, n *p2ptest.Net) {
		w, m := guided(t, n.Spot())
		tk := issue(t, m.desk, Terms{})
		j := newJoiner(t, n.Spot(), 2, "Mill")
		for range 2 * maxShown {
			seen, err := Look(t.Context(), Joiner{Host: j.Host, Key: j.key, Ticket: tk})
			if err != nil || seen.Circle != "Henhouse" || seen.Inviter != "oak" || len(seen.Guide.Houses) != 1 || seen.Guide.Known != nil {
				t.Fatalf("%+v, %v", seen, err)
			}
		}
		if len(m.desk.Pending()) != 0 || m.desk.Tickets()[0].State != Open {
			t.Error("somebody was asked, or the ticket is used up")
		}
		done := j.join(t.Context(), tk)
		if err := m.desk.Approve(t.Context(), waitPending(t, m).Box); err != nil {
			t.Fatal(err)
		}
		j.settle(t, w, <-done)
		time.Sleep(time.Second)
		late := newJoiner(t, n.Spot(), 3, "Elm")
		if _, err := Look(t.Context(), Joiner{Host: late.Host, Key: late.key, Ticket: tk}); refused(err) == nil {
			t.Errorf("a used ticket: %v", err)
		}
	})
}
