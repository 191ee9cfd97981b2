package container

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// firstSourcePort is above the ports that the box uses. Masquerading keeps a source port, so a program
// could otherwise receive packets that are meant for the box.
const firstSourcePort = 61000

// blockedPrefixes returns the destinations that the program must not reach: those that are not
// public, the networks and routers to which the box is attached, and the house's public addresses.
func (n *Network) blockedPrefixes() ([]netip.Prefix, error) {
	blocked := nonPublicPrefixes()
	add := func(ip net.IP, bits int) {
		if a, ok := netip.AddrFromSlice(ip.To4()); ok && isPublic(a) {
			blocked = append(blocked, netip.PrefixFrom(a, bits).Masked())
		}
	}
	routes, err := netlink.RouteListFiltered(unix.AF_INET, &netlink.Route{}, netlink.RT_FILTER_TABLE) // all tables
	for _, route := range routes {
		if add(route.Gw, 32); route.Gw == nil && route.Dst != nil {
			if bits, _ := route.Dst.Mask.Size(); bits >= 8 { // a shorter one is a route to the internet
				add(route.Dst.IP, bits)
			}
		}
	}
	if n.cfg.HouseAddrs != nil {
		for _, a := range n.cfg.HouseAddrs() {
			add(a.AsSlice(), 32)
		}
	}
	slices.SortFunc(blocked, netip.Prefix.Compare)
	return slices.Compact(blocked), err
}

// connectionLimit returns how full the kernel's connection table may be for programs to connect. The
// box needs the rest, because a full table drops its own new connections. Tests replace the function.
var connectionLimit = func() int64 { return readNumber("/proc/sys/net/netfilter/nf_conntrack_max") / 2 }

// isConnectionTableFull is polled, because the Pi's kernel lacks the "ct count" match.
func isConnectionTableFull() bool {
	return readNumber("/proc/sys/net/netfilter/nf_conntrack_count") > connectionLimit()
}

// rule is a sequence of matches and actions.
type rule = []expr.Any

// writeRules sets the firewall of one network, in one transaction. If isFull is set, the program
// keeps its connections but gets no new ones.
func writeRules(link string, addr netip.Addr, blocked []netip.Prefix, isFull bool) error {
	const sourceOffset, destinationOffset = 12, 16
	const sourcePortOffset, destinationPortOffset, smtpPort = 0, 2, 25
	from, to := matchInterface(expr.MetaKeyIIFNAME, link+"\x00"), matchInterface(expr.MetaKeyOIFNAME, link+"\x00")
	isIPv4, isTCP := matchMeta(expr.MetaKeyNFPROTO, unix.NFPROTO_IPV4), matchMeta(expr.MetaKeyL4PROTO, unix.IPPROTO_TCP)
	isUDP := matchMeta(expr.MetaKeyL4PROTO, unix.IPPROTO_UDP)
	isOwn := slices.Concat(isIPv4, matchAddr(sourceOffset, netip.PrefixFrom(addr, 32)))
	isKnown := matchState(expr.CtStateBitESTABLISHED | expr.CtStateBitRELATED)
	accept, drop := verdict(expr.VerdictAccept), verdict(expr.VerdictDrop)
	refuse := rule{&expr.Verdict{Kind: expr.VerdictGoto, Chain: "refuse"}}

	t := newTransaction(link)
	t.chain("refuse", nil, nil)
	t.add(isTCP, rule{&expr.Reject{Type: unix.NFT_REJECT_TCP_RST}})
	t.add(rule{&expr.Reject{Type: unix.NFT_REJECT_ICMPX_UNREACH, Code: unix.NFT_REJECT_ICMPX_ADMIN_PROHIBITED}})

	t.chain("source", nftables.ChainHookPrerouting, nftables.ChainPriorityRaw)
	t.add(from, isOwn, accept)
	t.add(from, drop)

	t.chain("input", nftables.ChainHookInput, nftables.ChainPriorityFilter)
	t.add(from, refuse)

	t.chain("outbound", nil, nil)
	for _, p := range blocked {
		t.add(isIPv4, matchAddr(destinationOffset, p), refuse)
	}
	t.add(isTCP, matchPort(destinationPortOffset, expr.CmpOpEq, smtpPort), refuse)
	t.add(isKnown, accept)
	if isFull {
		t.add(refuse)
	}
	t.add(matchPort(sourcePortOffset, expr.CmpOpLt, firstSourcePort), refuse)
	t.add(matchState(expr.CtStateBitINVALID), drop)
	// The connection tables of the box and of the home router are small.
	t.add(rule{&expr.Limit{Type: expr.LimitTypePkts, Over: true, Rate: 20, Unit: expr.LimitTimeSecond, Burst: 500}}, drop)
	t.add(isTCP, accept)
	t.add(isUDP, accept)
	t.add(refuse)

	t.chain("forward", nftables.ChainHookForward, nftables.ChainPriorityFilter)
	t.add(from, rule{&expr.Verdict{Kind: expr.VerdictGoto, Chain: "outbound"}})
	t.add(to, isKnown, accept)
	t.add(to, drop)

	t.chain("nat", nftables.ChainHookPostrouting, nftables.ChainPriorityNATSource)
	t.add(isOwn, rule{&expr.Masq{}})
	return t.commit()
}

