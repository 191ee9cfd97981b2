package p2p

import (
	"context"
	"io"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/core/transport"
	libp2pquic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
)

// natAwareQUIC is libp2p's QUIC, but where our router gives every destination another port
// we are never the side of a punch that waits to be dialled: nobody can know the port.
// libp2p's own turn of the sides comes at the third try, seconds later.
type natAwareQUIC struct {
	transport.Transport
	isSymmetricNAT func() bool
}

var (
	_ transport.Transport = (*natAwareQUIC)(nil)
	_ io.Closer           = (*natAwareQUIC)(nil)
)

// newQUICTransport makes the transport; fx, which libp2p is put together by, knows what to pass.
func (h *Host) newQUICTransport(key crypto.PrivKey, cm *quicreuse.ConnManager, psk pnet.PSK, gater connmgr.ConnectionGater, limits network.ResourceManager) (transport.Transport, error) {
	t, err := newClockIndependentQUIC(key, cm, psk, gater, limits)
	if err != nil {
		return nil, err
	}
	return &natAwareQUIC{t, func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.isSymmetricNAT()
	}}, nil
}

// Dial dials, or opens the NAT and waits to be dialled, as a punch has it.
func (q *natAwareQUIC) Dial(ctx context.Context, to ma.Multiaddr, id peer.ID) (transport.CapableConn, error) {
	if punch, isClient, reason := network.GetSimultaneousConnect(ctx); punch && !isClient && q.isSymmetricNAT() {
		ctx = network.WithSimultaneousConnect(ctx, true, reason)
	}
	return q.Transport.Dial(ctx, to, id)
}

// ListenOrder puts QUIC before what shares its port.
func (q *natAwareQUIC) ListenOrder() int { return libp2pquic.ListenOrder }

// Close ends all connections.
func (q *natAwareQUIC) Close() error { return q.Transport.(io.Closer).Close() }
