package p2ptransport

import (
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/network/transport"
)

func TestPacer_LimitsWindowUnlessAUserIsWaiting(t *testing.T) {
	const (
		rtt   = 100 * time.Millisecond
		limit = initialCongestionWindow / 4
	)
	for priority, want := range map[transport.Priority]time.Duration{
		transport.PriorityBackground:  rtt,
		transport.PriorityNormal:      rtt,
		transport.PriorityInteractive: rtt / 4,
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPacer()
			p.rtt = rtt
			p.SetStriping(true, limit)
			timeToSend := func() time.Duration {
				p.nextSendAt = time.Now()
				p.reserveSendSlot(time.Now(), limit)
				return time.Until(p.nextSendAt)
			}
			done := p.writerPriorities.beginWrite(priority)
			if got := timeToSend(); got != want {
				t.Errorf("priority %d: the data takes %v, want %v", priority, got, want)
			}
			done()
			time.Sleep(priorityHoldTime)
			if got := timeToSend(); got != rtt {
				t.Errorf("priority %d: after the write, the data takes %v, want %v", priority, got, rtt)
			}
		})
	}
}
