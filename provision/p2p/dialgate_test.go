package p2p

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDialGate_DelaysClosingOnlyAfterRecentDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if wait := new(dialGate).close(); wait != 0 {
			t.Errorf("a host that never dialled waits %v", wait)
		}
		a := newAccessPolicy("self")
		a.members[toBoxID("friend")] = true
		if !a.InterceptAddrDial("friend", nil) {
			t.Fatal("an open host refuses a member's address")
		}
		time.Sleep(time.Millisecond)
		if wait := a.dials.close(); wait != dialGrace-time.Millisecond {
			t.Errorf("the host waits %v", wait)
		}
		if a.InterceptAddrDial("friend", nil) {
			t.Error("a closing host allows an address")
		}
	})
}
