package p2papi

import (
	"io"
	"time"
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
