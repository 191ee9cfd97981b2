package raftnode_test

import (
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/raftnodetest"
)

func TestClock_OneWrongClockOfThreeIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 86400
		time.Sleep(30 * year * time.Second) // simulated time starts in 2000, which counts as an unset clock
		c := raftnodetest.New(t, raftnodetest.Config{Logger: testLogger()})
		defer c.Close()
		for _, name := range []string{"a", "b", "c"} {
			if _, err := c.AddBox(t.Context(), name, name+" house"); err != nil {
				t.Fatal(err)
			}
		}
		for _, off := range []int64{1 - time.Now().Unix(), -3600, 14 * year} {
			c.AllBoxes()[0].SetClockOffset(off)
			time.Sleep(3 * time.Second)
			for _, b := range c.AllBoxes() {
				if date := b.Node.AgreedTime(); time.Since(date).Abs() > time.Second {
					t.Errorf("a is off by %d s: %s says %v", off, b.Name, date)
				}
			}
		}
	})
}
