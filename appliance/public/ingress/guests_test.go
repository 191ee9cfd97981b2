package ingress

import (
	"testing"
	"time"
)

// Rule: the visitors of sites leave connections to the circle's people, at the door and on the way to a box.
func TestGuestsLeaveRoom(t *testing.T) {
	c := newCount(Config{Limits: Limits{Open: 8, PerBox: 4}, Now: time.Now})
	atDoor, passed := 0, 0
	for range 10 {
		if _, ok := c.guest(); ok {
			atDoor++
		}
		if _, ok := c.pass("x", true); ok {
			passed++
		}
	}
	if _, ours := c.pass("x", false); atDoor != 6 || passed != 3 || !ours {
		t.Errorf("%d at the door, %d passed on; one of ours after them: %v", atDoor, passed, ours)
	}
}
