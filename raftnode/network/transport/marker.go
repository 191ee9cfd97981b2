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
	// markerService answers each marker with as many bytes, of which the first eight say when it
	// came: nanoseconds since some moment, big-endian, never zero.
	markerService = "redhen/marker/1"
	// pingProtocol is libp2p's, and stands in at boxes without markerService. It sends the zeros of a
	// marker back, so a queue on the way back is taken for one on the way there.
	pingProtocol = "/ipfs/ping/1.0.0"
	markerBytes  = 32
	markersFor   = 10 * time.Second // after the last marker their stream ends
)

// answerMarkers serves markerService.
func answerMarkers(ctx context.Context, _ ident.BoxID, s p2p.Stream) {
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	began := time.Now().Add(-time.Second)
	for b := make([]byte, markerBytes); s.SetDeadline(time.Now().Add(2*markersFor)) == nil; {
		if _, err := io.ReadFull(s, b); err != nil {
			return
		}
		binary.BigEndian.PutUint64(b, uint64(time.Since(began)))
		if _, err := s.Write(b); err != nil {
			return
		}
	}
}

// keepMarking sends markers to a box whenever bulk goes there, until ctx ends.
func (p *Peers) keepMarking(ctx context.Context, to ident.BoxID, c *pacer) {
	defer c.begin(blind)
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wanted:
		}
		if s, err := p.openMarkers(ctx, to); err == nil {
			rest(ctx, p.uplink.drain(time.Now(), 0), nil)
			p.sendMarkers(ctx, s, c)
			c.begin(resting)
			rest(ctx, reopenAfter, nil)
		} else {
			c.begin(blind)
			rest(ctx, lookAgain, p.cfg.Host.Changed())
			c.begin(resting)
		}
	}
}

func (p *Peers) openMarkers(ctx context.Context, to ident.BoxID) (p2p.Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, openPatience)
	defer cancel()
	s, err := p.cfg.Host.Open(ctx, to, protocolOf(markerService))
	if err != nil {
		return p.cfg.Host.Open(ctx, to, pingProtocol)
	}
	return s, nil
}

// sendMarkers sends one at once, and one behind further bulk, until the stream breaks or has been idle for long.
func (p *Peers) sendMarkers(ctx context.Context, s p2p.Stream, c *pacer) {
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	ended := make(chan struct{})
	go func() { // ends with the stream
		defer close(ended)
		readAnswers(s, c)
	}()
	defer func() { s.Reset(); <-ended }()
	for zeros := make([]byte, markerBytes); ; {
		now := time.Now()
		next, drain := c.mark(now)
		s.SetDeadline(now.Add(markersFor)) // an error shows at the write
		if _, err := s.Write(zeros); err != nil {
			return
		}
		c.see()
		if drain > 0 {
			rest(ctx, p.uplink.drain(now, drain), ended)
			continue
		}
		rest(ctx, next, ended)
		select {
		case <-ended:
			return
		case <-c.wanted:
		}
	}
}

// readAnswers tells the pacer of them until the stream ends, or one comes that nobody asked for.
func readAnswers(s io.Reader, c *pacer) {
	began := time.Now()
	for b := make([]byte, markerBytes); ; {
		if _, err := io.ReadFull(s, b); err != nil {
			return
		}
		now := time.Now()
		arrived := now
		if clock := binary.BigEndian.Uint64(b); clock != 0 {
			arrived = began.Add(time.Duration(clock))
		}
		if !c.answered(now, arrived) {
			return
		}
	}
}
