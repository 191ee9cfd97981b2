package domain

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"

	"redhen/appliance/public/relay"
	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
)

// testRelay is a real relay for the zone eggs.test on the loopback interface.
type testRelay struct {
	*relay.Relay
	t     *testing.T
	admin relay.Admin
}

// newRelayEnv starts a relay, and gives the first two boxes of a circle real connections to it.
func newRelayEnv(t *testing.T) (*testEnv, testRelay) {
	loopback, dir := netip.MustParseAddr("127.0.0.1"), t.TempDir()
	offline := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }}
	r, err := relay.Open(relay.Config{
		StateDir: dir, ListenIP: loopback, DNSAddr: "127.0.0.1:0", Resolver: offline,
		Identity: relay.Identity{Zone: "eggs.test", Host: "relay.test", Addrs: []netip.Addr{loopback}},
	})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- r.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	e := newTestEnv(t)
	e.reachable[loopback] = true
	id, port := r.IDAndPort()
	for i, box := range e.boxes[:2] {
		host, err := p2p.New(p2p.Config{Key: testKey(t, byte(i+1)), ListenIP: loopback})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { host.Close() })
		m := e.managers[box]
		m.cfg.NewProvider, m.cfg.SitesEnabled = m.newProvider, func() bool { return true }
		m.cfg.RelayClient = relayapi.Client{Transport: host, RosterChain: func() [][]byte { return e.chain }, LookupHost: e.lookup}
		m.cfg.RentedRelays = func() []addrbook.RentedRelay {
			return []addrbook.RentedRelay{{Box: id, Addr: netip.AddrPortFrom(loopback, uint16(port))}}
		}
	}
	return e, testRelay{r, t, relay.Admin{StateDir: dir}}
}

func (r testRelay) invite(opt relay.InviteOptions) string {
	inv, _, err := r.admin.Invite(opt)
	if err != nil {
		r.t.Fatal(err)
	}
	return inv.Link()
}

func (r testRelay) expectAnswer(name string, kind uint16, want ...string) {
	r.t.Helper()
	reply, err := dns.Exchange(new(dns.Msg).SetQuestion(name+".eggs.test.", kind), r.DNSAddrs()[0].String())
	if err != nil {
		r.t.Fatal(err)
	}
	var got []string
	for _, rr := range reply.Answer {
		got = append(got, strings.TrimPrefix(rr.String(), rr.Header().String()))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("%s %s is %q, want %q", name, dns.TypeToString[kind], got, want)
	}
}

func TestRedeemInvitation_LetsAnyBoxPublishTheName(t *testing.T) {
	e, r := newRelayEnv(t)
	ctx, link := t.Context(), r.invite(relay.InviteOptions{})
	for _, typed := range []string{" Hens ", "hens.eggs.test."} {
		if err := e.managers[e.boxes[0]].RedeemInvitation(ctx, link+"\n", Settings{Domain: typed}); err != nil {
			t.Fatal(err)
		}
	}
	m := e.managers[e.boxes[1]]
	expectNames(t, m, "hens.eggs.test")
	s, _, _ := m.Settings()
	challenge := []libdns.Record{libdns.TXT{Name: "_acme-challenge", Text: "token"}}
	_, err := m.ChallengeProvider(s).AppendRecords(ctx, s.Domain+".", challenge)
	if err = errors.Join(err, m.SetCAA(ctx, s, "ca.test", []string{"https://ca.test/1"})); err != nil {
		t.Fatal(err)
	}
	r.expectAnswer("_acme-challenge.hens", dns.TypeTXT, `"token"`)
	m.checkAndUpdate(ctx)

	// The next round restores records that a relay has missed or lost.
	p := m.newProvider(s)
	_, err = p.ChallengeProvider().DeleteRecords(ctx, s.Domain+".", challenge)
	if err = errors.Join(err, p.SetAddresses(ctx, nil, 0), p.UpdateCAA(ctx, s.Domain, nil, nil)); err != nil {
		t.Fatal(err)
	}
	r.expectAnswer("hens", dns.TypeA)
	m.checkAndUpdate(ctx)
	r.expectAnswer("hens", dns.TypeA, "127.0.0.1")
	r.expectAnswer("site.hens", dns.TypeA, "127.0.0.1")
	r.expectAnswer("mill-lane-home.hens", dns.TypeA, "192.168.1.5")
	r.expectAnswer("hens", dns.TypeCAA, `0 issue "ca.test; accounturi=https://ca.test/1"`)
	r.expectAnswer("_acme-challenge.hens", dns.TypeTXT)
	expectErrorCode(t, m.RemoveRelay(ctx, m.Relays()[0].Relay), "relay-has-name")
}

