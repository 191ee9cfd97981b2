package mainline

import (
	"crypto/ed25519"
	"errors"
	"math"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p/mainline/krpc"
)

var (
	testKey    = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	testPublic = testKey.Public().(ed25519.PublicKey)
	ownAddr    = netip.MustParseAddrPort("8.0.0.1:4717")
)

func nodeAddr(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{20, byte(i >> 8), byte(i), 1}), 6881)
}

// scriptedSocket is a socket at which every node sends a valid response, which script may change.
// script may also change the sender's address.
type scriptedSocket struct {
	client *Client
	script func(from *netip.AddrPort, query, response *krpc.Message)
	sentTo []netip.AddrPort
}

func (s *scriptedSocket) WriteTo(packet []byte, to net.Addr) (int, error) {
	from, query := to.(*net.UDPAddr).AddrPort(), krpc.Parse(packet)
	s.sentTo = append(s.sentTo, from)
	response := &krpc.Message{Type: krpc.TypeResponse, Transaction: query.Transaction, Sender: randomID(), Token: "t", ObservedAddr: ownAddr}
	s.script(&from, query, response)
	for range 2 { // networks duplicate packets
		s.client.HandlePacket(response.Encode(), net.UDPAddrFromAddrPort(from))
	}
	return len(packet), nil
}

// newScriptedClient returns a client that remembers the nodes 0 to 5.
func newScriptedClient(script func(from *netip.AddrPort, query, response *krpc.Message)) (*Client, *scriptedSocket) {
	s := &scriptedSocket{client: NewClient(Config{}), script: script}
	s.client.SetSocket(s)
	for i := range 6 {
		s.client.AddNodes([]netip.AddrPort{nodeAddr(i)})
	}
	return s.client, s
}

func TestGet_ReturnsHighestValidItem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		altered := krpc.NewItem(testKey, 2, []byte("altered"))
		altered.Seq = 9
		_, otherKey, _ := ed25519.GenerateKey(nil)
		items := []*krpc.Item{
			krpc.NewItem(testKey, 1, []byte("old")), altered, krpc.NewItem(testKey, 3, []byte("new")),
			krpc.NewItem(otherKey, 9, []byte("foreign")), krpc.NewItem(testKey, 2, []byte("old")), nil,
		}
		c, _ := newScriptedClient(func(from *netip.AddrPort, _, r *krpc.Message) { r.Item = items[from.Addr().As4()[2]] })
		if item, err := c.Get(t.Context(), testPublic); item.Seq != 3 || string(item.Value) != "new" {
			t.Errorf("Get = %+v, %v", item, err)
		}
	})
}

func TestClient_IgnoresUnmatchedReplies(t *testing.T) {
	for name, script := range map[string]func(*netip.AddrPort, *krpc.Message, *krpc.Message){
		"other address":     func(from *netip.AddrPort, _, _ *krpc.Message) { *from = nodeAddr(99) },
		"other port":        func(from *netip.AddrPort, _, _ *krpc.Message) { *from = netip.AddrPortFrom(from.Addr(), 7000) },
		"other transaction": func(_ *netip.AddrPort, _, r *krpc.Message) { r.Transaction = "abcd" },
		"query":             func(_ *netip.AddrPort, _, r *krpc.Message) { r.Type = krpc.TypeQuery },
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newScriptedClient(script)
			if _, err := c.Get(t.Context(), testPublic); !errors.Is(err, ErrNoNodes) || c.Observed().Addrs != nil || len(c.pending) > 0 {
				t.Errorf("%s: %v, observed %v, %d pending", name, err, c.Observed(), len(c.pending))
			}
		})
	}
}

func TestClient_ContactsOnlyPublicAddressesAndFewPerSubnet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var forbidden []netip.AddrPort
		listed := []krpc.Node{{ID: newClientID(), Addr: nodeAddr(50)}}
		for _, text := range []string{"127.0.0.1:6881", "192.168.1.1:6881", "10.0.0.1:6881", "169.254.1.1:6881", "100.64.0.1:6881",
			"224.0.0.251:5353", "255.255.255.255:6881", "0.0.0.0:6881", "198.18.0.1:6881", "20.1.0.1:53"} {
			forbidden = append(forbidden, netip.MustParseAddrPort(text))
			listed = append(listed, krpc.Node{Addr: netip.MustParseAddrPort(text)})
		}
		for i := range byte(5) {
			listed = append(listed, krpc.Node{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{30, 0, 0, 1 + i}), 6881)})
		}
		c, s := newScriptedClient(func(_ *netip.AddrPort, _, r *krpc.Message) { r.Nodes = listed })
		c.AddNodes(forbidden)
		c.Get(t.Context(), testPublic)
		inSubnet := 0
		for _, to := range s.sentTo {
			if slices.Contains(forbidden, to) || to == nodeAddr(50) {
				t.Errorf("sent to %v", to)
			}
			if to.Addr().As4()[0] == 30 {
				inSubnet++
			}
		}
		if inSubnet != maxCandidatesPerSubnet || len(c.Nodes()) != 7 {
			t.Errorf("sent %d queries to one subnet, and remembered %v", inSubnet, c.Nodes())
		}
	})
}

