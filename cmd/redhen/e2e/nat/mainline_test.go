//go:build night

package nat

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/feature/gifts"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

// linkTimeout is the time within which every pair must link, even one that misses its goal.
const linkTimeout = 10 * time.Minute

// house is a box in a home without UPnP.
type house struct {
	*Home
	*boxproc.Box
	dir string
}

// mainlineSettings returns the lines of redhen.toml for a box that uses only the given DHT.
func mainlineSettings(dht *MainlineDHT) string {
	return fmt.Sprintf("ipfs = \"off\"\nmainline_bootstrap = [\"%s\"]\n", strings.Join(dht.BootstrapHosts(), `", "`))
}

// boot starts the box of the house, with settings on its card unless they are empty.
func (h *house) boot(t *testing.T, settings string) {
	t.Helper()
	card := filepath.Join(h.dir, "card")
	if settings != "" {
		must(t, os.MkdirAll(card, 0o700))
		must(t, os.WriteFile(filepath.Join(card, "redhen.toml"), []byte(settings), 0o600))
	}
	b, err := boxproc.Start(t.Context(), boxproc.Config{
		BinaryPath: os.Getenv(boxproc.ProgramEnvVar), StateDir: filepath.Join(h.dir, "state"), LogFile: filepath.Join(h.dir, "log"),
		HTTPAddr: "127.0.0.1:8080", P2PPort: 4717, NetNamespace: h.BoxNamespace,
		ExtraFlags: []string{"--no-lan=false", "--boot", card, "--log", "debug"},
	})
	must(t, err)
	h.Box = b
	t.Cleanup(func() {
		if b.Stop(); t.Failed() && h.Box == b {
			t.Logf("%s ends:\n%s", h.BoxNamespace, boxproc.LogTail(b.LogFile, 40))
		}
	})
}

// block makes addresses unreachable from this house.
func (h *house) block(t *testing.T, addrs []netip.AddrPort) {
	t.Helper()
	for _, a := range addrs {
		must(t, h.internet.runCommands(fmt.Sprintf("ip netns exec %s nft insert rule ip guard pass ip daddr %v drop", h.RouterNamespace, a.Addr())))
	}
}

// pair is two houses that know of each other only through the Mainline DHT.
type pair struct {
	inviter, joiner *house
	dht             *MainlineDHT
}

func (p pair) createCircle(t *testing.T) {
	t.Helper()
	p.inviter.boot(t, mainlineSettings(p.dht))
	must(t, boxapi.CreateCircle.Run(t.Context(), p.inviter.Client, boxapi.CreateCircleRequest{
		CircleName: "Hens", HouseName: "Inviter", BoxName: "inviter", KeeperCredentials: boxapi.KeeperCredentials{Login: "mia", Password: password},
	}))
}

// awaitLink waits for a direct link, and returns the time since begun.
func (p pair) awaitLink(t *testing.T, begun time.Time) time.Duration {
	t.Helper()
	for ; ; time.Sleep(time.Second) {
		r, err := boxapi.GetStatus.Get(t.Context(), p.inviter.Client)
		if isReachedVia("Joiner", status.ConnDirect)(r) {
			return time.Since(begun)
		}
		if time.Since(begun) > linkTimeout {
			t.Fatalf("no link within %v: %v\n%s", linkTimeout, err, boxproc.FormatStatus(r))
		}
	}
}

// joinByTicket returns the time from the creation of a ticket to the link.
func (p pair) joinByTicket(t *testing.T) time.Duration {
	t.Helper()
	p.createCircle(t)
	p.joiner.boot(t, mainlineSettings(p.dht))
	begun := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), linkTimeout)
	defer cancel()
	ticket, err := boxapi.InviteBox.Call(ctx, p.inviter.Client, boxapi.InviteBoxRequest{AutoApprove: true})
	must(t, err)
	must(t, boxapi.JoinCircle.Run(ctx, p.joiner.Client, boxapi.JoinRequest{
		TicketText: ticket.Text, HouseName: "Joiner", BoxName: "joiner", KeeperCredentials: boxapi.KeeperCredentials{Login: "ben", Password: password},
	}, func(boxapi.JoinProgress) {}))
	return p.awaitLink(t, begun)
}

