package raftnode

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// Looks returns how often the parts that look after things have done so.
func (n *Node) Looks() int64 { return n.stir.looks.Load() }

// Rule: looks come when a ticker's would, but only after a stir, also one during a look, while work is left, and once a minute.
func TestLooksFollowWhatStirs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, looks := &stir{began: time.Now()}, make(chan int, 100)
		go s.keepLooking(t.Context(), 2*time.Second, func() bool {
			at := int(time.Since(s.began).Seconds())
			if looks <- at; at == 12 {
				s.raise()
			}
			return at == 14
		})
		time.Sleep(10500 * time.Millisecond)
		s.raise()
		s.raise()
		time.Sleep(2 * time.Minute)
		var got []int
		for len(looks) > 0 {
			got = append(got, <-looks)
		}
		if want := []int{2, 12, 14, 16, 60, 120}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
