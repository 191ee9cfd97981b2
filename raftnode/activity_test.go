package raftnode

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// BackgroundPollCount returns how many times the node's background loops have polled.
func (n *Node) BackgroundPollCount() int64 { return n.core.activitySignal.wakeupCount.Load() }

// TestActivity_PollsOnlyWhenNeeded checks that a background loop polls at the times that a ticker
// would choose, but skips idle ticks. It must poll after a change signal, including one raised
// during a poll, while it has work left, and otherwise once a minute.
func TestActivity_PollsOnlyWhenNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, polls := &activitySignal{tickOrigin: time.Now()}, make(chan int, 100)
		go s.poll(t.Context(), 2*time.Second, func() bool {
			at := int(time.Since(s.tickOrigin).Seconds())
			if polls <- at; at == 12 {
				s.raise()
			}
			return at == 14
		})
		time.Sleep(10500 * time.Millisecond)
		s.raise()
		s.raise()
		time.Sleep(2 * time.Minute)
		var got []int
		for len(polls) > 0 {
			got = append(got, <-polls)
		}
		if want := []int{2, 12, 14, 16, 60, 120}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
