package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"redhen/images/vmtest/wifilab"
)

// readBoxRadioState stores the regulatory domain and the power-saving state of the box's radio in
// a.
func readBoxRadioState(a *wifilab.Response) error {
	country, err := queryBoxRadio(unix.NL80211_CMD_GET_REG, unix.NL80211_ATTR_REG_ALPHA2)
	if err != nil {
		return err
	}
	saving, err := queryBoxRadio(unix.NL80211_CMD_GET_POWER_SAVE, unix.NL80211_ATTR_PS_STATE)
	a.Country, a.Dozes = country, saving != ""
	return err
}

// queryBoxRadio sends an nl80211 query about the box's radio, and returns one attribute of the
// reply without its trailing zero bytes.
func queryBoxRadio(command uint8, attribute uint16) (string, error) {
	query, err := newBoxRadioAttrs()
	if err != nil {
		return "", err
	}
	replies, err := nl80211Request(command, query, 0)
	if err != nil {
		return "", err
	}
	attrs, err := netlink.UnmarshalAttributes(replies[0].Data)
	if err != nil {
		return "", err
	}
	for _, a := range attrs {
		if a.Type == attribute {
			return strings.TrimRight(string(a.Data), "\x00"), nil
		}
	}
	return "", fmt.Errorf("the answer to %d has no attribute %d", command, attribute)
}

// enablePowerSave enables power saving on the box's radio.
func enablePowerSave() error {
	a, err := newBoxRadioAttrs()
	if err != nil {
		return err
	}
	a.Uint32(unix.NL80211_ATTR_PS_STATE, unix.NL80211_PS_ENABLED)
	_, err = nl80211Request(unix.NL80211_CMD_SET_POWER_SAVE, a, netlink.Acknowledge)
	return err
}

// newBoxRadioAttrs returns an attribute encoder that already holds the interface index of the box's
// radio.
func newBoxRadioAttrs() (*netlink.AttributeEncoder, error) {
	b, err := os.ReadFile("/sys/class/net/wlan0/ifindex") // this sysfs mount shows the box's network namespace
	if err != nil {
		return nil, err
	}
	var index uint32
	if _, err := fmt.Sscan(string(b), &index); err != nil {
		return nil, err
	}
	query := netlink.NewAttributeEncoder()
	query.Uint32(unix.NL80211_ATTR_IFINDEX, index)
	return query, nil
}
