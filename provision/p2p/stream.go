package p2p

import (
	"errors"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/quic-go/quic-go"
)

var _ Stream = network.Stream(nil)

// QUICConn returns the QUIC connection that carries s. It returns nil if s uses TCP or a relay.
func QUICConn(s Stream) *quic.Conn {
	var conn *quic.Conn
	if ns, ok := s.(network.Stream); ok && ns.Conn().As(&conn) {
		return conn
	}
	return nil
}

// IsOverLink reports whether s uses a connection that counts as a link, rather than a public relay.
func (*Host) IsOverLink(s Stream) bool {
	n, ok := s.(network.Stream)
	return !ok || !n.Conn().Stat().Limited
}

// IsRemoteReset reports whether err means that the remote box reset the stream, as it does when it
// rejects an unknown peer. A broken connection does not count as a reset.
func (*Host) IsRemoteReset(err error) bool {
	reset, ok := errors.AsType[*network.StreamError](err)
	return ok && reset.Remote
}
