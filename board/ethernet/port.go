// Package ethernet keeps a box on the network by each port that has a cable, whenever port
// and cable come.
package ethernet

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"syscall"

	"github.com/vishvananda/netlink"
)

// Port is a socket for a network cable: on the board, on a card, or in a USB adapter.
type Port struct {
	Name       string // eth1, usb0
	Index      int    // the kernel's; an adapter that is plugged in again has another
	IsUp       bool   // switched on; before that it notices no cable
	HasCarrier bool   // a cable is in it and leads somewhere
}

// ListPorts returns the ports by their names; root is rooted at /
// (linux/Documentation/ABI/testing/sysfs-class-net).
func ListPorts(root fs.FS) (ports []Port) {
	const dir = "sys/class/net"
	all, _ := fs.ReadDir(root, dir) // without it there are none
	for _, e := range all {
		ifaceDir := path.Join(dir, e.Name())
		has := func(name string) bool { _, err := fs.Stat(root, path.Join(ifaceDir, name)); return err == nil }
		readInt := func(name string) int {
			b, _ := fs.ReadFile(root, path.Join(ifaceDir, name)) // what cannot be read is 0, as the carrier of a port that is off
			n, _ := strconv.ParseInt(strings.TrimSpace(string(b)), 0, 32)
			return int(n)
		}
		if !has("device") || has("phy80211") || has("wireless") {
			continue // not of hardware, or a radio
		}
		ports = append(ports, Port{Name: e.Name(), Index: readInt("ifindex"), IsUp: readInt("flags")&syscall.IFF_UP != 0, HasCarrier: readInt("carrier") == 1})
	}
	return ports
}

// SetUp switches a port on.
func SetUp(p Port) error {
	if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: p.Index}}); err != nil {
		return fmt.Errorf("switch on %s: %w", p.Name, err)
	}
	return nil
}
