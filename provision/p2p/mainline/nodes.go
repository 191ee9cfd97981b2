package mainline

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"net/netip"
	"slices"
	"time"

	"redhen/provision/p2p/mainline/krpc"
)

const (
	wantedNodeCount = 100
	maxTableSize    = 200 // leaves room for nodes from [Client.AddNodes] that have yet to answer
	maxFailures     = 2   // a node is forgotten after this many unanswered queries in a row

	// A Linux router forgets a flow 30 s after a single query, and 120 to 180 s after the last of
	// several (nf_conntrack_udp_timeout and nf_conntrack_udp_timeout_stream).
	singleQueryFlowTTL = 35 * time.Second
	repeatedFlowTTL    = 185 * time.Second
)

// specialPrefixes are the IPv4 ranges that are not routed on the internet (RFC 6890), apart from
// those that [netip.Addr] recognises.
var specialPrefixes = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("100.64.0.0/10"),
	netip.MustParsePrefix("192.0.0.0/24"),
	netip.MustParsePrefix("192.0.2.0/24"),
	netip.MustParsePrefix("192.88.99.0/24"),
	netip.MustParsePrefix("198.18.0.0/15"),
	netip.MustParsePrefix("198.51.100.0/24"),
	netip.MustParsePrefix("203.0.113.0/24"),
	netip.MustParsePrefix("240.0.0.0/4"),
}

