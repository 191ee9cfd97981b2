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

// natAwareQUIC wraps the libp2p QUIC transport so that a box behind a symmetric NAT always takes
// the dialling role in a hole punch. Such a NAT uses a different port for each destination, so the
// peer cannot know which port to dial. libp2p itself swaps the roles only at the third attempt,
// seconds later.
type natAwareQUIC struct {
	transport.Transport
	isSymmetricNAT func() bool
}

var (
	_ transport.Transport = (*natAwareQUIC)(nil)
	_ io.Closer           = (*natAwareQUIC)(nil)
)

// newQUICTransport creates the host's QUIC transport. fx, the dependency injection framework of
// libp2p, supplies the arguments.
func (h *Host) newQUICTransport(key crypto.PrivKey, cm *quicreuse.ConnManager, psk pnet.PSK, gater connmgr.ConnectionGater, limits network.ResourceManager) (transport.Transport, error) {
	t, err := newClockIndependentQUIC(key, cm, psk, gater, limits)
	if err != nil {
		return nil, err
	}
	h.extraConns.manager = cm
	return &natAwareQUIC{t, func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.isSymmetricNAT()
	}}, nil
}

// Dial dials the peer. In a QUIC hole punch, libp2p assigns one side the server role, in which Dial
// only sends packets to open the NAT and waits to be dialled. If this box is behind a symmetric
// NAT, the peer cannot know which port to dial, so Dial takes the client role instead.
func (q *natAwareQUIC) Dial(ctx context.Context, to ma.Multiaddr, id peer.ID) (transport.CapableConn, error) {
	if punch, isClient, reason := network.GetSimultaneousConnect(ctx); punch && !isClient && q.isSymmetricNAT() {
		ctx = network.WithSimultaneousConnect(ctx, true, reason)
	}
	return q.Transport.Dial(ctx, to, id)
}

// ListenOrder makes QUIC listen before the transports that share its port.
func (q *natAwareQUIC) ListenOrder() int { return libp2pquic.ListenOrder }

// Close closes the wrapped transport.
func (q *natAwareQUIC) Close() error { return q.Transport.(io.Closer).Close() }
