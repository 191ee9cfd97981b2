package pair

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// newGiftJoiner returns a joining box that a member has prepared as a gift for a friend, and that
// therefore has no keeper of its own yet.
func newGiftJoiner(t testing.TB, at *p2ptest.Machine, seed byte, name string) *testJoiner {
	j := newTestJoiner(t, at, seed, name)
	j.app.IsGift, j.app.KeeperID, j.app.KeeperKey, j.app.NewAccountRecord = true, "", nil, nil
	return j
}

func TestGift_GiverBecomesKeeper(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL, GiftRecipient: "Mill Lane"})
		m.Stop() // simulating a running box for a month would take a minute
		time.Sleep(29 * 24 * time.Hour)
		w.startMember(m)
		j := newGiftJoiner(t, n.AddRouter(p2ptest.PortRestricted).AddMachine(), 2, "Mill")
		done := j.joinAsync(t.Context(), tk)
		p := waitForPendingJoin(t, m)
		if !p.Application.IsGift || p.Application.KeeperName != "Ada" {
			t.Errorf("pending %+v", p)
		}
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)
		giver, _ := w.currentRoster().Box(m.Self())
		got, _ := w.currentRoster().Box(j.Self())
		if !got.IsUnclaimedGift || got.KeeperID != giver.KeeperID || !got.KeeperKey.Equal(giver.KeeperKey) {
			t.Errorf("got %+v, want the keeper of %+v", got, giver)
		}
		if list := m.inviter.Tickets(); len(list) != 1 || list[0].GiftRecipient != "Mill Lane" {
			t.Errorf("tickets %+v", list)
		}
		assertEchoWorks(t, j.Box, m.Self())
	})
}

func TestGift_JoinsAfterARejection(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{GiftRecipient: "Mill Lane"})
		j := newGiftJoiner(t, n.AddMachine(), 2, "Mill")
		done := j.joinAsync(t.Context(), tk)
		m.inviter.Reject(waitForPendingJoin(t, m).Box)
		if r := asRefusal((<-done).err); r == nil || r.Code != CodeRejectedByUser || m.inviter.Tickets()[0].State != TicketOpen {
			t.Fatalf("got %v and the tickets %+v", r, m.inviter.Tickets())
		}
		done = j.joinAsync(t.Context(), tk)
		if err := m.inviter.Approve(t.Context(), waitForPendingJoin(t, m).Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)
	})
}

func TestRejectTicket_KeepsTheApprovalOfAnotherBox(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		_, m := newTestCircle(t, n.AddMachine())
		id := mustIssueTicket(t, m.inviter, TicketOptions{}).ID()
		if err := m.inviter.ReserveTicket(AuthenticatedBox{Box: identtest.Key(2).BoxID(), TicketID: id}); err != nil {
			t.Fatal(err)
		}
		if err := m.inviter.RejectTicket(id, identtest.Key(3).BoxID()); err != ErrNoOpenTicket {
			t.Errorf("rejecting another box: %v", err)
		}
		if err := m.inviter.RevokeTicket(id); err != nil {
			t.Errorf("revoking: %v", err)
		}
	})
}

// TestJoin_RequiresGiftTicketWithoutKeeper checks that a box without a keeper of its own can join
// under the inviting box's keeper only with an invitation (ticket) that was issued for a gift, a
// box prepared for a friend. A box that brings its own account can use such an invitation too.
func TestJoin_RequiresGiftTicketWithoutKeeper(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		_, m := newTestCircle(t, n.AddMachine())
		j := newGiftJoiner(t, n.AddMachine(), 2, "Mill")
		r := <-j.joinAsync(t.Context(), mustIssueTicket(t, m.inviter, TicketOptions{AutoApprove: true}))
		if asRefusal(r.err) == nil {
			t.Errorf("no gift: got %v", r.err)
		}
		k := newTestJoiner(t, n.AddMachine(), 3, "Elm")
		if r := <-k.joinAsync(t.Context(), mustIssueTicket(t, m.inviter, TicketOptions{AutoApprove: true, GiftRecipient: "Elm Row"})); r.err != nil {
			t.Errorf("with an account: %v", r.err)
		}
	})
}

