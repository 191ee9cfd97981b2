//go:build !race || long

package p2ptest

import (
	"fmt"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p"
	"redhen/provision/testtier"
)

func waitForLinkState(t testing.TB, a, b *Box, want p2p.LinkState, timeout time.Duration) time.Duration {
	t.Helper()
	return a.WaitFor(t, want.String(), timeout, func() bool { return a.LinkStateTo(b) == want })
}

func membersOf(boxes []*Box) (list []p2p.Member) {
	for _, b := range boxes {
		list = append(list, p2p.Member{Box: b.Self()})
	}
	return list
}

func TestLink_ReconnectsAfterRestartOfAnyBox(t *testing.T) {
	testtier.LongOnly(t)
	for _, x := range []NATType{PortRestricted, Symmetric} {
		t.Run(x.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(Config{OneWayLatency: 20 * time.Millisecond})
				ra, rb := n.AddRouter(PortRestricted), n.AddRouter(x)
				machines := []*Machine{n.AddMachine(), ra.AddMachine(), rb.AddMachine()}
				boxes := make([]*Box, 3)
				dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
				for i := range boxes {
					boxes[i] = startEchoBoxWithDir(t, machines[i], byte(i+1), dirs[i])
				}
				FormCircle(t, boxes...)
				members := membersOf(boxes)
				linked := func(a, b *Box) func() bool { return func() bool { return a.LinkStateTo(b) != p2p.LinkDown } }
				boxes[1].WaitFor(t, "a link", 30*time.Second, linked(boxes[1], boxes[2]))
				time.Sleep(20 * time.Second)
				for i := range boxes { // restart every box in turn, including the public one through which the others met
					boxes[i].Stop()
					time.Sleep(10 * time.Minute)
					boxes[i] = startEchoBoxWithDir(t, machines[i], byte(i+1), dirs[i])
					boxes[i].SetMembers(members) // no hints: the address book has the addresses
					for j := range boxes {
						if j != i {
							d := boxes[i].WaitFor(t, fmt.Sprint("link ", i, " to ", j), 30*time.Second, linked(boxes[i], boxes[j]))
							t.Logf("box %d: %d again after %v", i, j, d)
						}
					}
					time.Sleep(30 * time.Second)
					checkEcho(t, boxes[1], boxes[2])
				}
			})
		})
	}
}

// TestLink_ReconnectsAfterPowerCutFollowingJoin simulates a power cut in all houses a few seconds
// after a box has joined. Every box must already have saved the addresses of the others.
func TestLink_ReconnectsAfterPowerCutFollowingJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		machines := []*Machine{n.AddMachine(), n.AddMachine(), n.AddMachine()}
		boxes := make([]*Box, 3)
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		for i := range boxes {
			boxes[i] = startEchoBoxWithDir(t, machines[i], byte(i+1), dirs[i])
		}
		FormCircle(t, boxes[:2]...)
		waitForLinkState(t, boxes[0], boxes[1], p2p.LinkDirect, 10*time.Second)
		time.Sleep(time.Second)
		FormCircle(t, boxes...)
		waitForLinkState(t, boxes[1], boxes[2], p2p.LinkDirect, 10*time.Second)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		for i, was := range dirs { // simulate the power cut by copying the directories now; a clean stop would write more
			dirs[i] = t.TempDir()
			if err := os.CopyFS(dirs[i], os.DirFS(was)); err != nil {
				t.Fatal(err)
			}
		}
		members := membersOf(boxes)
		for i := range boxes {
			boxes[i].Stop()
		}
		for i := range boxes {
			boxes[i] = startEchoBoxWithDir(t, machines[i], byte(i+1), dirs[i])
			boxes[i].SetMembers(members)
		}
		waitForLinkState(t, boxes[0], boxes[1], p2p.LinkDirect, 30*time.Second)
		waitForLinkState(t, boxes[1], boxes[2], p2p.LinkDirect, 30*time.Second)
		waitForLinkState(t, boxes[2], boxes[0], p2p.LinkDirect, 30*time.Second)
	})
}

func TestLink_RecoversQuicklyFromAddressChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		relay, a, b, ra, rb := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
		waitForLinkState(t, a, b, p2p.LinkDirect, 30*time.Second)
		time.Sleep(time.Minute)
		for _, r := range []*Router{ra, rb} {
			moved := time.Now()
			r.ChangeWANAddr()
			lost := a.WaitFor(t, "the loss noticed", 10*time.Second, func() bool { return a.LinkStateTo(b) != p2p.LinkDirect })
			direct := waitForLinkState(t, a, b, p2p.LinkDirect, 30*time.Second)
			t.Logf("lost after %v, direct again %v later", lost, direct)
			if all := time.Since(moved); all > 15*time.Second {
				t.Errorf("direct again after %v, want 15 s at most", all)
			}
			checkEcho(t, a, b)
			checkEcho(t, b, relay)
			time.Sleep(time.Minute)
		}
	})
}

func TestLink_FailsOverToAnotherRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		first, a, b, _, _ := startTwoHomesAndRelay(t, n, Symmetric, Symmetric)
		second := startEchoBox(t, n.AddMachine(), 4)
		FormCircle(t, first, second, a, b)
		waitForLinkState(t, a, b, p2p.LinkRelayed, 30*time.Second)
		time.Sleep(time.Minute)
		relays := map[any]*Box{first.Self(): first, second.Self(): second}
		dead := relayBetween(a, b)
		relays[dead].Stop()
		a.WaitFor(t, "through the other relay", 30*time.Second, func() bool { return a.LinkStateTo(b) == p2p.LinkRelayed && relayBetween(a, b) != dead })
		checkEcho(t, a, b)
	})
}

func TestLink_DetectsAndRecoversFromUnpluggedCable(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond, PacketLossRate: 0.01})
		relay, a, b, ra, _ := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
		waitForLinkState(t, a, b, p2p.LinkDirect, 30*time.Second)
		time.Sleep(20 * time.Second)
		ra.SetUnplugged(true)
		d := b.WaitFor(t, "the loss noticed", 10*time.Second, func() bool { return b.LinkStateTo(a) == p2p.LinkDown })
		t.Logf("noticed after %v", d)
		time.Sleep(20 * time.Minute) // the redial backoff reaches its maximum long before this ends
		ra.SetUnplugged(false)
		d = b.WaitFor(t, "link", 30*time.Second, func() bool { return b.LinkStateTo(a) != p2p.LinkDown && a.LinkStateTo(relay) == p2p.LinkDirect })
		t.Logf("linked %v after the cable was back", d)
		waitForLinkState(t, b, a, p2p.LinkDirect, 30*time.Second)
		checkEcho(t, a, b)
	})
}

func TestLink_KeepsSameConnectionWhileIdle(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		relay, a, b, _, _ := startTwoHomesAndRelay(t, n, PortRestricted, AddressRestricted)
		waitForLinkState(t, a, b, p2p.LinkDirect, 30*time.Second)
		time.Sleep(time.Minute)
		since := map[*Box]time.Time{}
		for _, x := range []*Box{relay, a, b} {
			for _, l := range x.LinkStatuses() {
				if l.State != p2p.LinkDirect {
					t.Errorf("link %+v", l)
				}
				since[x] = l.StateChangedAt
			}
		}
		time.Sleep(65 * time.Minute) // idle for longer than any NAT mapping or relay reservation lasts
		for _, x := range []*Box{relay, a, b} {
			links := x.LinkStatuses()
			if last := links[len(links)-1]; last.State != p2p.LinkDirect || !last.StateChangedAt.Equal(since[x]) {
				t.Errorf("an idle link was replaced: %+v", last)
			}
		}
	})
}

