// Package ethernet keeps a box connected through every Ethernet port that has a cable. Ports and
// cables may be plugged in at any time.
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

// Port is an Ethernet port on the board, on an expansion card or in a USB adapter.
type Port struct {
	Name           string // interface name, such as eth1 or usb0
	InterfaceIndex int    // the kernel's interface index; changes when an adapter is plugged in again
	IsUp           bool   // the interface is up; a port that is down cannot detect a cable
	HasCarrier     bool   // a cable is plugged in and connected at the other end
}

// ListPorts returns the Ethernet ports, sorted by name. root is a file system rooted at /
// (linux/Documentation/ABI/testing/sysfs-class-net).
func ListPorts(root fs.FS) (ports []Port) {
	const dir = "sys/class/net"
	all, _ := fs.ReadDir(root, dir) // without this directory there are no ports
	for _, e := range all {
		ifaceDir := path.Join(dir, e.Name())
		has := func(name string) bool { _, err := fs.Stat(root, path.Join(ifaceDir, name)); return err == nil }
		readInt := func(name string) int {
			b, _ := fs.ReadFile(root, path.Join(ifaceDir, name)) // an unreadable value counts as 0, such as the carrier of a port that is down
			n, _ := strconv.ParseInt(strings.TrimSpace(string(b)), 0, 32)
			return int(n)
		}
		if !has("device") || has("phy80211") || has("wireless") {
			continue // a virtual or Wi-Fi interface
		}
		ports = append(ports, Port{Name: e.Name(), InterfaceIndex: readInt("ifindex"), IsUp: readInt("flags")&syscall.IFF_UP != 0, HasCarrier: readInt("carrier") == 1})
	}
	return ports
}

// BringPortUp brings the port's interface up.
func BringPortUp(p Port) error {
	if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: p.InterfaceIndex}}); err != nil {
		return fmt.Errorf("bring up %s: %w", p.Name, err)
	}
	return nil
}
