package transport

import (
	"context"
	"encoding/binary"
	"io"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
)

const (
	// probeService answers each delay probe with a reply of the same size. The first eight bytes of
	// the reply are the arrival time of the probe, as big-endian nanoseconds since an arbitrary
	// moment. The value is never zero.
	probeService = "redhen/marker/1"
	// pingProtocol is libp2p's ping protocol, which is used to measure the delay to boxes that lack
	// probeService. A ping reply only echoes the request, which is all zeros, and has no arrival
	// time. Only the round trip can then be measured, so queueing on the return path is mistaken
	// for queueing on the forward path.
	pingProtocol     = "/ipfs/ping/1.0.0"
	probeSize        = 32
	probeIdleTimeout = 10 * time.Second // the probe stream ends this long after the last probe
)

// serveProbes answers the delay probes of another box with their arrival times, from which that box
// computes the queueing delay. It is the handler of probeService.
func serveProbes(ctx context.Context, _ ident.BoxID, s p2p.Stream) {
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	began := time.Now().Add(-time.Second)
	for b := make([]byte, probeSize); s.SetDeadline(time.Now().Add(2*probeIdleTimeout)) == nil; {
		if _, err := io.ReadFull(s, b); err != nil {
			return
		}
		binary.BigEndian.PutUint64(b, uint64(time.Since(began)))
		if _, err := s.Write(b); err != nil {
			return
		}
	}
}

// runProbeLoop sends delay probes to a box whenever bulk data is sent to that box, until ctx is
// canceled.
func (p *P2PNetwork) runProbeLoop(ctx context.Context, to ident.BoxID, c *pacer) {
	defer c.resetMeasurements(probingUnavailable)
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.probeNeeded:
		}
		if s, err := p.openProbeStream(ctx, to); err == nil {
			sleepOrWake(ctx, p.uplink.pauseUntilDrained(time.Now(), 0), nil)
			p.sendProbes(ctx, s, c)
			c.resetMeasurements(probingIdle)
			sleepOrWake(ctx, streamReopenDelay, nil)
		} else {
			c.resetMeasurements(probingUnavailable)
			sleepOrWake(ctx, unreachableRetryDelay, p.cfg.Host.Changed())
			c.resetMeasurements(probingIdle)
		}
	}
}

func (p *P2PNetwork) openProbeStream(ctx context.Context, to ident.BoxID) (p2p.Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, streamOpenTimeout)
	defer cancel()
	s, err := p.cfg.Host.Open(ctx, to, protocolForService(probeService))
	if err != nil {
		return p.cfg.Host.Open(ctx, to, pingProtocol)
	}
	return s, nil
}

// sendProbes sends one probe immediately, and another whenever more bulk data has been sent. It
// returns when the stream breaks or has been idle for probeIdleTimeout.
func (p *P2PNetwork) sendProbes(ctx context.Context, s p2p.Stream, c *pacer) {
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	ended := make(chan struct{})
	go func() { // exits when the stream ends
		defer close(ended)
		readProbeReplies(s, c)
	}()
	defer func() { s.Reset(); <-ended }()
	for zeros := make([]byte, probeSize); ; {
		now := time.Now()
		next, drain := c.recordProbeSent(now)
		s.SetDeadline(now.Add(probeIdleTimeout)) // the write reports any error
		if _, err := s.Write(zeros); err != nil {
			return
		}
		c.markProbingActive()
		if drain > 0 {
			sleepOrWake(ctx, p.uplink.pauseUntilDrained(now, drain), ended)
			continue
		}
		sleepOrWake(ctx, next, ended)
		select {
		case <-ended:
			return
		case <-c.probeNeeded:
		}
	}
}

// readProbeReplies passes probe replies to the pacer until the stream ends or an unsolicited reply
// arrives.
func readProbeReplies(s io.Reader, c *pacer) {
	began := time.Now()
	for b := make([]byte, probeSize); ; {
		if _, err := io.ReadFull(s, b); err != nil {
			return
		}
		now := time.Now()
		arrived := now
		if clock := binary.BigEndian.Uint64(b); clock != 0 {
			arrived = began.Add(time.Duration(clock))
		}
		if !c.handleProbeReply(now, arrived) {
			return
		}
	}
}
