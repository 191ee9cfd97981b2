package p2ptransport

import (
	"context"
	"sync"

	"github.com/quic-go/quic-go"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/stripe"
)

// stripedProtocol carries a stream to any service in the format of package stripe.
const stripedProtocol = "/redhen/striped/1"

// stripingHost is a [Host] that can open extra QUIC connections. On other hosts, streams are never
// striped.
type stripingHost interface {
	Supports(box ident.BoxID, protocol string) bool
	DialExtraConn(ctx context.Context, to ident.BoxID, link *quic.Conn) (*quic.Conn, error)
	HandleExtraConns(fn func(from ident.BoxID, conn *quic.Conn))
}

// openStream opens a striped stream if ctx allows that and the other box supports it. Otherwise it
// opens a plain stream.
func (p *P2PNetwork) openStream(ctx context.Context, to ident.BoxID, service string) (p2papi.Stream, error) {
	h, plain := p.stripingHost, protocolForService(service)
	if h == nil || !transport.IsStripingAllowed(ctx) || !h.Supports(to, stripedProtocol) || !h.Supports(to, plain) {
		return p.cfg.Host.Open(ctx, to, plain)
	}
	main, err := p.cfg.Host.Open(ctx, to, stripedProtocol)
	if err != nil {
		return p.cfg.Host.Open(ctx, to, plain) // the box may just have gone back to an older release
	}
	s, err := p.stripedStreams.Open(main, to, service, p.pacerFor(to).stripeSender)
	if err != nil {
		main.Reset()
		return nil, err
	}
	return s, nil
}

// serveStripedStream passes a striped stream to the handler of its service.
func (p *P2PNetwork) serveStripedStream(ctx context.Context, from ident.BoxID, main p2papi.Stream) {
	s, service, err := p.stripedStreams.Accept(main, from, p.pacerFor(from).stripeSender)
	if err != nil {
		main.Reset()
		return
	}
	p.mu.Lock()
	handler := p.handlers[service]
	p.mu.Unlock()
	if handler == nil {
		s.Reset()
		return
	}
	handler(ctx, from, s)
}

// serveExtraConn receives striped data and answers delay probes until conn is closed.
func (p *P2PNetwork) serveExtraConn(from ident.BoxID, conn *quic.Conn) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { p.serveProbeDatagrams(conn) })
	p.stripedStreams.ServeConn(from, conn)
}

func (p *P2PNetwork) newStripeSender(to ident.BoxID, c *pacer) *stripe.Sender {
	return stripe.NewSender(func(ctx context.Context, link *quic.Conn) (*quic.Conn, error) {
		return p.stripingHost.DialExtraConn(ctx, to, link)
	}, c)
}
