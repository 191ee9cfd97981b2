package domain

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
)

func addrComparer() cmp.Option {
	return cmp.Comparer(func(a, b netip.Addr) bool { return a == b })
}

// TestManager_PublishesReachableHouses checks that the records point at the reachable houses.
// Within a minute after a house is lost, they point only at the remaining ones.
func TestManager_PublishesReachableHouses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.reachable[testAddr(1)], w.reachable[testAddr(2)] = true, true
		w.setDomain()
		d := w.newManager(w.boxes[0])
		w.runFor(d, 50*time.Second)
		both := []netip.Addr{testAddr(1), testAddr(2)}
		want := []HostRecord{{Name: "hens.dedyn.io", Addrs: both}, {Name: "hill-farm.hens.dedyn.io", Addrs: both}, {Name: "mill-lane.hens.dedyn.io", Addrs: both[:1]}, {Name: "oak-street.hens.dedyn.io", Addrs: both[1:]}}
		if diff := cmp.Diff(want, w.lastUpdate(), addrComparer()); diff != "" || len(w.updates) != 1 {
			t.Errorf("written %d times: %s", len(w.updates), diff)
		}
		w.mu.Lock()
		w.reachable[testAddr(2)], w.linkStates[w.boxes[1]] = false, p2papi.LinkDown
		w.mu.Unlock()
		w.runFor(d, time.Minute)
		if got := w.lastUpdate()[0].Addrs; !slices.Equal(got, both[:1]) {
			t.Errorf("a minute after the fire: %v", got)
		}
		if r := d.LatestReport(); r.Problem != NoProblem || r.ProblemSince == 0 {
			t.Errorf("report: %+v", r)
		}
	})
}

// TestManager_FollowsHouseRename checks that a renamed house gets a record for its new name. The
// old name keeps working until the house has been renamed several more times.
func TestManager_FollowsHouseRename(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.reachable[testAddr(1)] = true
		w.setDomain()
		d := w.newManager(w.boxes[0])
		w.runFor(d, 50*time.Second)
		rename := func(name string) {
			house, _ := w.roster.House("0000000000000001")
			renamed, err := w.roster.Apply(roster.NewRenameChange(roster.RenameBody{Circle: w.roster.Circle(), House: house.ID, NameRevision: house.NameRev, NewName: name}, testKey(t, 1)))
			if err != nil {
				t.Fatal(err)
			}
			w.roster = renamed
		}
		all := []netip.Addr{testAddr(1)}
		rename("Mill Road")
		w.runFor(d, 50*time.Second)
		want := []HostRecord{{Name: "hens.dedyn.io", Addrs: all}, {Name: "hill-farm.hens.dedyn.io", Addrs: all}, {Name: "mill-lane.hens.dedyn.io", Addrs: all}, {Name: "mill-road.hens.dedyn.io", Addrs: all}, {Name: "oak-street.hens.dedyn.io", Addrs: all}}
		if diff := cmp.Diff(want, w.lastUpdate(), addrComparer()); diff != "" {
			t.Error(diff)
		}
		if own := d.PrimaryHostNames(); !slices.Equal(own, []string{"hens.dedyn.io", "hill-farm.hens.dedyn.io", "mill-road.hens.dedyn.io", "oak-street.hens.dedyn.io"}) {
			t.Errorf("people are told %q", own)
		}
		if boxes, known := d.BoxesForHost("mill-lane.hens.dedyn.io"); !known || !slices.Equal(boxes, w.boxes[:1]) {
			t.Errorf("the old name leads to %v", boxes)
		}
		for _, name := range []string{"b", "c", "d", "e"} {
			rename(name)
		}
		w.runFor(d, 50*time.Second)
		if last := w.lastUpdate(); !slices.ContainsFunc(last, func(h HostRecord) bool { return h.Name == "mill-lane.hens.dedyn.io" && h.Addrs == nil }) {
			t.Errorf("the first name was not taken back: %v", last)
		}
	})
}