// TestLink_ConnectsWhenPeerLearnsMembershipLate checks that a link is established when a new box
// learns of its membership before the other boxes do.
func TestLink_ConnectsWhenPeerLearnsMembershipLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, n.AddRouter(PortRestricted).AddMachine(), 2)
		members := []p2p.Member{{Box: a.Self()}, {Box: b.Self()}}
		b.AddAddrHints(a.Self(), a.Addrs()...)
		b.SetMembers(members)
		time.Sleep(time.Minute)
		if b.LinkStateTo(a) != p2p.LinkDown {
			t.Fatal("linked with who does not know it")
		}
		a.SetMembers(members) // host a cannot dial through the NAT, so host b has to redial
		d := b.WaitFor(t, "a link", 20*time.Second, func() bool { return b.LinkStateTo(a) == p2p.LinkDirect && a.LinkStateTo(b) == p2p.LinkDirect })
		t.Logf("linked after %v", d)
		checkEcho(t, a, b)
	})
}

func TestLink_WorksOnLANWithoutInternet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		r := n.AddRouter(Symmetric)
		a, b := startEchoBox(t, r.AddMachine(), 1), startEchoBox(t, r.AddMachine(), 2)
		r.SetUnplugged(true)
		FormCircle(t, a, b)
		waitForLinkState(t, a, b, p2p.LinkDirect, 10*time.Second)
		checkEcho(t, a, b)
	})
}

// TestHeartbeat_SurvivesSaturatedUplink checks that heartbeats still get through a slow uplink that
// is saturated, so that a busy connection is not mistaken for a dead one.
func TestHeartbeat_SurvivesSaturatedUplink(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		_, a, b, ra, _ := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
		const rate = 4e6 // bits per second
		ra.LimitBandwidth(rate, 10*rate, 256<<10)
		waitForLinkState(t, a, b, p2p.LinkDirect, 30*time.Second)
		time.Sleep(20 * time.Second)
		since := linkTo(a, b).StateChangedAt
		s, err := a.Open(t.Context(), b.Self(), echoProtocol)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Reset()
		const size = 5 << 20
		begun := time.Now()
		go func() { s.Write(make([]byte, size)); s.CloseWrite() }()
		got, err := io.Copy(io.Discard, s)
		took := time.Since(begun)
		share := float64(got) * 8 / took.Seconds() / rate
		t.Logf("%d bytes in %v: %.0f %% of the line, round trip %v", got, took, 100*share, linkTo(a, b).SmoothedRTT)
		if err != nil || got != size || share > 1 || share < 0.5 {
			t.Errorf("%d bytes, %v, %.2f of the line", got, err, share)
		}
		if !linkTo(a, b).StateChangedAt.Equal(since) {
			t.Error("the connection was replaced")
		}
	})
}

func linkTo(a, b *Box) p2p.LinkStatus {
	for _, l := range a.LinkStatuses() {
		if l.Box == b.Self() {
			return l
		}
	}
	return p2p.LinkStatus{}
}

// TestLink_ReconnectsWithoutRelay checks that two homes reconnect after their last public member
// has stopped, using each other's last known address.
func TestLink_ReconnectsWithoutRelay(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		relay, a, b, ra, _ := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
		waitForLinkState(t, a, b, p2p.LinkDirect, 30*time.Second)
		time.Sleep(time.Minute)
		relay.Stop()
		time.Sleep(time.Hour)
		if a.LinkStateTo(b) != p2p.LinkDirect {
			t.Fatal("the link did not outlive the relay")
		}
		ra.SetUnplugged(true)
		waitForLinkState(t, b, a, p2p.LinkDown, 10*time.Second)
		time.Sleep(20 * time.Second) // shorter than the NAT idle timeout
		ra.SetUnplugged(false)
		d := waitForLinkState(t, a, b, p2p.LinkDirect, time.Minute)
		t.Logf("direct after %v", d)
		checkEcho(t, a, b)
	})
}