// hasTable is false for a table that other software has deleted, and after an error.
func hasTable(name string) bool {
	var conn nftables.Conn
	_, err := conn.ListTableOfFamily(name, nftables.TableFamilyINet)
	return err == nil
}

// removeTable removes a table if it exists.
func removeTable(name string) error {
	var conn nftables.Conn
	table, err := conn.ListTableOfFamily(name, nftables.TableFamilyINet)
	if errors.Is(err, unix.EPROTONOSUPPORT) || errors.Is(err, unix.EINVAL) {
		return nil // the kernel has no nftables, so it has no rules
	} else if err == nil {
		conn.DelTable(table)
		err = conn.Flush()
	}
	if ignoreMissing(err) != nil {
		return fmt.Errorf("remove firewall table %s: %w", name, err)
	}
	return nil
}

// transaction replaces the rules of one table.
type transaction struct {
	conn    *nftables.Conn
	table   *nftables.Table
	current *nftables.Chain
}

func newTransaction(table string) *transaction {
	t := &transaction{conn: new(nftables.Conn), table: &nftables.Table{Name: table, Family: nftables.TableFamilyINet}}
	t.conn.FlushTable(t.conn.AddTable(t.table))
	return t
}

// chain begins a chain. Without a hook, only other chains lead to it.
func (t *transaction) chain(name string, hook *nftables.ChainHook, priority *nftables.ChainPriority) {
	t.current = &nftables.Chain{Table: t.table, Name: name, Hooknum: hook, Priority: priority}
	if priority == nftables.ChainPriorityNATSource {
		t.current.Type = nftables.ChainTypeNAT
	} else if hook != nil {
		t.current.Type = nftables.ChainTypeFilter
	}
	t.conn.AddChain(t.current)
}

func (t *transaction) add(parts ...rule) {
	t.conn.AddRule(&nftables.Rule{Table: t.table, Chain: t.current, Exprs: slices.Concat(parts...)})
}

func (t *transaction) commit() error {
	if err := t.conn.Flush(); err != nil {
		return fmt.Errorf("write firewall table %s: %w", t.table.Name, err)
	}
	return nil
}

func verdict(kind expr.VerdictKind) rule { return rule{&expr.Verdict{Kind: kind}} }
func equals(data ...byte) expr.Any       { return &expr.Cmp{Register: 1, Data: data} }

func masked(mask []byte) expr.Any {
	return &expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: mask, Xor: make([]byte, 4)}
}

func matchMeta(key expr.MetaKey, value ...byte) rule {
	return rule{&expr.Meta{Key: key, Register: 1}, equals(value...)}
}

func matchInterface(key expr.MetaKey, prefix string) rule { return matchMeta(key, []byte(prefix)...) }

// matchAddr matches the address at an offset in the IPv4 header.
func matchAddr(offset uint32, p netip.Prefix) rule {
	load := &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: 4}
	return rule{load, masked(net.CIDRMask(p.Bits(), 32)), equals(p.Addr().AsSlice()...)}
}

// matchPort compares the port at an offset in the TCP or UDP header.
func matchPort(offset uint32, op expr.CmpOp, port uint16) rule {
	load := &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2}
	return rule{load, &expr.Cmp{Op: op, Register: 1, Data: binary.BigEndian.AppendUint16(nil, port)}}
}

// matchState matches a packet whose connection is in one of the states.
func matchState(states uint32) rule {
	isNonzero := &expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: make([]byte, 4)}
	return rule{&expr.Ct{Key: expr.CtKeySTATE, Register: 1}, masked(binary.NativeEndian.AppendUint32(nil, states)), isNonzero}
}