// TestManager_ToleratesOneFailedProbe checks that a single failed probe does not remove the address
// of a house that is still connected.
func TestManager_ToleratesOneFailedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.reachable[testAddr(1)], w.reachable[testAddr(2)] = true, true
		w.setDomain()
		d := w.newManager(w.boxes[0])
		d.checkAndUpdate(t.Context())
		w.reachable[testAddr(2)] = false
		d.checkAndUpdate(t.Context())
		w.reachable[testAddr(2)] = true
		d.checkAndUpdate(t.Context())
		if len(w.updates) != 1 {
			t.Errorf("written %d times", len(w.updates))
		}
		w.reachable[testAddr(2)] = false
		d.checkAndUpdate(t.Context())
		d.checkAndUpdate(t.Context())
		if got := w.lastUpdate()[0].Addrs; !slices.Equal(got, []netip.Addr{testAddr(1)}) {
			t.Errorf("a closed door stays: %v", got)
		}
	})
}

func TestManager_OnlyResponsibleBoxUpdates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.reachable[testAddr(1)] = true
		w.setDomain()
		w.isLeader = false
		d := w.newManager(w.boxes[0])
		w.runFor(d, time.Minute)
		if len(w.updates) != 0 {
			t.Error("a box wrote that does not lead")
		}
		// Two houses are lost and there is no leader, so the remaining box updates the records.
		w.hasLeader = false
		for _, b := range w.boxes[1:] {
			w.linkStates[b] = p2papi.LinkDown
		}
		w.runFor(d, time.Minute)
		if len(w.updates) != 1 {
			t.Errorf("the last house wrote %d times", len(w.updates))
		}
	})
}

func TestManager_ReportsProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.setDomain()
		d := w.newManager(w.boxes[0])
		expect := func(want Problem) {
			t.Helper()
			d.checkAndUpdate(t.Context())
			d.checkAndUpdate(t.Context())
			if got := d.LatestReport().Problem; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		expect(ProblemNoHouseReachable)
		if len(w.updates) != 0 {
			t.Error("the name was taken from all houses")
		}
		w.reachable[testAddr(1)] = true
		w.providerErr = ErrTokenRejected
		expect(ProblemTokenRejected)
		w.providerErr = errors.New("no route")
		time.Sleep(maxDNSUpdateRetryDelay) // wait for the retry
		expect(ProblemUpdateFailed)
		w.providerErr = nil
		time.Sleep(maxDNSUpdateRetryDelay)
		expect(NoProblem)
		w.lookupResult = []netip.Addr{testAddr(99)}
		expect(ProblemResolvesElsewhere)
	})
}

// TestManager_ReportsStolenToken checks that after a box is stolen, the domain's status reports a
// problem until a keeper sets a new API token for the DNS provider, because the stolen box knew the
// old token.
func TestManager_ReportsStolenToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.setDomain()
		w.reachable[testAddr(1)] = true
		d := w.newManager(w.boxes[0])
		expect := func(when string, want Problem) {
			t.Helper()
			time.Sleep(time.Hour)
			d.checkAndUpdate(t.Context())
			d.checkAndUpdate(t.Context())
			if got := d.LatestReport().Problem; got != want {
				t.Errorf("%s: got %q, want %q", when, got, want)
			}
		}
		expect("before", NoProblem)
		lost, _ := w.roster.Box(w.boxes[2])
		theft, err := w.roster.Apply(roster.NewDeclareStolenChange(roster.RemoveBody{
			CircleID: w.roster.Circle(), RemovedBox: lost.ID, BoxRevision: lost.StatusRevision, Time: time.Now().UnixMilli(),
		}, testKey(t, 101), testKey(t, 102)))
		if err != nil {
			t.Fatal(err)
		}
		w.roster = theft
		expect("after the theft", ProblemTokenStolen)
		w.reachable[testAddr(1)] = false
		if expect("without an open port", ProblemNoHouseReachable); d.ReportForKeepers().Problem != ProblemTokenStolen {
			t.Errorf("closed ports hide the theft: %+v", d.ReportForKeepers())
		}
		w.reachable[testAddr(1)] = true
		s, _, _ := d.Settings()
		expectErrorCode(t, d.SetSettings(t.Context(), s), "token-stolen")
		s.Token = "new"
		if err := d.SetSettings(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		expect("with another token", NoProblem)
		friend, _ := w.roster.Box(w.boxes[1])
		w.roster, err = w.roster.Apply(roster.NewSplitChange(roster.SplitBody{
			CircleID: w.roster.Circle(), LeavingBoxes: []roster.BoxRevision{{Box: friend.ID, Rev: friend.StatusRevision}}, Time: time.Now().UnixMilli(),
		}, testKey(t, 101)))
		if err != nil {
			t.Fatal(err)
		}
		expect("after a parting", ProblemTokenStolen)
	})
}

