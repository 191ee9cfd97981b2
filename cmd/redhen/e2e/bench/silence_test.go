//go:build bench

package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
)

const (
	silences    = 5               // for each figure
	fallsAsleep = 8 * time.Second // without a write
	staysSilent = 5 * time.Second // at least: after a shorter gap friends take a line for unsteady, and are more patient for a while
)

// TestWrite: a small write, at the house that leads and at another.
func TestWrite(t *testing.T) {
	needs(t, "etcd")
	c := threeHouses(t)
	mia := c.writer(t, c.boxes[0], "mia")
	here, there := mia.at(c.boxes[0]), mia.at(c.boxes[1])
	figure("write", ms(usually(11, func() { must(t, here.putKept("note", noise(100))) })), "ms", ms(Trip))
	figure("write_elsewhere", ms(usually(11, func() { must(t, there.putKept("note", noise(100))) })), "ms", ms(Trip))
	e := newEtcd(t)
	leader, follower := e.roles(t)
	figure("write_etcd", ms(usually(11, func() { must(t, e.put(t.Context(), leader)) })), "ms", ms(Trip))
	figure("write_elsewhere_etcd", ms(usually(11, func() { must(t, e.put(t.Context(), follower)) })), "ms", ms(Trip))
}

// TestSilence: the house that leads falls silent, and somebody writes at another.
func TestSilence(t *testing.T) {
	needs(t, "etcd")
	t.Parallel()
	var peer []time.Duration
	t.Run("etcd", func(t *testing.T) { peer = etcdSilences(t) })
	if len(peer) == 0 {
		t.FailNow()
	}
	c := threeHouses(t)
	for _, space := range []struct {
		is   string
		rest time.Duration
	}{{"awake", 0}, {"asleep", fallsAsleep}} {
		var all []time.Duration
		for i := range silences {
			all = append(all, c.silence(t, fmt.Sprint(space.is, i), space.rest))
		}
		figure("silence_"+space.is+"_median", median(all).Seconds(), "s", median(peer).Seconds())
		figure("silence_"+space.is+"_most", slices.Max(all).Seconds(), "s", slices.Max(peer).Seconds())
	}
}

// silence takes the house that leads the circle, has it lead a new person's space, too, and returns how long
// their next write takes at another house.
func (c circle) silence(t *testing.T, login string, rest time.Duration) time.Duration {
	leader := c.leaders(t, c.boxes[0])[ident.CircleShard.String()]
	p := c.writer(t, leader, login)
	for end := time.Now().Add(rand.N(time.Second)); time.Now().Before(end); { // at any moment between two beats
		must(t, p.at(leader).putKept("note", noise(100)))
	}
	time.Sleep(rest)
	c.Silence(leader.public, true)
	d := p.at(c.other(leader, 1+rand.N(2)))
	waited := took(func() { soon(t, func() error { return d.putKept("next", noise(100)) }) })
	time.Sleep(staysSilent - waited)
	c.Silence(leader.public, false)
	c.settle(t)
	return waited
}

func etcdSilences(t *testing.T) (all []time.Duration) {
	e := newEtcd(t)
	for range silences {
		leader, follower := e.roles(t)
		must(t, e.put(t.Context(), leader))
		e.Silence(leader.public, true)
		all = append(all, took(func() { e.putSoon(t, follower) }))
		e.Silence(leader.public, false)
		time.Sleep(3 * time.Second) // who comes back has another election held
		e.settle(t)
	}
	return all
}
