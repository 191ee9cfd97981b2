package throttle

import (
	"net/netip"
	"time"
)

// How one caller is slowed.
const (
	freePerSecret = 5
	freePerSource = 20 // a house behind one address
	firstWait     = time.Second
	maxWait       = 15 * time.Minute
	forgiven      = 24 * time.Hour
)

// caller is who tries.
type caller struct {
	Try
	home  bool
	known bool // it knew the secret before
}

// width is the size of a network, in bits of IPv4 and of IPv6.
type width struct{ v4, v6 int }

// place is what wrong tries are counted by: a network, or a browser.
type place struct {
	width   width
	network netip.Prefix
	foreign bool // a private network of another house, which may have the numbers of ours
	browser string
}

func (t Try) within(w width) place {
	from, bits := t.From.Unmap().WithZone(""), w.v6
	if from.Is4() {
		bits = w.v4
	}
	network, _ := from.Prefix(bits) // the zero Prefix for the zero Addr
	return place{width: w, network: network, foreign: t.Brought && (from.IsPrivate() || !from.IsGlobalUnicast())}
}

// address is a whole IPv4 address, or the /64 in which a machine may take any of IPv6.
func (t Try) address() place { return t.within(width{32, 64}) }

// self is the caller alone. At home all machines share a /64, and a guest is one of them.
func (c caller) self() place {
	switch {
	case c.Browser != "":
		return place{browser: c.Browser}
	case c.home:
		return c.within(width{32, 128})
	}
	return c.address()
}

// networks are the caller's house (at home: its machine), its street and its provider.
func (c caller) networks() [3]place {
	house := c.within(width{32, 56})
	if c.home {
		house.network = c.within(width{32, 128}).network
	}
	return [3]place{house, c.within(width{24, 48}), c.within(width{16, 32})}
}

// count is the wrong tries of a place.
type count struct {
	n    int
	last time.Time
}

// at returns how many are not forgiven.
func (c count) at(now time.Time) int {
	if now.Sub(c.last).Abs() > forgiven {
		return 0
	}
	return c.n
}

func (c count) more(now time.Time) count { return count{c.at(now) + 1, now} }

// wait is how long the next try waits, when so many are free.
func (c count) wait(now time.Time, free int) time.Duration {
	over := c.at(now) - free
	if over < 0 {
		return 0
	}
	return max(0, min(maxWait, firstWait<<min(over, 20))-now.Sub(c.last).Abs())
}

// takeBack counts one less; last is when the one before it was.
func takeBack(counts map[place]count, p place, last time.Time) {
	if n := counts[p].n; n > 1 {
		counts[p] = count{n - 1, last}
	} else {
		delete(counts, p)
	}
}
