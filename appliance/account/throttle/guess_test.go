package throttle

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"testing"
	"time"
)

type clocked struct {
	*Guard
	now time.Time
}

func newClocked(file string) *clocked {
	c := &clocked{now: time.Unix(1_790_000_000, 0)}
	c.Guard = New(Config{File: file, Now: func() time.Time { return c.now }})
	c.looked = c.now
	return c
}

func at(format string, args ...any) Try {
	return Try{Secret: "anna", From: netip.MustParseAddr(fmt.Sprintf(format, args...))}
}

func everywhere(i int) Try { return at("%d.%d.7.7", 11+i>>8%80, i&255) }

// guess makes n wrong tries, and returns how many were looked at.
func (c *clocked) guess(n int, every time.Duration, try func(int) Try) (looked int) {
	for i := range n {
		c.now = c.now.Add(every)
		if turn, _ := c.Begin(try(i)); turn != nil {
			looked++
		}
	}
	return looked
}

func TestWhoDidNotGuessDoesNotWait(t *testing.T) {
	marked, brought := at("11.0.7.7"), at("192.168.1.5")
	marked.Browser, brought.Brought = "phone", true
	for name, tt := range map[string]struct {
		stranger func(int) Try
		person   Try
	}{
		"next door":        {func(int) Try { return at("203.0.113.5") }, at("203.0.113.6")},
		"fifty addresses":  {func(i int) Try { return at("203.0.113.%d", i/20%50) }, at("203.0.113.99")},
		"a provider":       {func(i int) Try { return at("203.0.%d.%d", i&255, i>>8) }, at("198.51.100.1")},
		"an IPv6 house":    {func(i int) Try { return at("2001:db8:0:%x::%x", i&255, i) }, at("2001:db8:0:100::1")},
		"an IPv6 street":   {func(i int) Try { return at("2001:db8:0:%x::1", i*31&0xffff) }, at("2001:db8:1::1")},
		"an IPv6 provider": {func(i int) Try { return at("2001:db8:%x::1", i) }, at("2a00:1::1")},
		"a guest":          {func(int) Try { return at("fd00::5") }, at("fd00::6")},
		"a friend's guest": {func(int) Try { return brought }, at("192.168.1.5")},
		"at home":          {everywhere, at("192.168.1.5")},
		"a command":        {everywhere, Try{Secret: "anna"}},
		"a known browser":  {everywhere, marked},
		"other names":      {func(i int) Try { return Try{Secret: fmt.Sprint(i), Decoy: true, From: everywhere(i).From} }, at("198.51.100.1")},
	} {
		g := newClocked("")
		g.guess(5000, time.Second, tt.stranger)
		if wait := g.Wait(tt.person); wait > 0 {
			t.Errorf("%s: waits %s", name, wait)
		}
		if len(g.decoys) > maxDecoys || len(g.sources) > maxSources {
			t.Errorf("%s: %d names and %d addresses are kept", name, len(g.decoys), len(g.sources))
		}
	}
}

func TestTheBound(t *testing.T) {
	g := newClocked("")
	if n := g.guess(2000, 0, everywhere); n != 120 {
		t.Errorf("%d tries at once, want 120", n)
	}
	if n := g.guess(2*24*60, time.Minute, func(i int) Try { return everywhere(2000 + i) }); n > 2*192 {
		t.Errorf("%d tries in two days, want 192 each at most", n)
	}
}

func TestAnAddressIsKnownAfterARestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "known")
	turn, _ := newClocked(file).Begin(at("198.51.100.1"))
	turn.Right()
	g := newClocked(file)
	g.guess(200, 0, everywhere)
	if known, other := g.Wait(at("198.51.100.1")), g.Wait(at("198.51.100.2")); known > 0 || other == 0 {
		t.Errorf("it waits %s, another one %s", known, other)
	}
}

func TestWaitsGrowAndAreForgiven(t *testing.T) {
	g, one := newClocked(""), func(int) Try { return at("192.0.2.1") }
	for range 2 {
		if n := g.guess(100, 0, one); n != freePerSecret {
			t.Fatalf("%d tries are free", n)
		}
		for i := range 20 {
			wait := g.Wait(one(0))
			if wait < min(firstWait<<i, maxWait) || wait > maxWait || g.guess(1, wait, one) != 1 {
				t.Fatalf("wait %d of %s is not right, or not enough", i, wait)
			}
		}
		g.now = g.now.Add(forgiven + 1)
	}
}

// Whoever has an account cannot use it to guess faster at others'.
func TestOwnLoginsBuyNoGuesses(t *testing.T) {
	g := newClocked("")
	n := g.guess(200, 0, func(i int) Try {
		try := at("192.0.2.1")
		turn, _ := g.Begin(try)
		turn.Right()
		try.Secret = fmt.Sprint("victim", i)
		return try
	})
	if n != freePerSource {
		t.Errorf("%d guesses at once, want %d", n, freePerSource)
	}
}
