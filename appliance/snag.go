package appliance

import (
	"net"
	"net/netip"

	"redhen/appliance/system/firstboot"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
)

// way is what a box knows of its own way to the internet.
type way struct {
	Addressed bool // a network gave it an address, and it is on that now
	Answers   bool // not known to be without internet
	Cabled    bool // a cable leads somewhere
	Radio     bool // there is one
	Air       wifi.State
}

// snag is what keeps this box from reaching anybody: nobody else is to blame then.
func (a *Appliance) snag() firstboot.Snag {
	w := way{Answers: !a.host.Offline(), Cabled: wifi.Cabled(a.cfg.Machine)}
	if a.air != nil {
		w.Air, w.Radio = a.air.State()
	}
	if a.cfg.Underlay != nil {
		w.Addressed = true // a simulated network does not depend on this machine's interfaces
	} else if on, err := net.Interfaces(); err == nil {
		for _, i := range on {
			w.Addressed = w.Addressed || addressed(i)
		}
	}
	return w.snag()
}

func (w way) snag() firstboot.Snag {
	switch {
	case w.Addressed && w.Answers:
		return firstboot.Snag{}
	case w.Addressed:
		return firstboot.Snag{Key: "snag.internet"}
	case w.Cabled:
		return firstboot.Snag{Key: "snag.address"}
	case w.Air.Link.SSID != "":
		return firstboot.Snag{Key: "snag.address.wifi", About: []any{"name", w.Air.Link.SSID}}
	case w.Air.Trouble != wifi.None:
		return firstboot.Snag{Key: "wifi.trouble." + string(w.Air.Trouble), About: []any{"name", w.Air.Network}}
	case w.Radio:
		return firstboot.Snag{Key: "snag.cable.wifi"}
	}
	return firstboot.Snag{Key: "snag.cable"}
}

// addressed reports whether an interface leads to a network that gave it an address. One
// whose cable was pulled keeps that, but does not run.
func addressed(i net.Interface) bool {
	const on = net.FlagUp | net.FlagRunning
	addrs, err := i.Addrs()
	if err != nil || i.Flags&on != on || i.Flags&net.FlagLoopback != 0 {
		return false
	}
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() && p.Addr() != ownPlace {
			return true
		}
	}
	return false
}

// ownPlace is where the box is on the network that it opens itself.
var ownPlace = netip.MustParseAddr(hotspot.Address)
