//go:build bench

package bench

import (
	"fmt"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
)

const (
	calmsDown = time.Minute
	idleFor   = 5*time.Minute + 10*time.Second // in which every box asks its friends how they are
)

// idle is what the busiest house of a street uses while nobody does anything.
type idle struct {
	sent      float64 // bytes a second, to one friend
	memory    float64 // MiB
	processor float64 // percent of a core
}

// TestIdle: three houses with 100 spaces, beside an empty etcd.
func TestIdle(t *testing.T) {
	needs(t, "etcd")
	t.Parallel()
	c, e := threeHouses(t), newEtcd(t)
	for i := len(c.boxes); i < 100; i++ {
		_, err := c.boxes[i%3].AddAccount(t.Context(), api.NewAccount{Login: fmt.Sprint("person", i), Password: password})
		must(t, err)
	}
	c.settle(t)
	time.Sleep(calmsDown)
	c.settle(t) // each has heard that the new spaces have come to rest
	ours := c.watch(t, []process{c.boxes[0].process(), c.boxes[1].process(), c.boxes[2].process()})
	theirs := e.watch(t, e.members)
	time.Sleep(idleFor)
	got, peer := ours(), theirs()
	figure("idle_sent", got.sent, "B/s", peer.sent)
	figure("idle_memory", got.memory, "MiB", peer.memory)
	figure("idle_processor", got.processor, "%", peer.processor)
}

// watch returns what tells the use from now until it is called. Each house has one of the programs.
func (s street) watch(t *testing.T, programs []process) func() idle {
	began := time.Now()
	var most idle
	busy, sent := map[process]time.Duration{}, map[[2]house]int64{}
	for i, from := range s.houses {
		busy[programs[i]], most.memory = programs[i].busy(t), max(most.memory, programs[i].memory(t))
		for _, to := range s.houses {
			sent[[2]house{from, to}] = s.Sent(from.public, to.public)
		}
	}
	return func() idle {
		passed := time.Since(began).Seconds()
		for p, before := range busy {
			most.memory = max(most.memory, p.memory(t))
			most.processor = max(most.processor, 100*(p.busy(t)-before).Seconds()/passed)
		}
		for way, before := range sent {
			most.sent = max(most.sent, float64(s.Sent(way[0].public, way[1].public)-before)/passed)
		}
		return most
	}
}
