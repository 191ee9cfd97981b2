package ingress

import (
	"testing"
	"time"
)

// TestConnLimiter_ReservesSlotsForUsers checks that site visitors cannot use all connections,
// either at the proxy or to one box. Some connections remain for the circle's users.
func TestConnLimiter_ReservesSlotsForUsers(t *testing.T) {
	c := newConnLimiter(Config{Limits: Limits{MaxConns: 8, MaxConnsPerBox: 4}, Now: time.Now})
	accepted, forwarded := 0, 0
	for range 10 {
		if _, ok := c.acquireSiteConn(); ok {
			accepted++
		}
		if _, ok := c.acquireBoxConn("x", true); ok {
			forwarded++
		}
	}
	if _, userAccepted := c.acquireBoxConn("x", false); accepted != 6 || forwarded != 3 || !userAccepted {
		t.Errorf("%d at the door, %d passed on; one of ours after them: %v", accepted, forwarded, userAccepted)
	}
}
