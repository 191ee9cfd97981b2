package pair

import (
	"context"
	"net/netip"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
)

// Host is the part of the box's network host that pairing uses. [p2p.Host] implements it.
type Host interface {
	Self() ident.BoxID
	Addrs() []netip.AddrPort
	AddrsOf(ident.BoxID) []netip.AddrPort
	MemberRelays() []ident.BoxID
	PairingRelays() []addrbook.RentedRelay
	DirectoryStatuses() []p2papi.DirectoryStatus

	Handle(protocol string, access p2papi.ProtocolAccess, fn func(context.Context, ident.BoxID, p2papi.Stream))
	OpenPairingWindow(until time.Time)
	SetOpenTickets([]p2papi.OpenTicket)
	RecordRelayedContact(box ident.BoxID, ticketID string)

	ConnectPairingPartner(context.Context, p2papi.PairingTarget) error
	DisconnectPairingPartner(p2papi.PairingTarget)
	WaitForRoute(ctx context.Context, box ident.BoxID, timeout time.Duration)
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2papi.Stream, error)
	IsOverLink(p2papi.Stream) bool
}
