//go:build linux

package wifi

import (
	"github.com/mdlayher/netlink"
	nl80211 "github.com/mdlayher/wifi"
	"golang.org/x/sys/unix"
)

// chipCapabilities describes which WPA handshakes a Wi-Fi chip supports.
type chipCapabilities struct {
	offloadsWPA2, offloadsWPA3 bool // the chip performs the handshake itself
	allowsSupplicantWPA3       bool // wpa_supplicant can do the WPA3 handshake; all chips allow that for WPA2
}

// queryChipCapabilities asks the kernel for the capabilities of an interface's Wi-Fi chip.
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
		if err := c.parseNL80211Reply(m.Data); err != nil {
			return c, err
		}
	}
	return c, nil
}

// parseNL80211Reply updates c from one nl80211 message of the chip's description.
func (c *chipCapabilities) parseNL80211Reply(reply []byte) error {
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

// joinMethod says which component performs the handshake when the box joins a network.
type joinMethod uint8

const (
	joinUnsupported joinMethod = iota
	joinViaKernel              // for an open network, which needs no handshake
	joinViaChip
	joinViaSupplicant
)

// chooseJoinMethod decides how to join a network, and returns the security suites to use if the
// chip performs the handshake. The parameter offer is the RSN element that the network advertises,
// and is zero if the network did not appear in a scan. The parameter hasSupplicant says whether
// wpa_supplicant is installed. The method is joinUnsupported if it cannot perform the handshake h.
//
// Debian's wpa_supplicant 2.10 cannot pass a WPA3 password to the chip, and that is the only way in
// which Raspberry Pi chips support WPA3.
func (c chipCapabilities) chooseJoinMethod(n Network, security Security, offer nl80211.RSNInfo, hasSupplicant bool, h Handshake) (joinMethod, securitySuites) {
	s, chipSupported := selectSuites(offer)
	inChip := h == HandshakeInChip
	switch {
	case security == SecurityOpen && n.Hidden && hasSupplicant:
		return joinViaSupplicant, s
	case security == SecurityOpen:
		return joinViaKernel, s
	case security == SecurityWPA3 && s.keyManagement != nl80211.RSNAkmSAE:
	case !inChip && hasSupplicant && (security == SecurityWPA2 || c.allowsSupplicantWPA3):
		return joinViaSupplicant, s
	case inChip && security == SecurityWPA2 && c.offloadsWPA2 && n.Hidden && hasSupplicant:
		return joinViaSupplicant, s // wpa_supplicant finds the network and passes the key to the chip
	case inChip && chipSupported && (security == SecurityWPA2 && c.offloadsWPA2 || security == SecurityWPA3 && c.offloadsWPA3):
		return joinViaChip, s
	}
	return joinUnsupported, s
}