func TestRedeemInvitation_WithoutANameOnlyAddsTheRelay(t *testing.T) {
	e, r := newRelayEnv(t)
	ctx, m := t.Context(), e.managers[e.boxes[1]]
	runCtx, cancel := context.WithCancel(ctx)
	m.cfg.OnRelaysChanged = cancel
	if err := e.managers[e.boxes[0]].RedeemInvitation(ctx, r.invite(relay.InviteOptions{}), Settings{}); err != nil {
		t.Fatal(err)
	}
	m.maintainRelays(runCtx) // returns once the other box has announced the relay
	m.syncRelays(ctx, m.admissions())
	status := m.Relays()[0]
	if m.PublicDomain() != "" || !slices.Equal(m.InvitedRelayAddrs(), m.cfg.RentedRelays()) || status.DailyLimitBytes != relay.DefaultInvitedDailyByteLimit {
		t.Errorf("got the name %q and the relay %+v at %v", m.PublicDomain(), status, m.InvitedRelayAddrs())
	}
	for used, want := range map[int64]Verdict{79: VerdictEverywhere, 80: VerdictEverywhere, 100: VerdictUnreachable} {
		m.recordRelayStatuses([]relayapi.RelayStatus{{Relay: relayapi.Relay{ID: status.Relay}, Usage: relayapi.Usage{BytesToday: used, DailyByteLimit: 100}}})
		if got := m.TestRouters(ctx).Verdict; got != want || m.Relays()[0].IsNearLimit() != (used >= 80) {
			t.Errorf("at %d %% of the limit: verdict %s, status %+v", used, got, m.Relays())
		}
	}
	if err := m.RemoveRelay(ctx, status.Relay); err != nil || m.InvitedRelayAddrs() != nil || !slices.Contains(m.RemovedRelays(), status.Relay) {
		t.Errorf("after the removal, the relays are %v: %v", m.InvitedRelayAddrs(), err)
	}
	if err := m.RedeemInvitation(ctx, r.invite(relay.InviteOptions{}), Settings{}); err != nil || len(m.RemovedRelays()) != 0 {
		t.Errorf("after a new invitation, %v are still excluded: %v", m.RemovedRelays(), err)
	}
}

func TestRedeemInvitation_ExplainsMistakesAndSpendsNothing(t *testing.T) {
	e, r := newRelayEnv(t)
	ctx, m, link := t.Context(), e.managers[e.boxes[0]], r.invite(relay.InviteOptions{})
	hens := Settings{Domain: "hens"}
	expectErrorCode(t, m.RedeemInvitation(ctx, "hello", hens), "not-invitation")
	expectErrorCode(t, m.RedeemInvitation(ctx, link[:len(link)-5], hens), "invitation-damaged")
	expectErrorCode(t, m.RedeemInvitation(ctx, r.invite(relay.InviteOptions{ForRelay: true}), hens), "invitation-for-relay")
	expectErrorCode(t, m.RedeemInvitation(ctx, link, Settings{Domain: "the hens"}), "label-invalid")
	expectErrorCode(t, m.RedeemInvitation(ctx, link, Settings{Domain: "hens", Port: 80}), "port")
	expectErrorCode(t, m.SetSettings(ctx, Settings{Domain: "hens.eggs.test", DNSProvider: ProviderRelay}), "needs-invitation")
	e.formatLevel = 2
	expectErrorCode(t, m.RedeemInvitation(ctx, link, hens), "needs-update")
	if listing, err := r.admin.List(); err != nil || len(listing.Circles) != 0 || len(e.vault.entries) != 0 {
		t.Errorf("the relay lists %+v and the vault has %d entries: %v", listing, len(e.vault.entries), err)
	}
}