// TestGift_RejectsKeeperOtherThanGiver checks that a box that was prepared as a gift for a friend
// can join only under the keeper who gave it, and cannot name another keeper in its application.
func TestGift_RejectsKeeperOtherThanGiver(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		j := newGiftJoiner(t, n.AddMachine(), 2, "Mill")
		me, _ := w.currentRoster().Box(m.Self())
		c := challengeMessage{CircleID: w.currentRoster().Circle(), InviterKeeperID: me.KeeperID, InviterKeeperKey: me.KeeperKey}
		accept := func(a JoinApplication, tk ticketRecord) error {
			change := roster.NewAdmitChange(a.admitBody(c, m.Self(), j.Self()), j.key)
			_, err := m.inviter.validateApplication(w.currentRoster(), tk, c, applicationMessage{EncodedApplication: wire.MustMarshal(a), EncodedAdmission: roster.Encode(change)}, j.Self())
			return err
		}
		good := j.app
		good.HouseID, good.KeeperID, good.KeeperKey = ident.NewHouseID(), me.KeeperID, me.KeeperKey
		if err := accept(good, ticketRecord{ID: "x", GiftRecipient: "Mill"}); err != nil {
			t.Errorf("as it should be: %v", err)
		}
		account, key := good, good
		account.KeeperID, key.KeeperKey = ident.NewAccountID(), identtest.Key(55).Public()
		for name, err := range map[string]error{
			"no gift":         accept(good, ticketRecord{ID: "x"}),
			"another account": accept(account, ticketRecord{ID: "x", GiftRecipient: "Mill"}),
			"another key":     accept(key, ticketRecord{ID: "x", GiftRecipient: "Mill"}),
		} {
			if asRefusal(err) == nil {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}

// TestJoin_FindsMovedInviterThroughMember checks that a box that was prepared as a gift finds the
// inviting box, although that box's address has changed since the invitation was issued. It reaches
// the inviting box through any member that is listed in Joiner.ExtraRoutes and relays to it.
func TestJoin_FindsMovedInviterThroughMember(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, public := newTestCircle(t, n.AddMachine())
		router := n.AddRouter(p2ptest.PortRestricted)
		home := &testMember{env: w, key: identtest.Key(3), location: router.AddMachine()}
		w.mustApply(roster.NewAdmitChange(roster.AdmitBody{
			Circle: w.currentRoster().Circle(), InviterBox: public.key.BoxID(), JoiningBox: home.key.BoxID(), BoxName: "elm",
			House: ident.NewHouseID(), HouseName: "Elm Row", KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(103).Public(),
		}, public.key, home.key))
		w.startMember(home)
		tk := mustIssueTicket(t, home.inviter, TicketOptions{TTL: GiftTicketTTL, GiftRecipient: "Mill Lane"}) // issued before any member relays to the inviter
		if tk.Relay != nil {
			t.Fatal("the ticket names a relay: this test has lost its point")
		}
		home.AddAddrHints(public.Self(), public.Addrs()...)
		assertEchoWorks(t, home.Box, public.Self())
		router.ChangeWANAddr()
		time.Sleep(time.Minute)

		j := newGiftJoiner(t, n.AddRouter(p2ptest.PortRestricted).AddMachine(), 2, "Mill")
		unreachable := RouteToInviter{Box: identtest.Key(77).BoxID(), Addrs: []netip.AddrPort{netip.MustParseAddrPort("8.8.8.8:4717")}}
		routes := []RouteToInviter{{Box: home.Self(), Addrs: tk.InviterAddrs}, unreachable, {Box: public.Self(), Addrs: public.Addrs()}}
		done := make(chan joinResult, 1)
		go func() {
			r, err := Join(t.Context(), Joiner{Host: j.Host, Key: j.key, Ticket: tk, ExtraRoutes: routes, Application: j.app})
			done <- joinResult{r, err}
		}()
		p := waitForPendingJoin(t, home)
		synctest.Wait()
		if err := home.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)
		assertEchoWorks(t, j.Box, home.Self())
	})
}

func TestDialTargets_LimitsExtraRoutes(t *testing.T) {
	inviter := identtest.Key(1).BoxID()
	j := Joiner{}
	j.Ticket.InviterID = inviter
	for i := range byte(100) {
		j.ExtraRoutes = append(j.ExtraRoutes, RouteToInviter{Box: identtest.Key(100 + i).BoxID(), Addrs: []netip.AddrPort{netip.AddrPortFrom(netip.AddrFrom4([4]byte{8, 0, 0, i}), 4717)}})
	}
	j.ExtraRoutes[0].Box = inviter
	all := j.dialTargets()
	if len(all) != MaxExtraRoutes+1 || all[1].RelayBox != "" || len(all[1].Addrs) != 1 || all[2].RelayBox != j.ExtraRoutes[1].Box || all[2].Box != inviter {
		t.Errorf("%d ways: %+v", len(all), all[:3])
	}
}

// A gift that is plugged in on day 45 keeps trying, and joins when the giver extends its ticket. A
// giver whose clock was years behind when it issued the ticket is in the same position.
func TestGiftTicket_JoinsLateOnceExtended(t *testing.T) {
	for _, age := range []time.Duration{45 * 24 * time.Hour, 29 * year} {
		runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
			w, m := newTestCircle(t, n.AddMachine())
			w.clockOffset.Store(int64(-age))
			gift := mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL, AutoApprove: true, GiftRecipient: GiftRecipient("Mill", "Clara Weiß")})
			ordinary := mustIssueTicket(t, m.inviter, TicketOptions{})
			m.Stop()
			w.clockOffset.Store(0)
			go w.startMember(m).inviter.Run(t.Context())
			j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			result := j.joinAsync(ctx, gift)
			select {
			case r := <-result:
				t.Fatalf("the attempt with an expired ticket ended: %+v", r)
			case <-time.After(5 * time.Minute):
			}
			if err := m.inviter.ExtendGiftTicket(ordinary.ID()); !errors.Is(err, ErrNoOpenTicket) {
				t.Errorf("extending an ordinary ticket: %v", err)
			}
			if err := m.inviter.ExtendGiftTicket(gift.ID()); err != nil {
				t.Fatal(err)
			}
			j.applyWelcome(t, w, <-result)
			if err := m.inviter.ExtendGiftTicket(gift.ID()); !errors.Is(err, ErrNoOpenTicket) {
				t.Errorf("extending a used ticket: %v", err)
			}
		})
	}
}
