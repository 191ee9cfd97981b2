package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"redhen/images/vmtest/wifilab"
)

// boxRadio asks the kernel about the box's radio.
func boxRadio(a *wifilab.Answer) error {
	country, err := ofBoxRadio(unix.NL80211_CMD_GET_REG, unix.NL80211_ATTR_REG_ALPHA2)
	if err != nil {
		return err
	}
	saving, err := ofBoxRadio(unix.NL80211_CMD_GET_POWER_SAVE, unix.NL80211_ATTR_PS_STATE)
	a.Country, a.Dozes = country, saving != ""
	return err
}

// ofBoxRadio returns one attribute of the answer to a question, without the zeros at its end.
func ofBoxRadio(command uint8, attribute uint16) (string, error) {
	question, err := aboutBoxRadio()
	if err != nil {
		return "", err
	}
	answers, err := request(command, question, 0)
	if err != nil {
		return "", err
	}
	attrs, err := netlink.UnmarshalAttributes(answers[0].Data)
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

// doze has the box's radio save power.
func doze() error {
	a, err := aboutBoxRadio()
	if err != nil {
		return err
	}
	a.Uint32(unix.NL80211_ATTR_PS_STATE, unix.NL80211_PS_ENABLED)
	_, err = request(unix.NL80211_CMD_SET_POWER_SAVE, a, netlink.Acknowledge)
	return err
}

// aboutBoxRadio begins a request that names the box's radio.
func aboutBoxRadio() (*netlink.AttributeEncoder, error) {
	b, err := os.ReadFile("/sys/class/net/wlan0/ifindex") // mounted before the street had a namespace
	if err != nil {
		return nil, err
	}
	var index uint32
	if _, err := fmt.Sscan(string(b), &index); err != nil {
		return nil, err
	}
	question := netlink.NewAttributeEncoder()
	question.Uint32(unix.NL80211_ATTR_IFINDEX, index)
	return question, nil
}
