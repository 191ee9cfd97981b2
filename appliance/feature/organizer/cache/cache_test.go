package cache

import "testing"

func TestACacheKeepsToItsRoomAndServesARoundThatIsTooLarge(t *testing.T) {
	c, found := New[int, int](1000), 0
	for i := range 3 * 110 {
		if _, ok := c.Get(i % 110); ok {
			found++
		}
		c.Add(i%110, i, 10)
	}
	if len(c.values) != 100 || c.room != 0 || found < 110 {
		t.Errorf("%d values, room %d, found %d", len(c.values), c.room, found)
	}
}