func TestSettings_RejectsInvalidValues(t *testing.T) {
	good := Settings{Domain: "hens.example.org", DNSProvider: ProviderRFC2136, NameServer: "192.0.2.1", TSIGKeyName: "k", TSIGSecret: "a2V5"}
	for name, change := range map[string]func(*Settings){
		"no name":       func(s *Settings) { s.Domain = "" },
		"one label":     func(s *Settings) { s.Domain = "hens" },
		"address":       func(s *Settings) { s.Domain = "192.0.2.1" },
		"letters":       func(s *Settings) { s.Domain = "hens_.example.org" },
		"long":          func(s *Settings) { s.Domain = strings.Repeat("a.", 60) + "org" },
		"other zone":    func(s *Settings) { s.Zone = "example.com" },
		"half a label":  func(s *Settings) { s.Zone = "ens.example.org" },
		"no provider":   func(s *Settings) { s.DNSProvider = "x" },
		"no token":      func(s *Settings) { s.DNSProvider = ProviderDeSEC },
		"no server":     func(s *Settings) { s.NameServer = "" },
		"bad key":       func(s *Settings) { s.TSIGSecret = "%" },
		"line break":    func(s *Settings) { s.ACMEContactEmail = "a@b\nc" },
		"authority":     func(s *Settings) { s.ACMEDirectoryURL = "http://x/" },
		"port":          func(s *Settings) { s.Port = 8080 },
		"search":        func(s *Settings) { s.CTSearch = "certspotter" },
		"authority key": func(s *Settings) { s.RootCAs = "x" },
	} {
		s := good
		change(&s)
		s.normalize()
		err := s.validate()
		if e, ok := errors.AsType[*i18n.Error](err); !ok || !strings.HasSuffix(e.Error(), "Nothing was changed.") {
			t.Errorf("%s: %v", name, err)
		}
	}
	good.normalize()
	if err := good.validate(); err != nil || good.NameServer != "192.0.2.1:53" || good.Zone != "hens.example.org" {
		t.Errorf("good settings: %v, %+v", err, good)
	}
}

func TestSetSettings_StoresNothingIfTokenRejected(t *testing.T) {
	w := newTestEnv(t)
	w.providerErr = ErrTokenRejected
	err := w.newManager(w.boxes[0]).SetSettings(t.Context(), Settings{Domain: "hens.dedyn.io", DNSProvider: ProviderDeSEC, Token: "t"})
	if e, ok := errors.AsType[*i18n.Error](err); !ok || !strings.Contains(e.Error(), "desec.io rejected") {
		t.Errorf("%v", err)
	}
	if len(w.vault.entries) != 0 {
		t.Error("something was kept")
	}
}

func TestProbe_AllowsOnlyAnnouncedPublicAddresses(t *testing.T) {
	w := newTestEnv(t)
	d := w.newManager(w.boxes[0])
	for _, tc := range []struct {
		box  ident.BoxID
		at   string
		want bool
	}{
		{w.boxes[1], testAddr(2).String(), true}, {w.boxes[1], testAddr(3).String(), false},
		{w.boxes[1], "192.168.1.5", false}, {testKey(t, 9).BoxID(), testAddr(2).String(), false},
	} {
		if got := d.isProbeAllowed(tc.box, netip.MustParseAddr(tc.at)); got != tc.want {
			t.Errorf("%s at %s: %v", tc.box.Short(), tc.at, got)
		}
	}
}