// joinAsGift makes a gift and then restarts the giver's box at another public address, so that no
// address in the ticket works. The nodes in dead stop answering both houses meanwhile. It returns
// the time from the start of the gift to the link.
func (p pair) joinAsGift(t *testing.T, dead []netip.AddrPort) time.Duration {
	t.Helper()
	p.createCircle(t)
	// The page and the command make this check first. It collects the nodes that the gift inherits.
	for begun, isFound := time.Now(), false; !isFound; time.Sleep(time.Second) {
		check, err := gifts.CheckGift.Call(t.Context(), p.inviter.Client, gifts.CheckGiftRequest{KeeperShare: "50"})
		must(t, err)
		if isFound = check.CanBeFound; !isFound && time.Since(begun) > waitTimeout {
			t.Fatal("no directory answers the giver")
		}
	}
	gift, err := gifts.CreateGift.Call(t.Context(), p.inviter.Client, gifts.GiftRequest{HouseName: "Joiner", BoxName: "joiner", RecipientLogin: "ben", AutoApprove: true})
	must(t, err)
	time.Sleep(20 * time.Second) // the giver publishes the address that is about to become stale
	p.inviter.Stop()
	must(t, p.inviter.ChangePublicAddress())
	p.inviter.block(t, dead)
	p.joiner.block(t, dead)
	p.inviter.boot(t, "")
	settings := gift.SettingsTOML
	if !strings.Contains(settings, p.dht.BootstrapHosts()[0]+`"`) {
		settings = mainlineSettings(p.dht) + settings
	}
	begun := time.Now()
	p.joiner.boot(t, settings)
	return p.awaitLink(t, begun)
}

// changeBothAddresses returns the time from the change to the next link.
func (p pair) changeBothAddresses(t *testing.T) time.Duration {
	t.Helper()
	time.Sleep(10 * time.Second) // the boxes stop using the directory
	must(t, p.inviter.ChangePublicAddress())
	must(t, p.joiner.ChangePublicAddress())
	begun := time.Now()
	waitForStatus(t, p.inviter.Box, "the link breaks", func(r status.Report) bool { return !isReachedVia("Joiner", status.ConnDirect)(r) })
	return p.awaitLink(t, begun)
}

// goal collects the times that pairs took, of which allowedMisses may exceed limit.
type goal struct {
	name          string
	limit         time.Duration
	allowedMisses int

	mu    sync.Mutex
	times []time.Duration
}

func (g *goal) record(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.times = append(g.times, d.Round(time.Second))
}

func (g *goal) check(t *testing.T) {
	t.Helper()
	slices.Sort(g.times)
	t.Logf("%s: %v", g.name, g.times)
	if i := len(g.times) - 1 - g.allowedMisses; i >= 0 && g.times[i] > g.limit {
		t.Errorf("%s: more than %d pairs took longer than %v", g.name, g.allowedMisses, g.limit)
	}
}

// Real boxes behind the kernel's NAT find each other through the Mainline DHT alone. The pairs
// mostly wait, so they all run at once.
func TestMainline_BoxesLinkBehindNAT(t *testing.T) {
	lab, dht := newLabWithMainlineDHT(t)
	var (
		ticket    = &goal{name: "ticket", limit: 90 * time.Second, allowedMisses: 1}
		gift      = &goal{name: "stale gift", limit: 180 * time.Second, allowedMisses: 1}
		change    = &goal{name: "both addresses change", limit: 120 * time.Second, allowedMisses: 1}
		clash     = &goal{name: "one router with port clashes", limit: 180 * time.Second}
		ipv6      = &goal{name: "symmetric NATs with IPv6", limit: 90 * time.Second}
		deadNodes = &goal{name: "bootstrap hosts and half of the nodes dead", limit: 180 * time.Second}
	)
	var wg sync.WaitGroup
	run := func(name string, count int, randomPorts bool, test func(*testing.T, pair)) {
		for i := range count {
			var houses [2]*house
			for j := range houses {
				home, err := lab.AddHome(randomPorts)
				if err != nil {
					t.Error(err)
					return
				}
				houses[j] = &house{Home: home, dir: t.TempDir()}
			}
			// Parallel subtests would be limited to the number of CPUs.
			wg.Go(func() {
				t.Run(fmt.Sprint(name, "/", i), func(t *testing.T) { test(t, pair{houses[0], houses[1], dht}) })
			})
		}
	}
	run("ticket", 10, false, func(t *testing.T, p pair) {
		ticket.record(p.joinByTicket(t))
		change.record(p.changeBothAddresses(t))
		change.record(p.changeBothAddresses(t))
	})
	run("clash at inviter", 4, false, func(t *testing.T, p pair) {
		must(t, p.inviter.AcceptUnsolicited())
		clash.record(p.joinByTicket(t))
		clash.record(p.changeBothAddresses(t))
	})
	run("clash at joiner", 4, false, func(t *testing.T, p pair) {
		must(t, p.joiner.AcceptUnsolicited())
		clash.record(p.joinByTicket(t))
		clash.record(p.changeBothAddresses(t))
	})
	run("gift", 10, false, func(t *testing.T, p pair) { gift.record(p.joinAsGift(t, nil)) })
	run("IPv6", 3, true, func(t *testing.T, p pair) {
		must(t, p.inviter.EnableIPv6())
		must(t, p.joiner.EnableIPv6())
		ipv6.record(p.joinByTicket(t))
	})
	run("dead nodes", 3, false, func(t *testing.T, p pair) {
		deadNodes.record(p.joinAsGift(t, slices.Concat(dht.Bootstrap, dht.Nodes[30:65])))
	})
	wg.Wait()
	for _, g := range []*goal{ticket, gift, change, clash, ipv6, deadNodes} {
		g.check(t)
	}
}
