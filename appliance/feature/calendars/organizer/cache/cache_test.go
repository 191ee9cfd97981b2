package cache

import "testing"

func TestCache_StaysBoundedAndHitsOnOversizedScan(t *testing.T) {
	c, hits := New[int, int](1000), 0
	for i := range 3 * 110 {
		if _, ok := c.Get(i % 110); ok {
			hits++
		}
		c.Add(i%110, i, 10)
	}
	if len(c.values) != 100 || c.remainingCapacity != 0 || hits < 110 {
		t.Errorf("%d values, room %d, found %d", len(c.values), c.remainingCapacity, hits)
	}
}