func isPublicIPv4(ip netip.Addr) bool {
	return ip.Is4() && ip.IsGlobalUnicast() && !ip.IsPrivate() &&
		!slices.ContainsFunc(specialPrefixes, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// isContactable reports whether an address from a DHT node may be queried. Ports below 1024 belong
// to other services, such as DNS.
func isContactable(a netip.AddrPort) bool { return isPublicIPv4(a.Addr()) && a.Port() >= 1024 }

// subnet returns the /24 network of an address. One operator is assumed to control all of it.
func subnet(a netip.AddrPort) netip.Prefix { return netip.PrefixFrom(a.Addr(), 24).Masked() }

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

func randomID() (id krpc.ID) {
	rand.Read(id[:])
	return id
}

// newClientID returns a random ID that ends in a checksum. libtorrent lists the sender of a put as
// a node even if it is read-only. The checksum lets lookups skip such entries, which never answer.
func newClientID() krpc.ID { return withChecksum(randomID()) }

func isClientID(id krpc.ID) bool { return id == withChecksum(id) }

func withChecksum(id krpc.ID) krpc.ID {
	sum := sha256.Sum256(id[:16])
	copy(id[16:], sum[:])
	return id
}

// rememberedNode is an entry of a [nodeTable].
type rememberedNode struct {
	krpc.Node
	hasAnswered bool // since the client was created; the ID is unknown until then
	failures    int
	askedAt     time.Time
	flowExpires time.Time // when the router has probably forgotten the flow to this node
}

// rank is 0 for a node that answered its last query, and higher for less promising nodes.
func (n *rememberedNode) rank() int {
	if n.hasAnswered {
		return 2 * n.failures
	}
	return 2*n.failures + 1
}

// nodeTable holds the nodes at which lookups start, at most one for each subnet. All of them report
// the sender's address. A node stays for as long as it answers, because a node that has been online
// for long is likely to remain so, and because other nodes then cannot flush the table.
type nodeTable []*rememberedNode

func (t nodeTable) find(addr netip.AddrPort) *rememberedNode {
	if i := slices.IndexFunc(t, func(n *rememberedNode) bool { return n.Addr == addr }); i >= 0 {
		return t[i]
	}
	return nil
}

func (t nodeTable) accepts(addr netip.AddrPort) bool {
	network := subnet(addr)
	return isContactable(addr) && !slices.ContainsFunc(t, func(n *rememberedNode) bool { return network.Contains(n.Addr.Addr()) })
}

func (t nodeTable) bestFirst() nodeTable {
	return slices.SortedStableFunc(slices.Values(t), func(a, b *rememberedNode) int { return a.rank() - b.rank() })
}

// leastRecentlyAsked returns up to count nodes, preferring those that answer.
func (t nodeTable) leastRecentlyAsked(count int) nodeTable {
	return slices.SortedStableFunc(slices.Values(t), func(a, b *rememberedNode) int {
		return cmp.Or(a.rank()-b.rank(), a.askedAt.Compare(b.askedAt))
	})[:min(len(t), count)]
}

func (t nodeTable) addrs() (addrs []netip.AddrPort) {
	for _, n := range t {
		addrs = append(addrs, n.Addr)
	}
	return addrs
}

func (t nodeTable) goodCount() (count int) {
	for _, n := range t {
		if n.rank() == 0 {
			count++
		}
	}
	return count
}

func (t nodeTable) recordQuery(addr netip.AddrPort) {
	if n := t.find(addr); n != nil {
		n.recordQuery()
	}
}

func (n *rememberedNode) recordQuery() {
	ttl := singleQueryFlowTTL
	if n.askedAt = time.Now(); n.askedAt.Before(n.flowExpires) {
		ttl = repeatedFlowTTL
	}
	n.flowExpires = n.askedAt.Add(ttl)
}

// forgetFlows records that the router has a new address, and so has lost all flows except those
// that the last few queries have opened.
func (t nodeTable) forgetFlows() {
	for _, n := range t {
		n.flowExpires = time.Time{}
		if time.Since(n.askedAt) < 2*maxPatience {
			n.flowExpires = n.askedAt.Add(singleQueryFlowTTL)
		}
	}
}

func (t *nodeTable) recordAnswer(node krpc.Node) {
	if n := t.find(node.Addr); n != nil {
		n.ID, n.hasAnswered, n.failures = node.ID, true, 0
	} else if t.goodCount() < wantedNodeCount && t.accepts(node.Addr) {
		if len(*t) == maxTableSize {
			*t = t.bestFirst()[:maxTableSize-1]
		}
		n = &rememberedNode{Node: node, hasAnswered: true}
		n.recordQuery()
		*t = append(*t, n)
	}
}

func (t *nodeTable) recordFailure(addr netip.AddrPort) {
	if n := t.find(addr); n != nil {
		n.failures++
		*t = slices.DeleteFunc(*t, func(n *rememberedNode) bool { return n.failures >= maxFailures })
	}
}

// startingPoints returns all nodes. Those whose ID is unknown get the ID farthest from target.
func (t nodeTable) startingPoints(target krpc.ID) (nodes []krpc.Node) {
	for i := range target {
		target[i] ^= 0xff
	}
	for _, n := range t {
		node := n.Node
		if !n.hasAnswered {
			node.ID = target
		}
		nodes = append(nodes, node)
	}
	return nodes
}

// AddNodes remembers nodes from an earlier or another client's [Client.Nodes]. It ignores addresses
// that are not public IPv4 addresses, and any beyond a total of 200.
func (c *Client) AddNodes(addrs []netip.AddrPort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, addr := range addrs {
		if addr = unmap(addr); len(c.table) < maxTableSize && c.table.accepts(addr) {
			c.table = append(c.table, &rememberedNode{Node: krpc.Node{Addr: addr}})
		}
	}
}

// Nodes returns up to 100 remembered nodes: those that have answered, and then those from
// [Client.AddNodes]. A node is forgotten only if it is silent while other nodes answer.
func (c *Client) Nodes() []netip.AddrPort {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table.bestFirst()[:min(len(c.table), wantedNodeCount)].addrs()
}

// freshNodes returns up to count remembered nodes to which the router has no flow.
func (c *Client) freshNodes(count int) []netip.AddrPort {
	c.mu.Lock()
	defer c.mu.Unlock()
	hasFlow := func(n *rememberedNode) bool { return time.Now().Before(n.flowExpires) }
	return slices.DeleteFunc(slices.Clone(c.table), hasFlow).leastRecentlyAsked(count).addrs()
}

// recentNodes returns up to count remembered nodes, preferring those that answered most recently.
// Asking them again leaves the other nodes fresh.
func (c *Client) recentNodes(count int) []netip.AddrPort {
	c.mu.Lock()
	defer c.mu.Unlock()
	return nodeTable(slices.SortedStableFunc(slices.Values(c.table), func(a, b *rememberedNode) int {
		return cmp.Or(a.rank()-b.rank(), b.askedAt.Compare(a.askedAt))
	}))[:min(len(c.table), count)].addrs()
}
