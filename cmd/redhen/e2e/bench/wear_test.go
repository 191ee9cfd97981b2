//go:build bench

package bench

import (
	"fmt"
	"testing"
	"time"
)

// TestWear: what the cards of three houses take at one small write a second; the figure is that of the busiest.
func TestWear(t *testing.T) {
	needs(t, "mkfs.ext4")
	t.Parallel()
	const (
		warm, writes = 20, 180
		day          = 24 * 60 * 60
	)
	cards := []card{newCard(t), newCard(t), newCard(t)}
	c := newCircle(t, cards[0].dir, cards[1].dir, cards[2].dir)
	d := c.writer(t, c.boxes[0], "mia").at(c.boxes[0])
	second := time.Tick(time.Second)
	write := func(from, to int) {
		for i := from; i < to; i++ {
			must(t, d.putKept(fmt.Sprint("note ", i), noise(100)))
			<-second
		}
	}
	write(0, warm)
	var before []float64
	for _, card := range cards {
		run(t, "sync -f %s", card.dir)
		before = append(before, card.written(t))
	}
	write(warm, warm+writes)
	most := 0.0
	for i, card := range cards {
		run(t, "sync -f %s", card.dir)
		most = max(most, card.written(t)-before[i])
	}
	figure("wear", most/writes*day/1e9, "GB/day", 4096*day/1e9)
}
