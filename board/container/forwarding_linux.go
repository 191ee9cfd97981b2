package container

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The kernel forwards a packet if forwarding is on for the interface at which it arrives. Programs
// thus need it on their own interfaces and, for the replies, on the machine's uplinks.
//
// The machine-wide setting belongs to the administrator and is never written. Docker sets its DROP
// policy only if it finds that setting off, and its containers depend on it from then on.

const (
	forwardingSetting = "/proc/sys/net/ipv4/ip_forward"
	// uplinkTable exists while this package has turned forwarding on for an uplink. It keeps that
	// uplink from opening connections through the machine.
	uplinkTable = "redhen-uplinks"
	// iptablesInterval is how often iptables is checked, which costs up to four processes.
	iptablesInterval = 3 * time.Second
)

// forwarding serializes the changes that all networks share.
var forwarding struct {
	mu                sync.Mutex
	iptablesCheckedAt time.Time
}

// keepForwarding repairs what other software does to forwarding, until the network is closed.
func (n *Network) keepForwarding() {
	for tick := time.Tick(time.Second); ; {
		select {
		case <-n.ctx.Done():
			return
		case <-tick:
			enableForwarding() // the next tick tries again
		}
	}
}

// enableForwarding makes the machine forward the packets of programs, and no others than before.
// The caller's network must have its interfaces, or [disableForwarding] could undo the work.
func enableForwarding() error {
	forwarding.mu.Lock()
	defer forwarding.mu.Unlock()
	if time.Since(forwarding.iptablesCheckedAt) >= iptablesInterval {
		addIptablesRules() // without them a program lacks the internet until the next check, but is isolated
		forwarding.iptablesCheckedAt = time.Now()
	}
	if isRouter() {
		return releaseUplinks()
	}
	return claimUplinks()
}

// disableForwarding undoes [enableForwarding], unless a program still has an interface.
func disableForwarding() error {
	forwarding.mu.Lock()
	defer forwarding.mu.Unlock()
	interfaces, err := net.Interfaces()
	if err != nil || slices.ContainsFunc(interfaces, func(i net.Interface) bool { return strings.HasPrefix(i.Name, linkPrefix) }) {
		return err
	}
	forwarding.iptablesCheckedAt = time.Time{}
	return errors.Join(releaseUplinks(), removeIptablesRules())
}

// isRouter reports whether the administrator, or software such as Docker, has turned forwarding on
// for all interfaces.
func isRouter() bool { return readText(forwardingSetting) == "1" }

func forwardingSettingOf(link string) string {
	return "/proc/sys/net/ipv4/conf/" + link + "/forwarding"
}

// claimUplinks turns forwarding on for the uplinks that lack it. It records and guards them first.
func claimUplinks() error {
	uplinks, err := listUplinks()
	if err != nil {
		return err
	}
	uplinks = slices.DeleteFunc(uplinks, func(i net.Interface) bool { return readText(forwardingSettingOf(i.Name)) != "0" })
	claimed := readClaimedUplinks()
	isGuarded := len(claimed) == 0 || hasTable(uplinkTable)
	if len(uplinks) == 0 && isGuarded {
		return nil
	}
	for _, uplink := range uplinks {
		if !slices.Contains(claimed, uplink.Index) {
			claimed = append(claimed, uplink.Index)
		}
	}
	if err := errors.Join(writeClaimedUplinks(claimed), guardUplinks(claimed)); err != nil {
		return err
	}
	for _, uplink := range uplinks {
		err = errors.Join(err, ignoreMissing(writeText(forwardingSettingOf(uplink.Name), "1")))
	}
	return err
}

// releaseUplinks undoes [claimUplinks]. On a router, the uplinks keep forwarding.
func releaseUplinks() error {
	claimed := readClaimedUplinks()
	if len(claimed) == 0 {
		return nil
	}
	for _, index := range claimed {
		link, err := netlink.LinkByIndex(index)
		if _, isGone := errors.AsType[netlink.LinkNotFoundError](err); isGone {
			continue
		} else if err != nil {
			return err
		}
		if err := followMachineSetting(link.Attrs().Name); err != nil {
			return err
		}
	}
	if err := removeTable(uplinkTable); err != nil {
		return err
	}
	return ignoreMissing(os.Remove(claimedUplinksPath()))
}

// followMachineSetting gives an interface the machine-wide setting, also if that changes meanwhile.
func followMachineSetting(link string) error {
	for written := ""; ; {
		value := readText(forwardingSetting)
		if value == written {
			return nil
		}
		if err := writeText(forwardingSettingOf(link), value); err != nil {
			return ignoreMissing(err)
		}
		written = value
	}
}

// listUplinks returns the interfaces that have a route to the internet or through a router.
func listUplinks() ([]net.Interface, error) {
	// The filter selects all tables. If a change interrupts the listing, the next tick finds the rest.
	routes, err := netlink.RouteListFiltered(unix.AF_INET, &netlink.Route{}, netlink.RT_FILTER_TABLE)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil, fmt.Errorf("list routes: %w", err)
	}
	isUplink := map[int]bool{}
	for _, route := range routes {
		if route.Type == unix.RTN_UNICAST && leadsBeyondAttachedNetwork(route) {
			isUplink[route.LinkIndex] = true
		}
		for _, hop := range route.MultiPath {
			isUplink[hop.LinkIndex] = true
		}
	}
	interfaces, err := net.Interfaces()
	return slices.DeleteFunc(interfaces, func(i net.Interface) bool { return !isUplink[i.Index] }), err
}

func leadsBeyondAttachedNetwork(route netlink.Route) bool {
	if route.Gw != nil || route.Dst == nil {
		return true
	}
	bits, _ := route.Dst.Mask.Size()
	return bits < 8 // such as a VPN's 0.0.0.0/1
}

// guardUplinks drops what the uplinks would not have forwarded before. Replies pass, so the containers
// of a Docker that has just started need not wait for [releaseUplinks].
func guardUplinks(indexes []int) error {
	t := newTransaction(uplinkTable)
	t.chain("forward", nftables.ChainHookForward, nftables.ChainPriorityFilter)
	t.add(matchState(expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED), verdict(expr.VerdictAccept))
	for _, index := range indexes {
		arrives := matchMeta(expr.MetaKeyIIF, binary.NativeEndian.AppendUint32(nil, uint32(index))...)
		t.add(matchMeta(expr.MetaKeyNFPROTO, unix.NFPROTO_IPV4), arrives, verdict(expr.VerdictDrop))
	}
	return t.commit()
}

// claimedUplinksPath returns the file with the indexes of the uplinks that [claimUplinks] has changed.
// It outlives a crash and a flushed firewall. Each network namespace has its own.
func claimedUplinksPath() string {
	var namespace unix.Stat_t
	unix.Stat(threadNamespacePath, &namespace) // without /proc, no network can be created
	return fmt.Sprintf("%s/uplinks-%d.json", runRoot, namespace.Ino)
}

func readClaimedUplinks() (indexes []int) {
	json.Unmarshal([]byte(readText(claimedUplinksPath())), &indexes) // a missing file lists none
	return indexes
}

func writeClaimedUplinks(indexes []int) error {
	path := claimedUplinksPath()
	text, _ := json.Marshal(indexes) // numbers always encode
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
