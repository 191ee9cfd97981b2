package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
)

const testZone = "eggs.test"

var loopback = netip.MustParseAddr("127.0.0.1")

func must[T any](v T, err error) T { return testkit.Value(v, err) }

func wantErr(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got error %v, want %v", what, got, want)
	}
}

// fakeResolver serves TXT records from a map. It reports a missing record as [net.DNSError]
// documents it.
type fakeResolver struct{ txt sync.Map }

func (f *fakeResolver) LookupTXT(_ context.Context, name string) ([]string, error) {
	if value, ok := f.txt.Load(strings.TrimSuffix(name, ".")); ok {
		return []string{value.(string)}, nil
	}
	return nil, &net.DNSError{IsNotFound: true}
}

func (*fakeResolver) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return nil, &net.DNSError{IsNotFound: true}
}

// testRelay is a running relay on the loopback interface.
type testRelay struct {
	*Relay
	admin Admin
	stop  func()
}

func zoneConfig(t *testing.T) Config {
	return Config{
		StateDir: t.TempDir(), ListenIP: loopback, Identity: Identity{Zone: testZone, Host: "relay.test"},
		DNSAddr: "127.0.0.1:0", HTTPSAddr: "127.0.0.1:0", AltHTTPSAddr: "127.0.0.1:0", Resolver: &fakeResolver{},
	}
}

func startRelay(t *testing.T, cfg Config) *testRelay { return runRelay(t, must(Open(cfg))) }

func runRelay(t *testing.T, relay *Relay) *testRelay {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := relay.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	r := &testRelay{relay, Admin{relay.cfg.StateDir}, func() { cancel(); wg.Wait() }}
	t.Cleanup(r.stop)
	stranger := newTestCircle(1).newClient(t, 0)
	waitFor(t, "the relay accepts connections", func() bool {
		_, err := stranger.Probe(ctx, r.addr(), "", netip.AddrPort{})
		return errors.Is(err, relayapi.ErrNotAdmitted)
	})
	return r
}

// restart stops the relay and starts it on the same state directory and port.
func (r *testRelay) restart(t *testing.T) *testRelay {
	r.stop()
	cfg := r.cfg
	cfg.P2PPort = r.host.Port()
	return startRelay(t, cfg)
}

func (r *testRelay) addr() addrbook.RentedRelay {
	return addrbook.RentedRelay{Box: r.host.Self(), Addr: netip.AddrPortFrom(loopback, uint16(r.host.Port()))}
}

// invite returns an invitation without the host name, so that no test can fall back to real DNS.
func (r *testRelay) invite(t *testing.T, opt InviteOptions) relayapi.Invitation {
	t.Helper()
	inv, _, err := r.admin.Invite(opt)
	wantErr(t, "invite", err, nil)
	inv.Relay.Host = ""
	return must(relayapi.ParseInvitation(inv.Link()))
}

// wantDNS checks the sorted answer of the relay's name server. The kind is "ip" or "txt".
func (r *testRelay) wantDNS(t *testing.T, kind, name, want string) {
	t.Helper()
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, r.DNSAddrs()[0].String())
	}}
	lookup := resolver.LookupHost
	if kind == "txt" {
		lookup = resolver.LookupTXT
	}
	values, err := lookup(t.Context(), name+".")
	got := strings.Join(slices.Sorted(slices.Values(values)), " ")
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound {
		got = "not found"
	} else if err != nil {
		got = "server failure"
	}
	if got != want {
		t.Errorf("%s records of %s: got %q (%v), want %q", kind, name, got, err, want)
	}
}

// testCircle is a roster chain with the keys of its boxes and of their keeper.
type testCircle struct {
	boxes  []ident.Key
	keeper ident.Key
	roster *roster.State
	chain  [][]byte
}

func newTestCircle(boxCount int) testCircle {
	const keeperID = "0000000000000001"
	c := testCircle{keeper: must(ident.NewKey(nil))}
	for i := range boxCount {
		key, name, house := must(ident.NewKey(nil)), fmt.Sprint("box ", i), ident.NewHouseID()
		if c.boxes = append(c.boxes, key); i == 0 {
			c = c.with(roster.NewCreateCircleChange(roster.CreateCircleBody{
				CircleName: "Hens", Box: key.BoxID(), BoxName: name, HouseID: house, HouseName: name,
				KeeperID: keeperID, KeeperKey: c.keeper.Public(), Time: 1, Nonce: roster.NewNonce(),
			}, key))
			continue
		}
		c = c.with(roster.NewAdmitChange(roster.AdmitBody{
			Circle: c.id(), InviterBox: c.boxes[0].BoxID(), JoiningBox: key.BoxID(), BoxName: name, House: house, HouseName: name,
			KeeperID: keeperID, KeeperKey: c.keeper.Public(), Time: 1,
		}, c.boxes[0], key))
	}
	return c
}

func (c testCircle) id() ident.CircleID { return c.roster.Circle() }

// with returns a copy of the circle whose chain ends in change.
func (c testCircle) with(change roster.Change) testCircle {
	c.roster, c.chain = must(c.roster.Apply(change)), append(slices.Clone(c.chain), roster.Encode(change))
	return c
}

func (c testCircle) withStolen(box int) testCircle {
	b, _ := c.roster.Box(c.boxes[box].BoxID())
	return c.with(roster.NewDeclareStolenChange(roster.RemoveBody{CircleID: c.id(), RemovedBox: b.ID, BoxRevision: b.StatusRevision, Time: 2}, c.keeper))
}

func (c testCircle) withRenamed(box int, name string) testCircle {
	b, _ := c.roster.Box(c.boxes[box].BoxID())
	return c.with(roster.NewRenameChange(roster.RenameBody{Circle: c.id(), Box: b.ID, NameRevision: b.NameRev, NewName: name, Time: 2}, c.boxes[box]))
}

// testClient is a box that talks to relays. Every host name resolves to the loopback address.
type testClient struct {
	relayapi.Client
	host *p2p.Host
}

func (c testCircle) newClient(t *testing.T, box int) testClient {
	host := must(p2p.New(p2p.Config{Key: c.boxes[box], ListenIP: loopback}))
	runInBackground(t, host.Run)
	return testClient{host: host, Client: relayapi.Client{
		Transport: host, RosterChain: func() [][]byte { return c.chain },
		LookupHost: func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{loopback}, nil },
	}}
}

func (c testClient) tryRedeem(t *testing.T, inv relayapi.Invitation, label string) error {
	_, err := c.Redeem(t.Context(), inv, label)
	return err
}

// status returns the status at the primary relay.
func (c testClient) status(t *testing.T, a relayapi.Admission) relayapi.RelayStatus {
	_, statuses := c.Sync(t.Context(), a)
	return statuses[0]
}

// announce registers the box at the relay, and waits until the relay routes the first name.
func (c testClient) announce(t *testing.T, r *testRelay, names ...string) {
	t.Helper()
	c.host.SetVisitorHostnames(func() []string { return names })
	c.host.SetRentedRelays([]addrbook.RentedRelay{r.addr()}, c.RosterChain)
	waitFor(t, "the relay routes "+names[0], func() bool { return c.serves(r, names[0]) })
}

func (c testClient) serves(r *testRelay, name string) bool {
	return slices.Contains(r.routeVisitor(name).Boxes, c.host.Self())
}
