package rendezvous

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/p2p/netaddr"
)

const (
	// MaxRememberedPeers is the size of a [PeerList].
	MaxRememberedPeers = 100

	maxEndpointsPerPeer = 3
)

// PeerList remembers the DHT peers that answered last, so that a box does not depend on the
// bootstrap peers. A peer leaves the list only when others displace it, so a time without internet
// does not empty the list. The zero value is empty. It is safe for concurrent use.
type PeerList struct {
	mu    sync.Mutex
	peers []rememberedPeer // the most recent answer first
}

// rememberedPeer has one address, because peers normally serve QUIC and TCP on the same port.
type rememberedPeer struct {
	id   peer.ID
	addr netip.AddrPort
}

// Lines returns the peers in the form "ID@ADDRESS:PORT".
func (l *PeerList) Lines() (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.peers {
		lines = append(lines, p.id.String()+"@"+p.addr.String())
	}
	return lines
}

// Len returns the number of peers.
func (l *PeerList) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.peers)
}

// AddLine appends a peer from [PeerList.Lines] if there is room. It ignores a malformed line and an
// address that is not public.
func (l *PeerList) AddLine(line string) {
	name, at, _ := strings.Cut(line, "@")
	id, idErr := peer.Decode(name)
	addr, addrErr := netip.ParseAddrPort(at)
	if idErr != nil || addrErr != nil || !isPublicEndpoint(addr) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.peers) < MaxRememberedPeers && !slices.ContainsFunc(l.peers, func(p rememberedPeer) bool { return p.id == id }) {
		l.peers = append(l.peers, rememberedPeer{id, addr})
	}
}

// markAnswered moves p to the front of the list.
func (l *PeerList) markAnswered(p peer.AddrInfo) {
	addrs := dialableAddrs(p.Addrs)
	if len(addrs) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peers = slices.DeleteFunc(l.peers, func(old rememberedPeer) bool { return old.id == p.ID })
	l.peers = slices.Insert(l.peers[:min(len(l.peers), MaxRememberedPeers-1)], 0, rememberedPeer{p.ID, netaddr.AddrPort(addrs[0])})
}

func (l *PeerList) addrInfos() (peers []peer.AddrInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.peers {
		peers = append(peers, peer.AddrInfo{ID: p.id, Addrs: []ma.Multiaddr{netaddr.QUICMultiaddr(p.addr), netaddr.TCPMultiaddr(p.addr)}})
	}
	return peers
}

// dialableAddrs returns the QUIC and TCP addresses of up to maxEndpointsPerPeer public endpoints in
// addrs. IPv4 comes first, because every box has it. Other transports, such as WebSocket, are
// dropped.
func dialableAddrs(addrs []ma.Multiaddr) (dialable []ma.Multiaddr) {
	var endpoints []netip.AddrPort
	for _, m := range addrs {
		a := netaddr.AddrPort(m)
		if isPublicEndpoint(a) && !slices.Contains(endpoints, a) && ma.Contains(netaddr.Multiaddrs(a), m) {
			endpoints = append(endpoints, a)
		}
	}
	slices.SortStableFunc(endpoints, func(a, b netip.AddrPort) int { return cmp.Compare(a.Addr().BitLen(), b.Addr().BitLen()) })
	for _, a := range endpoints[:min(len(endpoints), maxEndpointsPerPeer)] {
		dialable = append(dialable, netaddr.QUICMultiaddr(a), netaddr.TCPMultiaddr(a))
	}
	return dialable
}

func isPublicEndpoint(a netip.AddrPort) bool {
	return a.Port() != 0 && a.Addr().Zone() == "" && netaddr.IsPublic(a.Addr().Unmap())
}
