package thumbnail

import (
	"math"
	"strconv"
	"testing"
)

func TestTheCacheKeepsWhatWasUsedLastWithinItsBytes(t *testing.T) {
	c := newCache(10 * (1000 + entryBytes))
	of := func(i int) key { return key{strconv.Itoa(i), Size{64, 64, true}} }
	for i := range 30 {
		c.put(of(i), make([]byte, 1000))
		c.get(of(0))
	}
	c.put(of(30), make([]byte, 5000))
	for i := range 31 {
		if _, got := c.get(of(i)); got != (i == 0 || 20 < i && i < 30) {
			t.Errorf("%d is kept: %v", i, got)
		}
	}
}

func TestAFailureAtALargeSizeLeavesHopeForSmallOnes(t *testing.T) {
	c := newCache(1 << 20)
	c.put(key{"large", Size{1600, 1600, false}}, nil)
	c.put(key{"small", Size{128, 128, true}}, nil)
	for k, want := range map[key]bool{
		{"large", Size{512, 512, true}}: true, {"large", Size{256, 256, true}}: false,
		{"small", Size{512, 512, true}}: true, {"small", Size{256, 256, true}}: true,
	} {
		if _, got := c.get(k); got != want {
			t.Errorf("%v is known: %v", k, got)
		}
	}
}

func TestSizesGoInSteps(t *testing.T) {
	for asked, want := range map[Size]Size{
		{128, 128, true}:           {128, 128, true},
		{200, 100, true}:           {256, 128, true},
		{200, 100, false}:          {256, 128, false},
		{-1, 350, true}:            {384, 384, true},
		{-1, 350, false}:           {MaxSide, 384, false},
		{math.MaxInt, 1, true}:     {MaxSide, 1, true},
		{math.MaxInt, 9000, false}: {MaxSide, MaxSide, false},
		{}:                         {MaxSide, MaxSide, false},
	} {
		if got := asked.stepped(); got != want {
			t.Errorf("%v: got %v, want %v", asked, got, want)
		}
	}
}
