package slots

import "testing"

func TestCounter_LimitsEachKey(t *testing.T) {
	var c Counter[string]
	acquire := func(key string, want bool) func() {
		t.Helper()
		release, ok := c.Acquire(key, 2)
		if ok != want {
			t.Fatalf("%s holds %d: got %v", key, c.held[key], ok)
		}
		return release
	}
	first, second, other := acquire("a", true), acquire("a", true), acquire("b", true)
	acquire("a", false)
	first()
	first()
	third := acquire("a", true)
	acquire("a", false)
	second()
	third()
	if other(); len(c.held) != 0 {
		t.Errorf("idle keys remain: %v", c.held)
	}
}
