package wifi

import (
	"github.com/mdlayher/netlink"
	nl80211 "github.com/mdlayher/wifi"
	"golang.org/x/sys/unix"
)

// chipCapabilities is what a radio can do about locks.
type chipCapabilities struct {
	offloadsWPA2, offloadsWPA3 bool // it does the handshake itself
	allowsSupplicantWPA3       bool // it lets wpa_supplicant do that of WPA3; that of WPA2 all do
}

// queryChipCapabilities asks the radio of an interface what it can do.
func queryChipCapabilities(ifindex int) (c chipCapabilities, err error) {
	a := netlink.NewAttributeEncoder()
	a.Uint32(unix.NL80211_ATTR_IFINDEX, uint32(ifindex))
	a.Flag(unix.NL80211_ATTR_SPLIT_WIPHY_DUMP, true)
	attrs, err := a.Encode()
	if err != nil {
		return c, err
	}
	replies, err := queryNL80211(unix.NL80211_CMD_GET_WIPHY, attrs, netlink.Request|netlink.Dump)
	if err != nil {
		return c, err
	}
	for _, m := range replies {
		if err := c.parseReply(m.Data); err != nil {
			return c, err
		}
	}
	return c, nil
}

// parseReply takes in one part of what a radio says of itself.
func (c *chipCapabilities) parseReply(reply []byte) error {
	d, err := netlink.NewAttributeDecoder(reply)
	if err != nil {
		return err
	}
	for d.Next() {
		switch d.Type() {
		case unix.NL80211_ATTR_FEATURE_FLAGS:
			c.allowsSupplicantWPA3 = d.Uint32()&unix.NL80211_FEATURE_SAE != 0
		case unix.NL80211_ATTR_EXT_FEATURES:
			bits := d.Bytes()
			has := func(bit int) bool { return bit/8 < len(bits) && bits[bit/8]&(1<<(bit%8)) != 0 }
			c.offloadsWPA2, c.offloadsWPA3 = has(unix.NL80211_EXT_FEATURE_4WAY_HANDSHAKE_STA_PSK), has(unix.NL80211_EXT_FEATURE_SAE_OFFLOAD)
		}
	}
	return d.Err()
}

// joinMethod is who joins a network.
type joinMethod uint8

const (
	joinUnsupported joinMethod = iota
	joinViaKernel              // it is open
	joinViaChip
	joinViaSupplicant
)

// chooseJoinMethod says who joins a network, and for the chip with what. The offer is zero of a network that
// was not heard; helped is whether wpa_supplicant is there. That of Debian, 2.10, cannot hand the
// password of WPA3 to a chip, which is the one way that those of Raspberry Pis have.
func (c chipCapabilities) chooseJoinMethod(n Network, security Security, offer nl80211.RSNInfo, hasSupplicant bool) (joinMethod, securitySuites) {
	s, chipSupported := selectSuites(offer)
	switch {
	case security == SecurityWPA3 && s.keyManagement != nl80211.RSNAkmSAE:
		return joinUnsupported, s
	case security == SecurityWPA3 && c.offloadsWPA3 && chipSupported:
		return joinViaChip, s
	case security == SecurityWPA3 && !c.allowsSupplicantWPA3:
		return joinUnsupported, s
	case n.Hidden && hasSupplicant:
		return joinViaSupplicant, s
	case security == SecurityOpen:
		return joinViaKernel, s
	case security == SecurityWPA2 && c.offloadsWPA2 && chipSupported:
		return joinViaChip, s
	case hasSupplicant:
		return joinViaSupplicant, s
	}
	return joinUnsupported, s
}
