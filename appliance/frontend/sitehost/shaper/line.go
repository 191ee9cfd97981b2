// Package shaper keeps visitors from taking the line, the memory and the processor of a house. Those of all
// links and all sites have one share together. Whoever is at home has no bound.
package shaper

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
)

// slice is how many bytes one visitor gets before it is another's turn.
const slice = 16 << 10

// Why a visitor gets no answer now.
var (
	ErrBusy  = errors.New("line: too many at once")
	ErrSpent = errors.New("line: the month's bytes are sent")
)

// Config is what a Line stands on.
type Config struct {
	// Sends is how many bytes a second the keeper gives of the line; nil or zero: they have not said.
	Sends func() int64
	// Trips are the last round trips to boxes in other houses; nil: there are none.
	Trips func() map[ident.BoxID]time.Duration
	// Measure is called while visitors are served: then Trips must be new with every beat. nil: they always are.
	Measure func()
	// File keeps the month over a restart; empty: nothing does.
	File string
	// Monthly is how many bytes visitors get in 30 days; zero: 100 GB.
	Monthly int64
	Logger  *slog.Logger // nil: none
}

// Line is the share of the visitors. It is safe for concurrent use.
type Line struct {
	// Files are the large ones that are being sent.
	Files Places

	cfg     Config
	month   *month
	gauge   *gauge
	crowd   crowd
	works   Places // answers that are being made
	answers Places // that are being made or sent
	films   Places

	mu   sync.Mutex // guards free
	free time.Time  // from when on the line is
}

// New returns a Line. It notes the month only while Run does.
func New(cfg Config) *Line {
	if cfg.Sends == nil {
		cfg.Sends = func() int64 { return 0 }
	}
	if cfg.Trips == nil {
		cfg.Trips = func() map[ident.BoxID]time.Duration { return nil }
	}
	if cfg.Measure == nil {
		cfg.Measure = func() {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Line{
		cfg: cfg, month: openMonth(cfg), gauge: &gauge{trips: cfg.Trips, rate: firstRate},
		Files: NewPlaces(16), works: NewPlaces(2), answers: NewPlaces(96), films: NewPlaces(3),
	}
}

// Outside reports whether an address is one of the internet.
func Outside(from netip.Addr) bool { return netaddr.IsPublic(from.Unmap()) }

func source(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // zero is at home
	return from.Addr().Unmap()
}

// rate is in bytes a second; held: somebody waits for the line.
func (l *Line) rate(held bool) int64 {
	if given := l.cfg.Sends(); given > 0 {
		return max(given/2, 2*slice)
	}
	l.cfg.Measure()
	return l.gauge.now(held)
}

// Take waits until it is the turn of so many bytes, and counts them.
func (l *Line) Take(ctx context.Context, n int) error {
	l.mu.Lock()
	held := time.Until(l.free) > 0
	l.mu.Unlock()
	rate := l.rate(held)
	l.mu.Lock()
	now := time.Now()
	wait := max(l.free.Sub(now), 0)
	l.free = now.Add(wait + time.Duration(n)*time.Second/time.Duration(rate))
	l.mu.Unlock()
	if err := pause(ctx, wait); err != nil {
		return err
	}
	l.month.count(int64(n))
	l.gauge.taken.Add(int64(n))
	return nil
}

// Sent notes bytes that have gone to anybody, a visitor or not. They tell what the line takes.
func (l *Line) Sent(to netip.Addr, n int) {
	if Outside(to) {
		l.gauge.sent.Add(int64(n))
	}
}

func pause(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