// TestRFC2136Provider_SendsSignedUpdate checks that all changes are sent in one signed update, and
// that a wrong key is distinguished from an unreachable server.
func TestRFC2136Provider_SendsSignedUpdate(t *testing.T) {
	const secret = "a2V5a2V5a2V5a2V5a2V5a2V5a2V5a2V5"
	got := make(chan *dns.Msg, 1)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	srv := &dns.Server{Listener: l, MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }, TsigSecret: map[string]string{"k.": secret}, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, r *dns.Msg) {
		m := new(dns.Msg)
		m.SetReply(r)
		if w.TsigStatus() != nil {
			m.Rcode = dns.RcodeNotAuth
		} else {
			got <- r
			m.SetTsig("k.", dns.HmacSHA256, 300, time.Now().Unix())
		}
		w.WriteMsg(m)
	})}
	go srv.ActivateAndServe() // stopped by Shutdown
	defer srv.Shutdown()
	s := Settings{Domain: "hens.example.org", DNSProvider: ProviderRFC2136, NameServer: l.Addr().String(), TSIGKeyName: "k", TSIGSecret: secret}
	s.normalize()
	p := &rfc2136Provider{s}
	if err := p.SetAddresses(t.Context(), []HostRecord{{Name: "hens.example.org", Addrs: []netip.Addr{testAddr(1), netip.MustParseAddr("2001:db8::1")}}}, time.Minute); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, rr := range (<-got).Ns {
		lines = append(lines, strings.ReplaceAll(rr.String(), "\t", " "))
	}
	want := []string{
		"hens.example.org. 0 CLASS255 A ", "hens.example.org. 0 CLASS255 AAAA ",
		"hens.example.org. 60 IN A 198.51.100.1", "hens.example.org. 60 IN AAAA 2001:db8::1",
	}
	for i := range lines {
		lines[i] = strings.Replace(lines[i], "ANY", "CLASS255", 1)
	}
	if !slices.Equal(lines, want) {
		t.Errorf("update: %q", lines)
	}
	if err := p.UpdateCAA(t.Context(), s.Domain, []string{"new"}, []string{"old"}); err != nil {
		t.Fatal(err)
	}
	// Class NONE deletes a single record, and leaves the owner's (RFC 2136, section 2.5.4).
	if update := fmt.Sprint((<-got).Ns); strings.ReplaceAll(update, "\t", " ") != `[hens.example.org. 0 NONE CAA 0 issue "old" hens.example.org. 60 IN CAA 0 issue "new"]` {
		t.Errorf("CAA update: %s", update)
	}
	s.TSIGSecret = "eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4"
	if err := (&rfc2136Provider{s}).Prepare(t.Context(), &s); !errors.Is(err, ErrTokenRejected) {
		t.Errorf("a wrong key: %v", err)
	}
	s.NameServer = "127.0.0.1:1"
	if err := (&rfc2136Provider{s}).Prepare(t.Context(), &s); err == nil || errors.Is(err, ErrTokenRejected) {
		t.Errorf("no server: %v", err)
	}
}

func TestRFC2136_BlamesTheClockAndNotTheKey(t *testing.T) {
	const secret = "c2VjcmV0IHNlY3JldCBzZWNyZXQgc2VjcmV0"
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	// A server whose clock differs answers like this; see RFC 8945, section 5.2.3.
	refuseTime := func(w dns.ResponseWriter, r *dns.Msg) {
		m := new(dns.Msg)
		m.SetRcode(r, dns.RcodeNotAuth)
		m.SetTsig("k.", dns.HmacSHA256, 300, int64(r.IsTsig().TimeSigned))
		m.IsTsig().Error = dns.RcodeBadTime
		w.WriteMsg(m)
	}
	srv := &dns.Server{
		Listener:      l,
		MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept },
		TsigSecret:    map[string]string{"k.": secret},
		Handler:       dns.HandlerFunc(refuseTime),
	}
	go srv.ActivateAndServe() // stopped by Shutdown
	defer srv.Shutdown()
	s := Settings{Domain: "hens.example.org", DNSProvider: ProviderRFC2136, NameServer: l.Addr().String(), TSIGKeyName: "k", TSIGSecret: secret}
	s.normalize()
	err = (&rfc2136Provider{s}).Prepare(t.Context(), &s)
	if e, _ := errors.AsType[*i18n.Error](toSettingError(s, err)); e.Key != "domain.clock" || errors.Is(err, ErrTokenRejected) {
		t.Errorf("the error %v is explained as %q", err, e)
	}
}
