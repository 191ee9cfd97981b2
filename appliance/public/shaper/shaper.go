// Package shaper limits the bandwidth, memory and CPU that visitors may use at a house. The
// visitors of all share links and all sites share one allowance. Clients on the home network are
// not limited.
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
	"redhen/provision/sleep"
	"redhen/provision/slots"
)

// bytesPerVisitorTurn is the number of bytes that one visitor gets before it is another visitor's turn.
const bytesPerVisitorTurn = 16 << 10

// The sizes of the pools that visitors share.
const maxResponses, maxLargeFiles, maxVideos = 128, 24, 5

// These errors are the reasons why a visitor's request is temporarily refused.
var (
	ErrBusy                 = slots.ErrBusy
	ErrMonthlyQuotaExceeded = errors.New("shaper: monthly traffic quota exceeded")
)

// Config configures a Shaper.
type Config struct {
	// UploadBytesPerSecond returns the upload bandwidth that the keeper allows, in bytes per second. A nil
	// function or a zero result means that the keeper has set no limit.
	UploadBytesPerSecond func() int64
	// TrafficCappedUntil returns the time until which the box has used up its keeper's monthly
	// traffic cap, or the zero time. Anonymous visitors are refused until then. It may be nil.
	TrafficCappedUntil func() time.Time
	// RoundTripTimes returns the latest round-trip times to boxes in other houses. Nil means that there
	// are none.
	RoundTripTimes func() map[ident.BoxID]time.Duration
	// RequestFreshRoundTripTimes is called repeatedly while visitors are being served. It asks that
	// the result of [Config.RoundTripTimes] be updated with every heartbeat between the boxes
	// during that time. Nil means that the result is always updated that often.
	RequestFreshRoundTripTimes func()
	// UsageFile is the file that preserves the monthly usage across restarts. If it is empty, the
	// usage is not saved.
	UsageFile string
	// MonthlyQuotaBytes is the number of bytes that visitors may receive in 30 days. Zero means 100
	// GB.
	MonthlyQuotaBytes int64
	Logger            *slog.Logger // nil disables logging
}

// Shaper enforces the bandwidth, monthly traffic and concurrency limits that all visitors from the
// internet share at one house. It is safe for concurrent use.
type Shaper struct {
	// LargeFileSlots limits how many large files are sent at once.
	LargeFileSlots *slots.Pool

	cfg            Config
	quota          *monthlyQuota
	rateEstimator  *rateEstimator
	requestCounter requestCounter
	computeSlots   *slots.Pool // responses that are being computed
	responseSlots  *slots.Pool // responses that are being computed or sent
	videoSlots     *slots.Pool

	mu           sync.Mutex // guards the field below
	uplinkFreeAt time.Time  // the time at which the uplink becomes available
}

// New returns a Shaper. The monthly usage is saved only while Run is running.
func New(cfg Config) *Shaper {
	if cfg.UploadBytesPerSecond == nil {
		cfg.UploadBytesPerSecond = func() int64 { return 0 }
	}
	if cfg.RoundTripTimes == nil {
		cfg.RoundTripTimes = func() map[ident.BoxID]time.Duration { return nil }
	}
	if cfg.RequestFreshRoundTripTimes == nil {
		cfg.RequestFreshRoundTripTimes = func() {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Shaper{
		cfg: cfg, quota: loadMonthlyQuota(cfg), rateEstimator: &rateEstimator{roundTripTimes: cfg.RoundTripTimes, allowedBytesPerSecond: initialBytesPerSecond},
		LargeFileSlots: NewTransferPool(maxLargeFiles), videoSlots: NewTransferPool(maxVideos),
		computeSlots: slots.NewPool(4, maxActiveRequests, responseSlotTimeout), responseSlots: slots.NewPool(maxResponses, maxActiveRequests, responseSlotTimeout),
		requestCounter: requestCounter{all: slots.NewPool(maxActiveRequests, 0, 0), sources: map[slots.Client]*sourceState{}},
	}
}

// IsInternetAddr reports whether an address is a public internet address, or one from the shared
// address space, which the clients of a reverse proxy or a VPN have.
func IsInternetAddr(from netip.Addr) bool {
	return netaddr.IsPublic(from.Unmap()) || netaddr.IsCGNAT(from.Unmap())
}

func clientAddr(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // on error, the zero address is returned, which counts as a client on the home network
	return from.Addr().Unmap()
}

// currentRate returns the current limit for visitors in bytes per second. backlogged reports
// whether a visitor is waiting for the uplink.
func (s *Shaper) currentRate(backlogged bool) int64 {
	if limit := s.cfg.UploadBytesPerSecond(); limit > 0 {
		return max(limit/2, 2*bytesPerVisitorTurn)
	}
	s.cfg.RequestFreshRoundTripTimes()
	return s.rateEstimator.updateRate(backlogged)
}

// WaitN blocks until n bytes may be sent, and counts them as visitor traffic.
func (s *Shaper) WaitN(ctx context.Context, n int) error {
	s.mu.Lock()
	backlogged := time.Until(s.uplinkFreeAt) > 0
	s.mu.Unlock()
	rate := s.currentRate(backlogged)
	s.mu.Lock()
	now := time.Now()
	wait := max(s.uplinkFreeAt.Sub(now), 0)
	s.uplinkFreeAt = now.Add(wait + time.Duration(n)*time.Second/time.Duration(rate))
	s.mu.Unlock()
	if err := sleep.For(ctx, wait); err != nil {
		return err
	}
	s.quota.add(int64(n))
	s.rateEstimator.visitorBytesSinceSample.Add(int64(n))
	return nil
}

// RecordSentBytes records n bytes that were sent to any client, whether a visitor or not. These counts
// are used to estimate the capacity of the uplink.
func (s *Shaper) RecordSentBytes(to netip.Addr, n int) {
	if IsInternetAddr(to) {
		s.rateEstimator.totalBytesSinceSample.Add(int64(n))
	}
}
