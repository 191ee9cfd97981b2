package thumbnail

import (
	"math"
	"strconv"
	"testing"
)

func TestCache_EvictsLeastRecentlyUsed(t *testing.T) {
	c := newLRUCache(10 * (1000 + entryOverheadBytes))
	keyFor := func(i int) cacheKey { return cacheKey{strconv.Itoa(i), Size{64, 64, true}} }
	for i := range 30 {
		c.put(keyFor(i), make([]byte, 1000))
		c.get(keyFor(0))
	}
	c.put(keyFor(30), make([]byte, 5000))
	for i := range 31 {
		if _, got := c.get(keyFor(i)); got != (i == 0 || 20 < i && i < 30) {
			t.Errorf("%d is kept: %v", i, got)
		}
	}
}

func TestCache_LargeSizeFailureDoesNotBlockSmallSizes(t *testing.T) {
	c := newLRUCache(1 << 20)
	c.put(cacheKey{"large", Size{1600, 1600, false}}, nil)
	c.put(cacheKey{"small", Size{128, 128, true}}, nil)
	for k, want := range map[cacheKey]bool{
		{"large", Size{512, 512, true}}: true, {"large", Size{256, 256, true}}: false,
		{"small", Size{512, 512, true}}: true, {"small", Size{256, 256, true}}: true,
	} {
		if _, got := c.get(k); got != want {
			t.Errorf("%v is known: %v", k, got)
		}
	}
}

func TestSize_RoundsUpToStandardSides(t *testing.T) {
	for requested, want := range map[Size]Size{
		{128, 128, true}:           {128, 128, true},
		{200, 100, true}:           {256, 128, true},
		{200, 100, false}:          {256, 128, false},
		{-1, 350, true}:            {384, 384, true},
		{-1, 350, false}:           {MaxSidePixels, 384, false},
		{math.MaxInt, 1, true}:     {MaxSidePixels, 1, true},
		{math.MaxInt, 9000, false}: {MaxSidePixels, MaxSidePixels, false},
		{}:                         {MaxSidePixels, MaxSidePixels, false},
	} {
		if got := requested.roundedUp(); got != want {
			t.Errorf("%v: got %v, want %v", requested, got, want)
		}
	}
}
