package addrbook

import (
	"fmt"
	"net/netip"
	"strings"

	"redhen/provision/ident"
)

// Obstacle is what keeps a box from being reached from outside its house.
type Obstacle uint8

// The walls. They travel in signed records and never change.
const (
	ObstacleUnknown        Obstacle = iota // nobody outside has tried yet
	ObstacleNone                           // there is none: it was reached
	ObstacleNoPortMapping                  // the router passes nothing, and answers no requests to
	ObstacleMappingRefused                 // the router refuses to pass a port
	ObstacleCarrierNAT                     // the provider shares one address among many houses
	ObstacleFirewall                       // there is an address of its own, and something lets nobody in
	ObstacleUDPBlocked                     // the network lets no UDP pass
)

// ReachabilityReport is what a member says of itself in its signed record.
type ReachabilityReport struct {
	Obstacle       Obstacle
	ReachableAddrs []netip.AddrPort // where it was reached from outside

	RentedRelays []RentedRelay // at most MaxRentedRelays; of this box only
}

// RentedRelay is a relay that belongs to no circle, and where it is.
type RentedRelay struct {
	Box  ident.BoxID
	Addr netip.AddrPort
}

// String returns it as ParseRentedRelay reads it.
func (r RentedRelay) String() string { return string(r.Box) + "@" + r.Addr.String() }

// ParseRentedRelay reads "NAME@1.2.3.4:4717", as redhen relay prints it.
func ParseRentedRelay(s string) (RentedRelay, error) {
	name, at, _ := strings.Cut(s, "@")
	box, err := ident.ParseBoxID(name)
	if err != nil {
		return RentedRelay{}, fmt.Errorf("relay %q: %w", s, err)
	}
	a, err := netip.ParseAddrPort(at)
	if err != nil || a.Port() == 0 {
		return RentedRelay{}, fmt.Errorf("relay %q: want NAME@ADDRESS:PORT", s)
	}
	return RentedRelay{box, a}, nil
}

// encodedRentedRelay is a Rented in a record.
type encodedRentedRelay struct {
	Box  ident.BoxID `cbor:"1,keyasint"`
	Addr []byte      `cbor:"2,keyasint"`
}

func (r encodedRentedRelay) decode() (out RentedRelay, err error) {
	if _, err := ident.ParseBoxID(string(r.Box)); err != nil {
		return out, err
	}
	if err := out.Addr.UnmarshalBinary(r.Addr); err != nil || !out.Addr.IsValid() || out.Addr.Port() == 0 || out.Addr.Addr().Zone() != "" {
		return out, fmt.Errorf("bad address")
	}
	out.Box = r.Box
	return out, nil
}
