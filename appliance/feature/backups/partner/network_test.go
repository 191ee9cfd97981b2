//go:build long

package partner

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
)

func TestPartners_SwapBackupsBehindNATWhileAddressesChange(t *testing.T) {
	for name, startDirectory := range map[string]func(*testing.T, *p2ptest.Network){
		"Mainline": func(t *testing.T, n *p2ptest.Network) { n.StartMainlineDHT(t, 200, 10) },
		"IPFS":     func(t *testing.T, n *p2ptest.Network) { n.StartPublicDHT(t, 12) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n *p2ptest.Network) {
				startDirectory(t, n)
				ra, rb := n.AddRouter(p2ptest.PortRestricted), n.AddRouter(p2ptest.PortRestricted)
				anna, ben := startBox(t, "Anna", ra.AddMachine()), startBox(t, "Ben", rb.AddMachine())
				anna.pairWith(ben, Offer{QuotaBytes: gigabyte, WantsRoom: true}, 2*gigabyte)
				ben.backUpTo(anna, 0)
				c := anna.dial(anna.remote(ben))
				for i := range 40 {
					if name, data := object(i, 8192); c.Put(t.Context(), name, data) == nil && i == 20 {
						ra.ChangeWANAddr() // the requests on their way are lost
						rb.ChangeWANAddr()
					}
				}
				testkit.Must(t, c.Commit(t.Context(), []byte("header"), namesUpTo(40)))
				if a, b := anna.Stored(), ben.Stored(); a[0].QuotaBytes != 2*gigabyte || a[0].Usage.Objects != 3 || b[0].Name != "Anna" || b[0].Usage.Objects != 40 {
					t.Errorf("Anna stores %+v, Ben %+v", a, b)
				}
			})
		})
	}
}

// rentRelay starts a relay for a circle that consists of b.
func rentRelay(t *testing.T, n *p2ptest.Network, b *box) *p2ptest.Box {
	change := roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Hens", Box: b.key.BoxID(), BoxName: "box", HouseID: ident.NewHouseID(), HouseName: "house", KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(2).Public(), Time: 1000,
	}, b.key)
	m := n.AddMachine()
	relay := p2ptest.StartBox(t, m, p2p.Config{Key: identtest.Key(1), RelayForCircles: []ident.CircleID{change.CreatedCircleID()}})
	b.host.SetRentedRelays([]addrbook.RentedRelay{{Box: relay.Self(), Addr: m.Addr()}}, func() [][]byte { return [][]byte{roster.Encode(change)} })
	b.host.WaitFor(t, "a reservation", time.Minute, func() bool { return len(b.host.ActiveRentedRelays()) > 0 })
	return relay
}

// Only the inviter's house can be dialled, and there is no directory.
func TestPartners_SwapBackupsOverEachRoute(t *testing.T) {
	for _, route := range []string{"LAN", "port mapping", "typed address", "rented relay"} {
		t.Run(route, func(t *testing.T) {
			simulate(t, func(t *testing.T, n *p2ptest.Network) {
				ra, rb := n.AddRouter(p2ptest.Symmetric), n.AddRouter(p2ptest.Symmetric)
				if route == "LAN" {
					ra = rb
				} else if route == "port mapping" {
					rb.SetPortMapPolicy(p2ptest.PortMapAllow)
				}
				ra.AddMachine() // the two boxes get different private addresses
				anna, ben := startBox(t, "Anna", ra.AddMachine()), startBox(t, "Ben", rb.AddMachine())
				move := func() {}
				switch route {
				case "typed address":
					rb.ForwardOtherPort(ben.machine, p2ptest.ListenPort+StoringPortOffset)
					rb.ForwardOtherPort(ben.machine, p2ptest.ListenPort+SendingPortOffset)
					move = func() { n.SetHostAddrs("ben.example.org", rb.ChangeWANAddr()) }
					move()
					testkit.Must(t, ben.host.SetTypedAddr(ben.host.Self(), "ben.example.org"))
				case "rented relay":
					relay := rentRelay(t, n, ben)
					move = func() { ra.ChangeWANAddr(); rb.ChangeWANAddr() }
					defer func() {
						if stats := relay.TenantStats(); stats[0].TotalBytes == 0 {
							t.Error("the circle was not charged")
						}
					}()
				}
				time.Sleep(time.Second)
				anna.pairWith(ben, Offer{QuotaBytes: gigabyte, WantsRoom: true}, gigabyte)
				move()
				anna.restart()
				anna.backUpTo(ben, 0)
				ben.backUpTo(anna, 0)
			})
		})
	}
}

func TestHosts_RunOnlyWhileNeededAndFollowTheBox(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		dht := n.StartMainlineDHT(t, 100, 0)
		ben := startBox(t, "Ben", n.AddRouter(p2ptest.PortRestricted).AddMachine())
		isRunning := func() bool { return testkit.Value(ben.syncStoringHost()) != nil }
		if isRunning() {
			t.Error("a box without partners runs a storing host")
		}
		ben.host.SetDHTFallback(false)
		id := testkit.Value(ben.Offer(t.Context(), Offer{QuotaBytes: gigabyte})).ID()
		if time.Sleep(time.Minute); dht.Traffic(ben.machine) != 0 {
			t.Error("the storing host uses a directory that the keeper has turned off")
		}
		ben.host.SetDHTFallback(true)
		if time.Sleep(time.Minute); dht.Traffic(ben.machine) == 0 || ben.host.Meter().Take() == 0 {
			t.Error("the storing host uses no directory, or the box does not count that traffic")
		}
		ben.host.SetDHTFallback(false)
		testkit.Must(t, ben.Cancel(id))
		if time.Sleep(endedRetention + 2*time.Minute); isRunning() {
			t.Error("the storing host outlives the last ticket")
		}
	})
}

