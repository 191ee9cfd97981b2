package p2ptransport

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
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
	pingProtocol = "/ipfs/ping/1.0.0"
	probeSize    = 32
	// probeIdleTimeout is how long the probe stream and the extra connections stay open after the last
	// probe. It is as long as the wait before they could be dialled again. Older releases end the
	// stream after 20 s.
	probeIdleTimeout = 17 * time.Second

	// probeDatagramSize is the size of a probe that is sent as a datagram. Eight bytes for the arrival
	// time are followed by the number of the probe. While data is striped, each probe is sent both on
	// the stream and as a datagram, and the first reply counts. On the stream alone, one lost packet
	// would delay all probes behind it, which would look like a queue.
	probeDatagramSize = 16
)

// serveProbes answers the delay probes of another box with their arrival times, from which that box
// computes the queueing delay. It is the handler of probeService.
func (p *P2PNetwork) serveProbes(ctx context.Context, _ ident.BoxID, s p2papi.Stream) {
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	for b := make([]byte, probeSize); s.SetDeadline(time.Now().Add(2*probeIdleTimeout)) == nil; {
		if _, err := io.ReadFull(s, b); err != nil {
			return
		}
		binary.BigEndian.PutUint64(b, uint64(time.Since(p.probeEpoch)))
		if _, err := s.Write(b); err != nil {
			return
		}
	}
}

// serveProbeDatagrams answers the delay probes that arrive as datagrams, until conn is closed.
func (p *P2PNetwork) serveProbeDatagrams(conn *quic.Conn) {
	for {
		b, err := conn.ReceiveDatagram(conn.Context())
		if err != nil {
			return
		}
		if len(b) == probeDatagramSize {
			binary.BigEndian.PutUint64(b, uint64(time.Since(p.probeEpoch)))
			conn.SendDatagram(b) // an error is equivalent to a lost datagram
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
			sleep.UntilWoken(ctx, nil, p.uplink.pauseUntilDrained(time.Now(), 0))
			p.sendProbes(ctx, s, c)
			c.resetMeasurements(probingIdle)
			sleep.UntilWoken(ctx, nil, streamReopenDelay)
		} else {
			c.resetMeasurements(probingUnavailable)
			sleep.UntilWoken(ctx, p.cfg.Host.Changed(), unreachableRetryDelay)
			c.resetMeasurements(probingIdle)
		}
	}
}

func (p *P2PNetwork) openProbeStream(ctx context.Context, to ident.BoxID) (p2papi.Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, streamOpenTimeout)
	defer cancel()
	s, err := p.cfg.Host.Open(ctx, to, protocolForService(probeService))
	if err != nil {
		return p.cfg.Host.Open(ctx, to, pingProtocol)
	}
	return s, nil
}

// sendProbes sends one probe immediately, and another whenever more bulk data has been sent. It
// returns when the stream breaks or has been idle for probeIdleTimeout. Data can be striped only
// during this call, because the probes are what keeps the extra connections from causing a queue.
func (p *P2PNetwork) sendProbes(ctx context.Context, s p2papi.Stream, c *pacer) {
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	var wg sync.WaitGroup
	defer wg.Wait()
	stripeCtx, stopStriping := context.WithCancel(ctx)
	defer stopStriping()
	if p2p.QUICConn(s) != nil && p.stripingHost != nil {
		wg.Go(func() { c.stripeSender.Run(stripeCtx) })
	}
	ended := make(chan struct{})
	go func() { // exits when the stream ends
		defer close(ended)
		readProbeReplies(s, c)
	}()
	defer func() { s.Reset(); <-ended }()
	for number, zeros := uint64(0), make([]byte, probeSize); ; number++ {
		now := time.Now()
		next, drain := c.recordProbeSent(now)
		c.stripeSender.SendProbe(binary.BigEndian.AppendUint64(make([]byte, 8, probeDatagramSize), number))
		s.SetDeadline(now.Add(probeIdleTimeout)) // the write reports any error
		if _, err := s.Write(zeros); err != nil {
			return
		}
		c.markProbingActive()
		if drain > 0 {
			sleep.UntilWoken(ctx, ended, p.uplink.pauseUntilDrained(now, drain))
			continue
		}
		sleep.UntilWoken(ctx, ended, next)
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
	for number, b := uint64(0), make([]byte, probeSize); ; number++ {
		if _, err := io.ReadFull(s, b); err != nil {
			return
		}
		now := time.Now()
		arrived := now
		if clock := binary.BigEndian.Uint64(b); clock != 0 {
			arrived = c.epoch.Add(time.Duration(clock))
		}
		if !c.handleProbeReply(number, now, arrived) {
			return
		}
	}
}

// HandleProbeDatagram implements stripe.Pacer.
func (p *pacer) HandleProbeDatagram(reply []byte) {
	if len(reply) == probeDatagramSize {
		arrived := p.epoch.Add(time.Duration(binary.BigEndian.Uint64(reply)))
		p.handleProbeReply(binary.BigEndian.Uint64(reply[8:]), time.Now(), arrived)
	}
}
