// Package throttle slows down the guessing of passwords and codes, so that it is the guesser
// who waits, and not the person whose secret it is.
//
// A caller (an IPv4 address, an IPv6 /64, or a browser that was logged in before) has 5 tries
// at a secret and, unless it knew that secret before, 20 at all secrets. Then it waits a second,
// two, and so on up to 15 minutes. A quiet day forgives all.
//
// Against many addresses each try also takes from a ration of the secret. Most rations are kept
// for callers and networks that have hardly been wrong, so a guesser cannot use them up
// with the addresses of one provider; and home has its own.
//
// The bound, for one secret at one box since its start: all the internet has 120 wrong tries at
// once and 192 a day; the network at home as many; known addresses and known browsers 20 and 24
// more each. Who guesses from dozens of providers at once can have a person wait who comes from
// outside with a new address and a new browser: nothing tells those two apart.
package throttle

import (
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"redhen/provision/p2p/lan"
)

// What a Guard remembers at most. To wash these out wins no try at a secret that exists.
const (
	maxDecoys  = 256
	maxSources = 4096
)

// Attempt is one try at a secret.
type Attempt struct {
	// SecretName names what is guessed at, such as an account.
	SecretName string
	// IsDecoy says that there is no such secret. It is counted alike, so that waits do not tell.
	IsDecoy bool
	// ClientAddr is zero for a program on this machine.
	ClientAddr netip.Addr
	// Forwarded says that it came through the door of another box or a relay: whatever its
	// address, it is not at home here.
	Forwarded bool
	// KnownBrowserID names a browser that has proved that it knew the secret once; may be empty.
	KnownBrowserID string
}

// Config is what a Guard needs; all of it may be zero.
type Config struct {
	// KnownAddrsFile keeps the addresses that knew a secret; empty: they are forgotten at the end.
	KnownAddrsFile string
	Now            func() time.Time // nil: time.Now
	Logger         *slog.Logger     // nil: none
}

// Throttler counts tries before they are looked at. It is safe for concurrent use.
type Throttler struct {
	cfg        Config
	knownAddrs *knownAddrSet

	mu               sync.Mutex // guards what follows
	secrets          map[string]*secretState
	decoys           map[string]*secretState
	failuresBySource map[sourceKey]failureCount // at all secrets
	netInterfaces    lan.Interfaces
	interfacesReadAt time.Time // at the cards
}

// New returns a Guard.
func New(cfg Config) *Throttler {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Throttler{
		cfg: cfg, knownAddrs: loadKnownAddrs(cfg.KnownAddrsFile, cfg.Logger),
		secrets: map[string]*secretState{}, decoys: map[string]*secretState{}, failuresBySource: map[sourceKey]failureCount{},
	}
}

// RequiredDelay returns how long a try has to wait, zero for not at all. It counts nothing.
func (g *Throttler) RequiredDelay(t Attempt) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, wait := g.checkLimits(g.stateFor(t), g.classifyCaller(t), g.cfg.Now())
	return wait
}

// PendingAttempt is a try that is being looked at. It counts as wrong unless Right or Undo is called.
type PendingAttempt struct {
	throttler *Throttler
	state     *secretState
	caller    caller
	bucket    *tokenBucket
	// The caller's counts before it.
	prevSecretFailures, prevTotalFailures failureCount
}

// Begin counts a try; or it returns nil and how long to wait, and counts nothing.
func (g *Throttler) Begin(t Attempt) (*PendingAttempt, time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s, c, now := g.stateFor(t), g.classifyCaller(t), g.cfg.Now()
	r, wait := g.checkLimits(s, c, now)
	if wait > 0 {
		return nil, wait
	}
	pending := &PendingAttempt{g, s, c, r, s.failures[c.ownKey()], g.failuresBySource[c.ownKey()]}
	r.takeToken(now)
	s.recordFailure(c, now)
	if t.IsDecoy {
		putBounded(g.decoys, maxDecoys, t.SecretName, s)
	}
	putBounded(g.failuresBySource, maxSources, c.ownKey(), pending.prevTotalFailures.incremented(now))
	if s.failures[c.ownKey()].failures == freeAttemptsPerSecret || g.failuresBySource[c.ownKey()].failures == freeAttemptsPerSource {
		// Not the secret's name: people type passwords into the wrong field.
		g.cfg.Logger.Warn("guessing is slowed", "address", t.ClientAddr.String())
	}
	return pending, 0
}

// IsUntrusted reports whether the try is from outside, by a caller that never knew the secret.
func (t *PendingAttempt) IsUntrusted() bool { return !t.caller.onHomeNetwork && !t.caller.isKnown }

// Undo takes back a try that was not looked at in the end.
func (t *PendingAttempt) Undo() {
	t.throttler.mu.Lock()
	defer t.throttler.mu.Unlock()
	t.bucket.returnToken()
	ownKey := t.caller.ownKey()
	decrementFailures(t.throttler.failuresBySource, ownKey, t.prevTotalFailures.lastFailure)
	decrementFailures(t.state.failures, ownKey, t.prevSecretFailures.lastFailure)
	for _, p := range t.caller.networkKeys() {
		decrementFailures(t.state.failures, p, t.state.failures[p].lastFailure)
	}
}

// MarkCorrect takes back a try that was right, and forgives its caller at this secret. Those at
// others stay counted: it may have an account of its own and guess at others'.
func (t *PendingAttempt) MarkCorrect() {
	t.Undo()
	t.throttler.mu.Lock()
	delete(t.state.failures, t.caller.ownKey())
	t.throttler.mu.Unlock()
	t.throttler.knownAddrs.add(t.caller.Attempt)
}

// checkLimits returns the ration that a try may take from, or how long it waits. mu is held.
func (g *Throttler) checkLimits(s *secretState, c caller, now time.Time) (*tokenBucket, time.Duration) {
	r, wait := s.pickBucket(c, now)
	wait = max(wait, s.failures[c.ownKey()].backoff(now, freeAttemptsPerSecret))
	if !c.isKnown {
		wait = max(wait, g.failuresBySource[c.ownKey()].backoff(now, freeAttemptsPerSource))
	}
	return r, wait
}

// stateFor returns what is counted of a secret; a decoy is kept only by Begin. mu is held.
func (g *Throttler) stateFor(t Attempt) *secretState {
	if t.IsDecoy {
		if s := g.decoys[t.SecretName]; s != nil {
			return s
		}
		return newSecretState()
	}
	if g.secrets[t.SecretName] == nil {
		g.secrets[t.SecretName] = newSecretState()
	}
	return g.secrets[t.SecretName]
}

// classifyCaller finds out who tries. mu is held.
func (g *Throttler) classifyCaller(t Attempt) caller {
	if now := g.cfg.Now(); now.Sub(g.interfacesReadAt).Abs() > time.Minute {
		g.netInterfaces, g.interfacesReadAt = lan.CurrentInterfaces(), now
	}
	local := !t.ClientAddr.IsValid() && !t.Forwarded
	return caller{
		Attempt:       t,
		onHomeNetwork: local || !t.Forwarded && g.netInterfaces.IsHomeAddr(t.ClientAddr.Unmap()),
		isKnown:       local || t.KnownBrowserID != "" || g.knownAddrs.contains(t),
	}
}

// putBounded drops any other entry when the map is full.
func putBounded[K comparable, V any](m map[K]V, limit int, key K, value V) {
	m[key] = value
	for other := range m {
		if len(m) <= limit {
			return
		}
		if other != key {
			delete(m, other)
		}
	}
}
