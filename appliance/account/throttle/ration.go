package throttle

import (
	"maps"
	"time"
)

// ration is so many tries at once, of which one comes back every so often.
type ration struct {
	most  int
	every time.Duration

	owed time.Duration // until all were back, counted from last
	last time.Time
}

func (r *ration) owes(now time.Time) time.Duration { return max(0, r.owed-now.Sub(r.last).Abs()) }
func (r *ration) take(now time.Time)               { r.owed, r.last = r.owes(now)+r.every, now }
func (r *ration) giveBack()                        { r.owed = max(0, r.owed-r.every) }

func (r *ration) wait(now time.Time) time.Duration {
	return max(0, r.owes(now)-time.Duration(r.most-1)*r.every)
}

// side has the rations of those at home, or of those outside; see secret.ration for whom each is.
type side struct{ all, typos, house, street, provider ration }

// secret is what is counted of one secret.
type secret struct {
	home, outside       side
	addresses, browsers ration // that are known
	// Invariant: each entry took from a ration within a day, which bounds their number.
	wrong map[place]count
}

func newSecret() *secret {
	hourly := func(most int) ration { return ration{most: most, every: time.Hour} }
	fresh := side{all: ration{most: 10, every: maxWait}, typos: hourly(20), house: hourly(50), street: hourly(20), provider: hourly(20)}
	return &secret{home: fresh, outside: fresh, addresses: hourly(20), browsers: hourly(20), wrong: map[place]count{}}
}

// ration returns the first one that is open to a caller and not used up, or how long it
// takes until there is one.
func (s *secret) ration(c caller, now time.Time) (*ration, time.Duration) {
	at, in := &s.outside, c.networks()
	if c.home {
		at = &s.home
	}
	below := func(p place, n int) bool { return s.wrong[p].at(now) < n }
	soonest := maxWait
	for _, r := range []struct {
		*ration
		open bool
	}{
		{&at.all, true},
		{&at.typos, below(in[0], freePerSecret)},
		{&at.house, below(in[0], 1)},
		{&at.street, below(in[1], 2)},
		{&at.provider, below(in[2], 1)},
		{&s.addresses, c.known && below(c.self(), freePerSecret)},
		{&s.browsers, c.Browser != "" && below(c.self(), freePerSecret)},
	} {
		if !r.open {
			continue
		}
		if soonest = min(soonest, r.wait(now)); soonest == 0 {
			return r.ration, 0
		}
	}
	return nil, soonest
}

// add counts a try for its caller, and for the networks that it is in.
func (s *secret) add(c caller, now time.Time) {
	maps.DeleteFunc(s.wrong, func(_ place, n count) bool { return n.at(now) == 0 })
	in := c.networks()
	for _, p := range append(in[:], c.self()) {
		s.wrong[p] = s.wrong[p].more(now)
	}
}