func TestStoringHost_KeepsPartnersApartAndStrangersOut(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		carl := startBox(t, "Carl", n.AddMachine())
		carl.pairWith(ben, Offer{QuotaBytes: gigabyte}, 0)
		anna.backUpTo(ben, 0)
		a, c := anna.dial(anna.remote(ben)), carl.dial(carl.remote(ben))
		name, _ := object(0, 0)
		wantError(t, "another partner's object", errorOf(c.Get(t.Context(), name)), replyErrors[3])

		// Carl's host would keep Anna's record if Ben sent it.
		testkit.Must(t, c.host.SetMembers([]p2p.Member{{Box: c.partner}, {Box: a.host.Self()}}))
		testkit.Must(t, a.host.SetTypedAddr(a.host.Self(), "9.9.9.9"))
		if time.Sleep(30 * time.Second); len(c.host.AddrsOf(a.host.Self())) > 0 || c.host.IsConnected(a.host.Self()) {
			t.Error("Carl has learned where Anna is")
		}
		for _, protocol := range []string{"/redhen/frames/1", "/redhen/striped/1", "/redhen/pair/1", "/redhen/unlock/1"} {
			if c.host.Supports(c.partner, protocol) {
				t.Errorf("the storing host offers %s", protocol)
			}
		}
		stranger := anna.remote(ben)
		stranger.Seed = identtest.Key(9).Seed()
		carl.wantLockedOut(stranger)

		// The holder of a ticket may connect, but reaches no store.
		ticket := testkit.Value(ben.Offer(t.Context(), Offer{QuotaBytes: gigabyte}))
		stranger.Seed = guestKey(ticket).Seed()
		wantError(t, "an unapproved guest", errorOf(carl.Dial(t.Context(), "Ben", stranger)), ErrFailed)
	})
}

func TestConn_TwoBoxesSendWithOneKey(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		var wg sync.WaitGroup
		for i, b := range []*box{anna, startBox(t, "Dora", n.AddMachine())} {
			b.cfg.Transport.SetUploadLimit(func(time.Time) int64 { return 20_000 })
			c := b.dial(anna.remote(ben))
			wg.Go(func() {
				began := time.Now()
				err := backUp(t.Context(), c, 20*i, 60, 8192)
				if took := time.Since(began); err != nil || took < 15*time.Second || took > time.Minute {
					t.Errorf("%s: %v after %v; want about 30 s at the keeper's limit", b.name, err, took)
				}
			})
			time.Sleep(7 * time.Second) // the first connection has settled
		}
		wg.Wait()
		if u := ben.Stored()[0].Usage; u.Objects != 80 || u.Snapshots != 2 {
			t.Errorf("Ben stores %+v", u)
		}
	})
}

func TestConn_FillsTheLineWithSmallObjectsAndKeepsItsQueueShort(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		const bitsPerSecond, count, size = 4e6, 1500, 2048
		router := n.AddRouter(p2ptest.PortRestricted)
		router.LimitBandwidth(bitsPerSecond, bitsPerSecond, 1<<20) // a queue of a second
		anna, ben := startBox(t, "Anna", router.AddMachine()), startBox(t, "Ben", n.AddMachine())
		anna.pairWith(ben, Offer{QuotaBytes: gigabyte}, 0)
		p2ptest.FormCircle(t, anna.host, ben.host) // its heartbeats stand for the household's traffic
		c := anna.dial(anna.remote(ben))
		var delays []time.Duration
		var wg sync.WaitGroup
		ctx, cancel := context.WithCancel(t.Context())
		wg.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				delays = append(delays, anna.host.LinkStatuses()[0].LastRTT)
			}
		})
		measure := func(what string, transfer func()) {
			began := time.Now()
			transfer()
			share := count * size * 8 / time.Since(began).Seconds() / bitsPerSecond
			if t.Logf("%s: %.0f %% of the line", what, 100*share); share < 0.6 {
				t.Errorf("%s is too slow", what)
			}
		}
		measure("upload", func() {
			for i := range count {
				name, data := object(i, size)
				testkit.Must(t, c.Put(ctx, name, data))
			}
			testkit.Must(t, c.drain(ctx))
		})
		measure("download", func() {
			var readers sync.WaitGroup
			for first := range 100 {
				readers.Go(func() {
					for i := first; i < count; i += 100 {
						wantObject(t, c, i, size)
					}
				})
			}
			readers.Wait()
		})
		cancel()
		wg.Wait()
		if worst := slices.Max(delays); worst > 250*time.Millisecond {
			t.Error("other traffic waited for", worst)
		} else {
			t.Log("the slowest heartbeat took", worst)
		}
	})
}
