package throttle

import (
	"net/netip"
	"time"
)

// How one caller is slowed.
const (
	freeAttemptsPerSecret = 5
	freeAttemptsPerSource = 20 // a house behind one address
	initialBackoff        = time.Second
	maxBackoff            = 15 * time.Minute
	failureExpiry         = 24 * time.Hour
)

// caller is who tries.
type caller struct {
	Attempt
	onHomeNetwork bool
	isKnown       bool // it knew the secret before
}

// prefixLengths is the size of a network, in bits of IPv4 and of IPv6.
type prefixLengths struct{ v4, v6 int }

// sourceKey is what wrong tries are counted by: a network, or a browser.
type sourceKey struct {
	prefixLen       prefixLengths
	network         netip.Prefix
	isRemotePrivate bool // a private network of another house, which may have the numbers of ours
	browserID       string
}

func (t Attempt) networkKey(w prefixLengths) sourceKey {
	from, bits := t.ClientAddr.Unmap().WithZone(""), w.v6
	if from.Is4() {
		bits = w.v4
	}
	network, _ := from.Prefix(bits) // the zero Prefix for the zero Addr
	return sourceKey{prefixLen: w, network: network, isRemotePrivate: t.Forwarded && (from.IsPrivate() || !from.IsGlobalUnicast())}
}

// addressKey is a whole IPv4 address, or the /64 in which a machine may take any of IPv6.
func (t Attempt) addressKey() sourceKey { return t.networkKey(prefixLengths{32, 64}) }

// ownKey is the caller alone. At home all machines share a /64, and a guest is one of them.
func (c caller) ownKey() sourceKey {
	switch {
	case c.KnownBrowserID != "":
		return sourceKey{browserID: c.KnownBrowserID}
	case c.onHomeNetwork:
		return c.networkKey(prefixLengths{32, 128})
	}
	return c.addressKey()
}

// networkKeys are the caller's house (at home: its machine), its street and its provider.
func (c caller) networkKeys() [3]sourceKey {
	household := c.networkKey(prefixLengths{32, 56})
	if c.onHomeNetwork {
		household.network = c.networkKey(prefixLengths{32, 128}).network
	}
	return [3]sourceKey{household, c.networkKey(prefixLengths{24, 48}), c.networkKey(prefixLengths{16, 32})}
}

// failureCount is the wrong tries of a place.
type failureCount struct {
	failures    int
	lastFailure time.Time
}

// countAt returns how many are not forgiven.
func (c failureCount) countAt(now time.Time) int {
	if now.Sub(c.lastFailure).Abs() > failureExpiry {
		return 0
	}
	return c.failures
}

func (c failureCount) incremented(now time.Time) failureCount {
	return failureCount{c.countAt(now) + 1, now}
}

// backoff is how long the next try waits, when so many are free.
func (c failureCount) backoff(now time.Time, free int) time.Duration {
	over := c.countAt(now) - free
	if over < 0 {
		return 0
	}
	return max(0, min(maxBackoff, initialBackoff<<min(over, 20))-now.Sub(c.lastFailure).Abs())
}

// decrementFailures counts one less; last is when the one before it was.
func decrementFailures(counts map[sourceKey]failureCount, key sourceKey, last time.Time) {
	if n := counts[key].failures; n > 1 {
		counts[key] = failureCount{n - 1, last}
	} else {
		delete(counts, key)
	}
}
