package lru

import "testing"

func TestCache_EvictsLeastRecentlyUsedBySize(t *testing.T) {
	c := New[rune, int](10)
	want := func(step, keys string) {
		t.Helper()
		for _, k := range keys { // in this order, so the first key is evicted first
			if _, ok := c.Get(k); !ok {
				t.Errorf("%s: %c is missing", step, k)
			}
		}
		if c.Len() != len(keys) {
			t.Errorf("%s: %d entries, want %s", step, c.Len(), keys)
		}
	}
	c.Put('a', 1, 4)
	c.Put('b', 2, 3)
	c.Put('c', 3, 3)
	want("exactly full", "bca")
	c.Put('d', 4, 4)
	want("two evicted", "ad")
	c.Put('a', 5, 6)
	want("replaced by a larger value", "da")
	if got, _ := c.Get('a'); got != 5 {
		t.Errorf("got %d, want the new value", got)
	}
	c.Put('a', 6, 11)
	want("replaced by an oversized value", "d")
	c.Put('e', 7, 6)
	c.DeleteFunc(func(v int) bool { return v == 4 })
	c.Put('f', 8, 4)
	want("deleted", "ef")
}