func TestPut_IsBoundedIfNodesListEverCloserNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ids, count := map[netip.AddrPort]krpc.ID{}, 10
		c, s := newScriptedClient(func(from *netip.AddrPort, _, r *krpc.Message) {
			r.Sender = ids[*from]
			for range 16 {
				count++
				id := krpc.ItemID(testPublic)
				id[18], id[19] = id[18]^^byte(count>>8), id[19]^^byte(count)
				ids[nodeAddr(count)], r.Nodes = id, append(r.Nodes, krpc.Node{ID: id, Addr: nodeAddr(count)})
			}
		})
		begun := time.Now()
		if _, err := c.Put(t.Context(), testKey, 0, nil); err != nil || len(s.sentTo) > maxQueries || time.Since(begun) > 30*time.Second {
			t.Errorf("%v after %d packets and %v", err, len(s.sentTo), time.Since(begun))
		}
		if len(s.sentTo) < maxLookupQueries || len(c.table) > maxTableSize {
			t.Errorf("the lookup sent %d packets and remembered %d nodes", len(s.sentTo), len(c.table))
		}
	})
}

func TestPut_FailsUnlessConfirmed(t *testing.T) {
	for name, script := range map[string]func(*netip.AddrPort, *krpc.Message, *krpc.Message){
		"no token":             func(_ *netip.AddrPort, _, r *krpc.Message) { r.Token = "" },
		"last sequence number": func(_ *netip.AddrPort, _, r *krpc.Message) { r.Item = krpc.NewItem(testKey, math.MaxInt64, nil) },
		"rejected": func(_ *netip.AddrPort, q, r *krpc.Message) {
			if q.Method == krpc.MethodPut {
				r.Type, r.ErrorCode = krpc.TypeError, 302
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newScriptedClient(script)
			if _, err := c.Put(t.Context(), testKey, 0, nil); !errors.Is(err, errNotStored) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestClient_AsksBootstrapHostsOnlyForNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := nodeAddr(50)
		c, _ := newScriptedClient(func(from *netip.AddrPort, q, r *krpc.Message) {
			if *from == host && (q.Method != krpc.MethodFindNode || q.Target == krpc.ItemID(testPublic)) || !q.IsReadOnly {
				t.Errorf("%v got %+v", from, q)
			}
			r.Nodes = []krpc.Node{{Addr: host}, {Addr: nodeAddr(1)}}
		})
		c.table = nil
		c.SetBootstrapHosts([]string{"no port", host.String()})
		if _, err := c.Put(t.Context(), testKey, 0, nil); err != nil || slices.Contains(c.Nodes(), host) {
			t.Errorf("%v; remembered %v", err, c.Nodes())
		}
	})
}

// The script is a Linux router after a port clash: a flow that it still tracks keeps port 4717, and
// a new flow gets another port. The timeouts are Linux's defaults.
func TestObserved_FindsPortOfNewFlows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type flow struct {
			addr    netip.AddrPort
			expires time.Time
		}
		flows, addrOfNewFlows := map[netip.AddrPort]flow{}, ownAddr
		c, _ := newScriptedClient(func(from *netip.AddrPort, _, r *krpc.Message) {
			f := flow{addrOfNewFlows, time.Now().Add(30 * time.Second)}
			if old := flows[*from]; time.Now().Before(old.expires) {
				f = flow{old.addr, time.Now().Add(120 * time.Second)}
			}
			flows[*from], r.ObservedAddr, r.Sender = f, f.addr, krpc.ID{}.BoundTo(from.Addr())
		})
		for i := range 30 {
			c.AddNodes([]netip.AddrPort{nodeAddr(i)})
		}
		search := func(d time.Duration) {
			for range d / (15 * time.Second) {
				c.Get(t.Context(), testPublic)
				c.Probe(t.Context())
				time.Sleep(15 * time.Second)
			}
		}
		search(5 * time.Minute)
		addrOfNewFlows = netip.AddrPortFrom(ownAddr.Addr(), 10771)
		for range 10 {
			search(30 * time.Second)
			if o := c.Observed(); o.IsSymmetric || !slices.Equal(o.Addrs, []netip.AddrPort{ownAddr, addrOfNewFlows}) {
				t.Fatalf("observed %v after the clash", o)
			}
		}
		addrOfNewFlows = ownAddr
		if search(3 * time.Minute); !slices.Equal(c.Observed().Addrs, []netip.AddrPort{ownAddr}) {
			t.Errorf("observed %v after the clash has ended", c.Observed())
		}
	})
}

func TestSummarize(t *testing.T) {
	const a, b, c, d, liar = "8.0.0.1:4717", "8.0.0.1:1024", "8.0.0.1:1025", "8.0.0.1:1026", "9.0.0.1:4717"
	for _, test := range []struct {
		name          string
		reports, want []string
		isSymmetric   bool
	}{
		{"too few", []string{a, a, liar}, nil, false},
		{"private", []string{"10.0.0.1:1", "10.0.0.1:1", "10.0.0.1:1"}, nil, false},
		{"liars", []string{liar, liar, liar, a, a, a, b}, []string{a}, false},
		{"port clash", []string{b, b, a, a, a}, []string{a, b}, false},
		{"repeated port clash", []string{a, a, a, a, b, b, b, c, c, d, d}, []string{a, b, c}, false},
		{"symmetric", []string{a, b, c, d}, []string{b}, true},
	} {
		reports := addrReports{}
		for i, text := range test.reports {
			reports.add(nodeAddr(i), netip.MustParseAddrPort(text))
			reports.add(netip.AddrPortFrom(nodeAddr(i).Addr().Next(), 6881), netip.MustParseAddrPort(text)) // the same subnet
		}
		o, _ := summarize(reports)
		if !slices.EqualFunc(o.Addrs, test.want, func(a netip.AddrPort, s string) bool { return a.String() == s }) || o.IsSymmetric != test.isSymmetric {
			t.Errorf("%s: got %v", test.name, o)
		}
	}
}
