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

// quantumBytes is how many bytes one visitor gets before it is another's turn.
const quantumBytes = 16 << 10

// Why a visitor gets no answer now.
var (
	ErrBusy                 = errors.New("line: too many at once")
	ErrMonthlyQuotaExceeded = errors.New("line: the month's bytes are sent")
)

// Config is what a Line stands on.
type Config struct {
	// UploadLimit is how many bytes a second the keeper gives of the line; nil or zero: they have not said.
	UploadLimit func() int64
	// RoundTrips are the last round trips to boxes in other houses; nil: there are none.
	RoundTrips func() map[ident.BoxID]time.Duration
	// RequestRoundTrips is called while visitors are served: then Trips must be new with every beat. nil: they always are.
	RequestRoundTrips func()
	// UsageFile keeps the month over a restart; empty: nothing does.
	UsageFile string
	// MonthlyQuotaBytes is how many bytes visitors get in 30 days; zero: 100 GB.
	MonthlyQuotaBytes int64
	Logger            *slog.Logger // nil: none
}

// Shaper is the share of the visitors. It is safe for concurrent use.
type Shaper struct {
	// LargeFileSlots are the large ones that are being sent.
	LargeFileSlots Semaphore

	cfg           Config
	quota         *monthlyQuota
	estimator     *rateEstimator
	requests      requestCounter
	computeSlots  Semaphore // answers that are being made
	responseSlots Semaphore // that are being made or sent
	videoSlots    Semaphore

	mu       sync.Mutex // guards free
	nextFree time.Time  // from when on the line is
}

// New returns a Line. It notes the month only while Run does.
func New(cfg Config) *Shaper {
	if cfg.UploadLimit == nil {
		cfg.UploadLimit = func() int64 { return 0 }
	}
	if cfg.RoundTrips == nil {
		cfg.RoundTrips = func() map[ident.BoxID]time.Duration { return nil }
	}
	if cfg.RequestRoundTrips == nil {
		cfg.RequestRoundTrips = func() {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Shaper{
		cfg: cfg, quota: loadMonthlyQuota(cfg), estimator: &rateEstimator{roundTrips: cfg.RoundTrips, rate: initialRate},
		LargeFileSlots: NewSemaphore(16), computeSlots: NewSemaphore(2), responseSlots: NewSemaphore(96), videoSlots: NewSemaphore(3),
	}
}

// IsExternal reports whether an address is one of the internet.
func IsExternal(from netip.Addr) bool { return netaddr.IsPublic(from.Unmap()) }

func clientAddr(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // zero is at home
	return from.Addr().Unmap()
}

// currentRate is in bytes a second; held: somebody waits for the line.
func (l *Shaper) currentRate(backlogged bool) int64 {
	if limit := l.cfg.UploadLimit(); limit > 0 {
		return max(limit/2, 2*quantumBytes)
	}
	l.cfg.RequestRoundTrips()
	return l.estimator.updateRate(backlogged)
}

// WaitN waits until it is the turn of so many bytes, and counts them.
func (l *Shaper) WaitN(ctx context.Context, n int) error {
	l.mu.Lock()
	backlogged := time.Until(l.nextFree) > 0
	l.mu.Unlock()
	rate := l.currentRate(backlogged)
	l.mu.Lock()
	now := time.Now()
	wait := max(l.nextFree.Sub(now), 0)
	l.nextFree = now.Add(wait + time.Duration(n)*time.Second/time.Duration(rate))
	l.mu.Unlock()
	if err := sleepContext(ctx, wait); err != nil {
		return err
	}
	l.quota.add(int64(n))
	l.estimator.visitorBytes.Add(int64(n))
	return nil
}

// RecordSent notes bytes that have gone to anybody, a visitor or not. They tell what the line takes.
func (l *Shaper) RecordSent(to netip.Addr, n int) {
	if IsExternal(to) {
		l.estimator.totalBytes.Add(int64(n))
	}
}

func sleepContext(ctx context.Context, d time.Duration) error {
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
