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
	// probeService answers each marker with as many bytes, of which the first eight say when it
	// came: nanoseconds since some moment, big-endian, never zero.
	probeService = "redhen/marker/1"
	// pingProtocol is libp2p's, and stands in at boxes without probeService. It sends the zeros of a
	// marker back, so a queue on the way back is taken for one on the way there.
	pingProtocol     = "/ipfs/ping/1.0.0"
	probeSize        = 32
	probeIdleTimeout = 10 * time.Second // after the last marker their stream ends
)

// serveProbes serves probeService.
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

// runProbeLoop sends markers to a box whenever bulk goes there, until ctx ends.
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

// sendProbes sends one at once, and one behind further bulk, until the stream breaks or has been idle for long.
func (p *P2PNetwork) sendProbes(ctx context.Context, s p2p.Stream, c *pacer) {
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	ended := make(chan struct{})
	go func() { // ends with the stream
		defer close(ended)
		readProbeReplies(s, c)
	}()
	defer func() { s.Reset(); <-ended }()
	for zeros := make([]byte, probeSize); ; {
		now := time.Now()
		next, drain := c.recordProbeSent(now)
		s.SetDeadline(now.Add(probeIdleTimeout)) // an error shows at the write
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

// readProbeReplies tells the pacer of them until the stream ends, or one comes that nobody asked for.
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
