// Package p2papi declares the types, limits and errors in the interface of [p2p.Host].
//
// A package that only uses a host imports this package instead of p2p, so that its tests link
// neither libp2p nor QUIC.
package p2papi

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"redhen/provision/ident"
)

// MaxMembers is the maximum number of boxes in a circle.
const MaxMembers = 64

// MaxDepartedBoxes is the maximum number of boxes that [p2p.Host.SetDeparted] accepts.
const MaxDepartedBoxes = 1024

// MaxSimulatedOutage is the longest outage that [p2p.Host.SimulateOutage] simulates.
const MaxSimulatedOutage = 2 * time.Minute

var (
	// ErrNoLink indicates that the box is not currently connected. The host keeps reconnecting on
	// its own, and [p2p.Host.Changed] signals when a retry is worthwhile.
	ErrNoLink = errors.New("no link to the box")
	// ErrNotMember indicates that the box is neither a member of the circle nor a box that this one
	// is pairing with.
	ErrNotMember = errors.New("not a member of the circle")
)

// ErrOnlyPublicRelay indicates that a box answers through a public relay, but that no link could be
// opened. Short exchanges are possible over that connection.
var ErrOnlyPublicRelay = fmt.Errorf("only a public relay reaches the box: %w", ErrNoLink)

// Member identifies a box of the circle.
type Member struct {
	Box  ident.BoxID
	Name string // used in logs
}

// LinkState describes how this box is connected to another box.
type LinkState int

const (
	LinkDown    LinkState = iota // no connection
	LinkRelayed                  // connected through a relay
	LinkDirect                   // connected without a relay
)

// String returns "none", "relayed" or "direct".
func (s LinkState) String() string {
	return [...]string{"none", "relayed", "direct"}[s]
}

// LinkStatus is a snapshot of the connection status of one member.
type LinkStatus struct {
	Box            ident.BoxID
	State          LinkState
	RelayBox       ident.BoxID   // the relay, if State is LinkRelayed
	StateChangedAt time.Time     // when the connection was opened or lost; zero if never connected
	SmoothedRTT    time.Duration // smoothed; 0 if not measured
	LastRTT        time.Duration // RTT of the last heartbeat; see [p2p.Host.ForceHeartbeats]
	RemoteAddr     string        // the remote multiaddr

	// UnansweredFor is how long the member has accepted connections without answering a heartbeat.
	// This happens if the member does not know this box, or if it is refusing all boxes because of
	// [p2p.Host.SimulateOutage].
	UnansweredFor time.Duration
}

// PairingTarget identifies a box outside this circle that this box wants to pair with, and the
// addresses and relay through which to dial it.
type PairingTarget struct {
	Box       ident.BoxID
	Addrs     []netip.AddrPort
	RelayBox  ident.BoxID    // empty if there is no relay
	RelayAddr netip.AddrPort // the address of RelayBox
	// ProofKey is the secret that both boxes derive from the ticket. If it is zero, the boxes cannot
	// meet in the Mainline directory.
	ProofKey [32]byte
}

// OpenTicket is a ticket of this box whose holder may want to connect.
type OpenTicket struct {
	ID       string
	ProofKey [32]byte
	Until    time.Time
	Joiner   ident.BoxID // the box that has used the ticket, if any
}
