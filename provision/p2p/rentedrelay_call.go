package p2p

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	msmux "github.com/multiformats/go-multistream"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
)

// CallRelay opens a stream of the protocol proto to a relay server and passes it to exchange. It
// dials r.Addr unless the host is already connected to the relay. The relay need not be in use, and
// gains no access to this host. The stream ends when exchange returns or ctx is done. The error
// wraps [errors.ErrUnsupported] if the relay does not know the protocol.
func (h *Host) CallRelay(ctx context.Context, r addrbook.RentedRelay, proto string, exchange func(io.ReadWriter) error) error {
	id, err := peer.Decode(string(r.Box))
	if err != nil {
		return ident.ErrInvalidBoxID
	}
	h.accessPolicy.adjustRelayRequestCount(r.Box, 1)
	defer h.accessPolicy.adjustRelayRequestCount(r.Box, -1)
	if err := h.connectToRelayServer(ctx, peer.AddrInfo{ID: id, Addrs: netaddr.Multiaddrs(r.Addr)}); err != nil {
		return fmt.Errorf("connect to relay at %s: %w", r.Addr, err)
	}
	s, err := h.libp2pHost.NewStream(network.WithNoDial(ctx, proto), id, protocol.ID(proto))
	if err == nil {
		defer s.Reset()
		defer context.AfterFunc(ctx, func() { s.Reset() })()
		err = exchange(s)
	}
	if errors.Is(err, msmux.ErrNotSupported[protocol.ID]{}) {
		return fmt.Errorf("open %s: %w", proto, errors.ErrUnsupported)
	}
	return err
}

// connectToRelayServer connects to a relay server unless there is a connection already.
func (h *Host) connectToRelayServer(ctx context.Context, info peer.AddrInfo) error {
	if h.libp2pHost.Network().Connectedness(info.ID) == network.Connected {
		return nil
	}
	// The callers pace their own attempts, so libp2p's dial backoff is skipped.
	return connectAt(network.WithForceDirectDial(ctx, "relay server"), h.libp2pHost, info.ID, info.Addrs)
}
