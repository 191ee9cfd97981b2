package p2papi

import (
	"errors"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/quic-go/quic-go"
)

// Stream is an ordered, encrypted, bidirectional byte stream to another box. Close ends the writing
// side and releases the stream. Reset aborts the stream on both sides.
type Stream interface {
	io.ReadWriteCloser
	CloseWrite() error
	Reset() error
	SetDeadline(time.Time) error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

var _ Stream = network.Stream(nil)

// ProtocolAccess specifies which peers may open streams for a protocol.
type ProtocolAccess int

const (
	// AllowMembers admits only the boxes passed to [p2p.Host.SetMembers].
	AllowMembers ProtocolAccess = iota
	// AllowPairing admits members, the boxes passed to [p2p.Host.ConnectPairingPartner] and, for the period
	// set by [p2p.Host.OpenPairingWindow], unknown peers.
	AllowPairing
	// AllowRelayTenants admits the boxes of the circles that a standalone relay server serves.
	AllowRelayTenants
	// AllowAllRelayClients admits every peer that has connected to a standalone relay server.
	AllowAllRelayClients
	// AllowDeparted admits members and the boxes passed to [p2p.Host.SetDeparted].
	AllowDeparted
	// AllowRentedRelays admits members and known rented relays (relay servers outside the circle).
	// Both kinds of peer forward requests from web visitors on the internet to this box.
	AllowRentedRelays
	// AllowUnlockIdentities admits members, and the unlock identities of members and departed boxes.
	AllowUnlockIdentities
	// AllowLinkPeers admits members and their unlock identities.
	AllowLinkPeers
	// AllowRelayUsers admits the same boxes as AllowRelayTenants, and their unlock identities.
	AllowRelayUsers
)

// QUICConn returns the QUIC connection that carries s. It returns nil if s uses TCP or a relay.
func QUICConn(s Stream) *quic.Conn {
	var conn *quic.Conn
	if ns, ok := s.(network.Stream); ok && ns.Conn().As(&conn) {
		return conn
	}
	return nil
}

// IsOverLink reports whether s uses a connection that counts as a link, rather than a public relay.
func IsOverLink(s Stream) bool {
	n, ok := s.(network.Stream)
	return !ok || !n.Conn().Stat().Limited
}

// IsRemoteReset reports whether err means that the remote box reset the stream, as it does when it
// rejects an unknown peer. A broken connection does not count as a reset.
func IsRemoteReset(err error) bool {
	reset, ok := errors.AsType[*network.StreamError](err)
	return ok && reset.Remote
}
