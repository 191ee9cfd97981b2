package stripe

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"redhen/provision/sleep"
)

const (
	// minRTT is the round-trip time below which one connection recovers from loss quickly enough.
	minRTT = 5 * time.Millisecond
	// idleSampleInterval is the time between two samples while there is nothing to measure.
	idleSampleInterval = 100 * time.Millisecond
	// minDialInterval keeps the handshakes within the other box's rate limit for new connections.
	minDialInterval = 17 * time.Second
	// maxLinearGrowth is the most that a congestion window grows between two samples after slow
	// start: two packets, because a sample can last a little longer than a round trip.
	maxLinearGrowth = 3000
)

// Pacer is the delay-based congestion control that limits the total rate of all connections.
type Pacer interface {
	// TakeQueueState describes the delay probes since the previous call. The queue was standing if
	// all of them exceeded half the target delay, and limiting if it stopped the window from growing.
	TakeQueueState() (standing, limiting bool)
	// SetStriping reports whether data is striped. A windowLimit above zero caps the bytes per round
	// trip.
	SetStriping(isStriping bool, windowLimit int)
	// HandleProbeDatagram processes the reply to a probe from [Sender.SendProbe].
	HandleProbeDatagram(reply []byte)
}

// Sender decides when the streams to one box are striped, and owns the extra connections for them.
// It is safe for concurrent use.
type Sender struct {
	dial       DialFunc
	pacer      Pacer
	probes     chan []byte
	usedLink   atomic.Pointer[quic.Conn] // the link of a stream that sent data since the last sample
	activePool atomic.Pointer[pool]      // nil while striping is off

	// Only Run uses the fields below.
	detector   lossDetector
	pool       *pool
	lastDialAt time.Time
	lastStats  map[*quic.Conn]quic.ConnectionStats
}

// NewSender returns a Sender. Its streams use only the link unless [Sender.Run] is running.
func NewSender(dial DialFunc, pacer Pacer) *Sender {
	return &Sender{dial: dial, pacer: pacer, probes: make(chan []byte, 1)}
}

// SendProbe sends a delay probe as an unreliable datagram if striping is on. It never blocks.
func (s *Sender) SendProbe(probe []byte) {
	if s.activePool.Load() == nil {
		return
	}
	select {
	case s.probes <- probe:
	default:
	}
}

// Run samples the packet loss once per round trip and turns striping on and off, until ctx is
// canceled. It may be called again for the next transfer after it has returned.
func (s *Sender) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer s.releasePool()
	if s.detector.striping {
		s.detector = lossDetector{} // the loss rate may have changed since the last transfer
	}
	for interval := idleSampleInterval; sleep.For(ctx, interval) == nil; {
		link := s.usedLink.Swap(nil)
		if link == nil || link.ConnectionStats().SmoothedRTT < minRTT {
			interval = max(interval, idleSampleInterval)
			continue
		}
		if s.pool != nil && s.pool.ctx.Err() != nil {
			s.releasePool()
			s.detector.backOff(time.Now())
		}
		if round := s.takeSample(link, interval); round.packets > 0 {
			s.detector.observe(time.Now(), round)
			if s.detector.striping && s.pool == nil && time.Since(s.lastDialAt) >= minDialInterval {
				s.openPool(ctx, &wg, link)
			}
		}
		s.publishState()
		interval = link.ConnectionStats().SmoothedRTT
	}
}

// takeSample returns the traffic since the previous sample on the connections that carry the data.
func (s *Sender) takeSample(link *quic.Conn, interval time.Duration) sample {
	stats := map[*quic.Conn]quic.ConnectionStats{}
	if p := s.activePool.Load(); p != nil {
		for _, c := range p.dataConns {
			stats[c.Conn] = c.ConnectionStats()
		}
	} else {
		stats[link] = link.ConnectionStats()
	}
	standing, limiting := s.pacer.TakeQueueState()
	round := sample{rounds: 1, duration: interval, isDelayLimited: limiting && s.activePool.Load() != nil}
	if standing {
		round.queuedRounds = 1
	}
	for conn, now := range stats {
		if before, ok := s.lastStats[conn]; ok {
			round.bytes += int(now.BytesSent - before.BytesSent)
			round.packets += int(now.PacketsSent - before.PacketsSent)
			if now.PacketsLost > before.PacketsLost {
				round.lossEvents++
			}
			if growth := int(now.CongestionWindow) - int(before.CongestionWindow); conn == link && growth > 0 && growth <= maxLinearGrowth {
				round.slowGrowthRounds++
			}
		}
	}
	s.lastStats = stats
	return round
}

// publishState passes the decision of the detector on to the streams and the pacer.
func (s *Sender) publishState() {
	if s.detector.striping && s.pool != nil {
		s.activePool.Store(s.pool)
		s.pacer.SetStriping(true, 0)
	} else {
		s.activePool.Store(nil)
		s.pacer.SetStriping(false, s.detector.windowLimit)
	}
}

func (s *Sender) openPool(ctx context.Context, wg *sync.WaitGroup, link *quic.Conn) {
	s.lastDialAt = time.Now()
	p, err := dialPool(ctx, s.dial, link)
	if err != nil {
		s.detector.backOff(time.Now())
		return
	}
	s.pool = p
	wg.Go(func() { s.receiveProbeReplies(ctx, p) })
	go s.sendProbes(ctx, p) // Run does not wait, because a send can block until the pool is closed
}

func (s *Sender) releasePool() {
	if s.pool != nil {
		s.pool.release()
	}
	s.pool, s.lastStats = nil, nil
	s.publishState()
}

func (s *Sender) sendProbes(ctx context.Context, p *pool) {
	for {
		select {
		case probe := <-s.probes:
			p.probeConn.SendDatagram(probe) // an error is equivalent to a lost datagram
		case <-p.ctx.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *Sender) receiveProbeReplies(ctx context.Context, p *pool) {
	for {
		reply, err := p.probeConn.ReceiveDatagram(ctx)
		if err != nil {
			return
		}
		s.pacer.HandleProbeDatagram(reply)
	}
}
