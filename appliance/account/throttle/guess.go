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

// Try is one try at a secret.
type Try struct {
	// Secret names what is guessed at, such as an account.
	Secret string
	// Decoy says that there is no such secret. It is counted alike, so that waits do not tell.
	Decoy bool
	// From is zero for a program on this machine.
	From netip.Addr
	// Brought says that it came through the door of another box or a relay: whatever its
	// address, it is not at home here.
	Brought bool
	// Browser names a browser that has proved that it knew the secret once; may be empty.
	Browser string
}

// Config is what a Guard needs; all of it may be zero.
type Config struct {
	// File keeps the addresses that knew a secret; empty: they are forgotten at the end.
	File   string
	Now    func() time.Time // nil: time.Now
	Logger *slog.Logger     // nil: none
}

// Guard counts tries before they are looked at. It is safe for concurrent use.
type Guard struct {
	cfg   Config
	known *known

	mu      sync.Mutex // guards what follows
	secrets map[string]*secret
	decoys  map[string]*secret
	sources map[place]count // at all secrets
	cards   lan.Cards
	looked  time.Time // at the cards
}

// New returns a Guard.
func New(cfg Config) *Guard {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Guard{
		cfg: cfg, known: openKnown(cfg.File, cfg.Logger),
		secrets: map[string]*secret{}, decoys: map[string]*secret{}, sources: map[place]count{},
	}
}

// Wait returns how long a try has to wait, zero for not at all. It counts nothing.
func (g *Guard) Wait(t Try) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, wait := g.admit(g.secret(t), g.caller(t), g.cfg.Now())
	return wait
}

// Turn is a try that is being looked at. It counts as wrong unless Right or Undo is called.
type Turn struct {
	g      *Guard
	secret *secret
	caller caller
	ration *ration
	// The caller's counts before it.
	own, source count
}

// Begin counts a try; or it returns nil and how long to wait, and counts nothing.
func (g *Guard) Begin(t Try) (*Turn, time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s, c, now := g.secret(t), g.caller(t), g.cfg.Now()
	r, wait := g.admit(s, c, now)
	if wait > 0 {
		return nil, wait
	}
	turn := &Turn{g, s, c, r, s.wrong[c.self()], g.sources[c.self()]}
	r.take(now)
	s.add(c, now)
	if t.Decoy {
		putBounded(g.decoys, maxDecoys, t.Secret, s)
	}
	putBounded(g.sources, maxSources, c.self(), turn.source.more(now))
	if s.wrong[c.self()].n == freePerSecret || g.sources[c.self()].n == freePerSource {
		// Not the secret's name: people type passwords into the wrong field.
		g.cfg.Logger.Warn("guessing is slowed", "address", t.From.String())
	}
	return turn, 0
}

// Stranger reports whether the try is from outside, by a caller that never knew the secret.
func (t *Turn) Stranger() bool { return !t.caller.home && !t.caller.known }

// Undo takes back a try that was not looked at in the end.
func (t *Turn) Undo() {
	t.g.mu.Lock()
	defer t.g.mu.Unlock()
	t.ration.giveBack()
	self := t.caller.self()
	takeBack(t.g.sources, self, t.source.last)
	takeBack(t.secret.wrong, self, t.own.last)
	for _, p := range t.caller.networks() {
		takeBack(t.secret.wrong, p, t.secret.wrong[p].last)
	}
}

// Right takes back a try that was right, and forgives its caller at this secret. Those at
// others stay counted: it may have an account of its own and guess at others'.
func (t *Turn) Right() {
	t.Undo()
	t.g.mu.Lock()
	delete(t.secret.wrong, t.caller.self())
	t.g.mu.Unlock()
	t.g.known.add(t.caller.Try)
}

// admit returns the ration that a try may take from, or how long it waits. mu is held.
func (g *Guard) admit(s *secret, c caller, now time.Time) (*ration, time.Duration) {
	r, wait := s.ration(c, now)
	wait = max(wait, s.wrong[c.self()].wait(now, freePerSecret))
	if !c.known {
		wait = max(wait, g.sources[c.self()].wait(now, freePerSource))
	}
	return r, wait
}

// secret returns what is counted of a secret; a decoy is kept only by Begin. mu is held.
func (g *Guard) secret(t Try) *secret {
	if t.Decoy {
		if s := g.decoys[t.Secret]; s != nil {
			return s
		}
		return newSecret()
	}
	if g.secrets[t.Secret] == nil {
		g.secrets[t.Secret] = newSecret()
	}
	return g.secrets[t.Secret]
}

// caller finds out who tries. mu is held.
func (g *Guard) caller(t Try) caller {
	if now := g.cfg.Now(); now.Sub(g.looked).Abs() > time.Minute {
		g.cards, g.looked = lan.Here(), now
	}
	local := !t.From.IsValid() && !t.Brought
	return caller{
		Try:   t,
		home:  local || !t.Brought && g.cards.AtHome(t.From.Unmap()),
		known: local || t.Browser != "" || g.known.has(t),
	}
}

// putBounded drops any other entry when the map is full.
func putBounded[K comparable, V any](m map[K]V, most int, key K, value V) {
	m[key] = value
	for other := range m {
		if len(m) <= most {
			return
		}
		if other != key {
			delete(m, other)
		}
	}
}
