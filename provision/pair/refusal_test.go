package pair

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// assertJoinRefused tries to join and checks that the attempt is refused with the code want. It
// also checks that the inviter logged the refusal exactly once.
func assertJoinRefused(t *testing.T, m *testMember, j *testJoiner, tk ticket.Ticket, want RefusalCode) {
	t.Helper()
	m.log.Reset()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r := <-j.joinAsync(ctx, tk)
	if got := asRefusal(r.err); got == nil || got.Code != want {
		t.Errorf("got %v, want: %s", r.err, (&RefusalError{want}).UserMessage())
	}
	time.Sleep(time.Second)
	if n := strings.Count(m.log.String(), "box refused"); n != 1 {
		t.Errorf("code %d logged %d times", want, n)
	}
}

func TestJoin_ReportsRefusalCodes(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		open := mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL}) // while an invitation is valid, non-members can connect and be told why they are refused
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")

		unknown, err := ticket.New(m.Self(), ticket.NewSecret(), m.Addrs(), nil)
		if err != nil {
			t.Fatal(err)
		}
		assertJoinRefused(t, m, j, unknown, CodeTicketUnknown)

		expired := mustIssueTicket(t, m.inviter, TicketOptions{})
		time.Sleep(ScreenTicketTTL)
		assertJoinRefused(t, m, j, expired, CodeTicketExpired)

		revoked := mustIssueTicket(t, m.inviter, TicketOptions{})
		if err := m.inviter.RevokeTicket(revoked.ID()); err != nil {
			t.Fatal(err)
		}
		assertJoinRefused(t, m, j, revoked, CodeTicketRevoked)
		if err := m.inviter.RevokeTicket(revoked.ID()); err != ErrNoOpenTicket {
			t.Errorf("revoked twice: %v", err)
		}

		declined, bystander := mustIssueTicket(t, m.inviter, TicketOptions{}), newTestJoiner(t, n.AddMachine(), 4, "Ash")
		rejected := j.joinAsync(t.Context(), declined)
		m.inviter.Reject(waitForPendingJoin(t, m).Box)
		if r := asRefusal((<-rejected).err); r == nil || r.Code != CodeRejectedByUser {
			t.Errorf("rejected: got %v", r)
		}
		assertJoinRefused(t, m, j, declined, CodeRejectedByUser)
		assertJoinRefused(t, m, bystander, declined, CodeTicketRevoked)

		j.app.BoxName = "OAK" // the founder's box is named oak
		assertJoinRefused(t, m, j, open, CodeNameTaken)
		j.app.BoxName = "Mill"

		good := j.joinAsync(t.Context(), open)
		if err := m.inviter.Approve(t.Context(), waitForPendingJoin(t, m).Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-good)
		other := newTestJoiner(t, n.AddMachine(), 3, "Elm")
		assertJoinRefused(t, m, other, open, CodeTicketUsed)
		assertJoinRefused(t, m, j, mustIssueTicket(t, m.inviter, TicketOptions{}), CodeAlreadyInCircle)

		before := w.currentRoster()
		moved := roster.CreateCircleBody{
			CircleName: "Other", Box: m.key.BoxID(), BoxName: "oak", HouseID: ident.NewHouseID(), HouseName: "Oak Street",
			KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(101).Public(), Nonce: roster.NewNonce(),
		}
		stale := mustIssueTicket(t, m.inviter, TicketOptions{})
		w.state = nil
		w.mustApply(roster.NewCreateCircleChange(moved, m.key))
		assertJoinRefused(t, m, other, stale, CodeWrongCircle)
		w.state = before
		if w.currentRoster().ChangeCount() != 2 {
			t.Errorf("refusals changed the roster: %d changes", w.currentRoster().ChangeCount())
		}
	})
}

func TestJoin_RefusedIfInviterWasDeclaredStolen(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		earlier := mustIssueTicket(t, m.inviter, TicketOptions{})
		circle, mill, keeper := w.currentRoster().Circle(), identtest.Key(2), identtest.Key(102)
		w.mustApply(roster.AddSignature(roster.NewAdmitChange(roster.AdmitBody{
			Circle: circle, InviterBox: m.Self(), JoiningBox: mill.BoxID(), BoxName: "mill",
			House: ident.NewHouseID(), HouseName: "Mill Lane", KeeperID: ident.NewAccountID(), KeeperKey: keeper.Public(),
		}, mill), m.key))
		oak, _ := w.currentRoster().Box(m.Self())
		w.mustApply(roster.NewDeclareStolenChange(roster.RemoveBody{CircleID: circle, RemovedBox: oak.ID, BoxRevision: oak.StatusRevision}, keeper))
		assertJoinRefused(t, m, newTestJoiner(t, n.AddMachine(), 3, "Elm"), earlier, CodeWrongCircle)
	})
}

func TestJoin_FailsLocallyIfAlreadyInCircle(t *testing.T) {
	_, err := Join(t.Context(), Joiner{CurrentCircle: "0123"})
	if r := asRefusal(err); r == nil || r.Code != CodeAlreadyInCircle {
		t.Errorf("got %v", err)
	}
}

func TestTicket_LocksAfterFiveWrongProofs(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		if err := j.ConnectPairingPartner(t.Context(), p2papi.PairingTarget{Box: m.Self(), Addrs: tk.InviterAddrs}); err != nil {
			t.Fatal(err)
		}
		for i := 1; i <= maxWrongProofs+1; i++ {
			want := CodeWrongSecretProof
			if i >= maxWrongProofs {
				want = CodeTicketLocked
			}
			if i == 3 { // the count of wrong proofs must survive a restart
				m.Stop()
				time.Sleep(time.Second)
				w.startMember(m)
				if err := j.ConnectPairingPartner(t.Context(), p2papi.PairingTarget{Box: m.Self(), Addrs: tk.InviterAddrs}); err != nil {
					t.Fatal(err)
				}
			}
			if got := sendWrongProof(t, j, m, tk); got != want {
				t.Errorf("guess %d: code %d, want %d", i, got, want)
			}
		}
		assertJoinRefused(t, m, j, tk, CodeTicketLocked) // even a box that knows the secret is refused
		if w.admitCalls != 0 {
			t.Error("let in")
		}
	})
}

// sendWrongProof runs the pairing handshake manually with a wrong proof of the invitation's secret,
// and returns the refusal code.
func sendWrongProof(t *testing.T, j *testJoiner, m *testMember, tk ticket.Ticket) RefusalCode {
	t.Helper()
	s, err := j.Open(t.Context(), m.Self(), ProtocolID)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Reset()
	wire.Write(s, helloMessage{ProtocolVersion: protocolVersion, TicketID: tk.ID()})
	var r inviterReply
	if err := wire.Read(s, 0, &r); err != nil {
		t.Fatal(err)
	}
	if r.Challenge == nil {
		return r.RefusalCode
	}
	wire.Write(s, circleInfoRequest{SecretProof: make([]byte, 32), KeeperLogin: "ada"})
	r = inviterReply{}
	if err := wire.Read(s, 0, &r); err != nil {
		t.Fatal(err)
	}
	return r.RefusalCode
}

func TestInviter_RefusesMalformedHello(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		if err := j.ConnectPairingPartner(t.Context(), p2papi.PairingTarget{Box: m.Self(), Addrs: tk.InviterAddrs}); err != nil {
			t.Fatal(err)
		}
		big := append([]byte{0, 0, 0xff, 0xff}, make([]byte, 0xffff)...)
		for name, raw := range map[string][]byte{
			"text":        []byte("GET / HTTP/1.1\r\n\r\n"),
			"empty frame": {0, 0, 0, 0},
			"too large":   big,
			"version":     encodeFrame(helloMessage{ProtocolVersion: 9, TicketID: tk.ID()}),
			"no version":  encodeFrame(helloMessage{TicketID: tk.ID()}),
		} {
			s, err := j.Open(t.Context(), m.Self(), ProtocolID)
			if err != nil {
				t.Fatal(err)
			}
			go s.Write(raw)
			var r inviterReply
			if err := wire.Read(s, 0, &r); err != nil || r.RefusalCode != CodeMalformed {
				t.Errorf("%s: got %+v, %v", name, r, err)
			}
			s.Reset()
		}
		if w.admitCalls != 0 || m.inviter.Tickets()[0].WrongProofCount != 0 {
			t.Error("garbage changed something")
		}
	})
}

func encodeFrame(v any) []byte {
	var b bytes.Buffer
	wire.Write(&b, v)
	return b.Bytes()
}

// TestApplication_MustMatchSignedChange checks that a joining box's application must match the
// signed membership change that is sent with it, and that the sending box must have signed that
// change.
func TestApplication_MustMatchSignedChange(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		j.app.HouseID, j.app.JoinerTimeMillis = ident.NewHouseID(), 1
		c := challengeMessage{CircleID: w.currentRoster().Circle()}
		body := func(change func(*roster.AdmitBody)) roster.AdmitBody {
			b := j.app.admitBody(c, m.Self(), j.Self())
			change(&b)
			return b
		}
		tk := ticketRecord{ID: "x"}
		accept := func(a JoinApplication, ch roster.Change) error {
			_, err := m.inviter.validateApplication(w.currentRoster(), tk, c, applicationMessage{EncodedApplication: wire.MustMarshal(a), EncodedAdmission: roster.Encode(ch)}, j.Self())
			return err
		}
		same := body(func(*roster.AdmitBody) {})
		if err := accept(j.app, roster.NewAdmitChange(same, j.key)); err != nil {
			t.Errorf("as it should be: %v", err)
		}
		long := j.app
		long.NewAccountRecord = make([]byte, maxOpaqueFieldSize+1)
		for name, err := range map[string]error{
			"other box name":   accept(j.app, roster.NewAdmitChange(body(func(b *roster.AdmitBody) { b.BoxName = "x" }), j.key)),
			"other keeper key": accept(j.app, roster.NewAdmitChange(body(func(b *roster.AdmitBody) { b.KeeperKey = j.key.Public() }), j.key)),
			"other box":        accept(j.app, roster.NewAdmitChange(body(func(b *roster.AdmitBody) { b.JoiningBox = identtest.Key(9).BoxID() }), identtest.Key(9))),
			"other inviter":    accept(j.app, roster.NewAdmitChange(body(func(b *roster.AdmitBody) { b.InviterBox = j.Self() }), j.key)),
			"not signed":       accept(j.app, roster.NewAdmitChange(same, identtest.Key(9))),
			"no admission":     accept(j.app, roster.NewRetireChange(roster.RetireBody{CircleID: c.CircleID, Box: j.Self()}, j.key)),
			"long account":     accept(long, roster.NewAdmitChange(same, j.key)),
		} {
			if asRefusal(err) == nil {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}

// TestCopiedTicket_ShowsDifferentWords checks that two boxes with copies of one invitation (ticket)
// display different verification words, which users compare before they approve a box, and that at
// most one of the boxes is admitted.
func TestCopiedTicket_ShowsDifferentWords(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		_, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		friend, thief := newTestJoiner(t, n.AddMachine(), 2, "Mill"), newTestJoiner(t, n.AddMachine(), 3, "Elm")
		first, second := friend.joinAsync(t.Context(), tk), thief.joinAsync(t.Context(), tk)
		time.Sleep(5 * time.Second)
		p := m.inviter.PendingJoins()
		if len(p) != 2 || slices.Equal(p[0].VerificationWords, p[1].VerificationWords) {
			t.Fatalf("pending %+v", p)
		}
		if err := m.inviter.Approve(t.Context(), friend.Self()); err != nil {
			t.Fatal(err)
		}
		if r := <-first; r.err != nil {
			t.Error(r.err)
		}
		if r := asRefusal((<-second).err); r == nil || r.Code != CodeTicketUsed {
			t.Errorf("the thief got %v", r)
		}
	})
}

// TestJoin_AuthenticatesInviterFirst checks that a joiner reveals nothing about itself to a box
// that poses as the inviter but does not know the secret.
func TestJoin_AuthenticatesInviterFirst(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		impostor := newTestJoiner(t, n.AddMachine(), 1, "oak")
		leaked := false
		impostor.Handle(ProtocolID, p2papi.AllowPairing, func(_ context.Context, _ ident.BoxID, s p2papi.Stream) {
			wire.ReadFrame(s, 0)
			wire.Write(s, inviterReply{Challenge: &challengeMessage{SecretProof: make([]byte, 32), CircleID: "c"}})
			_, err := wire.ReadFrame(s, 0)
			leaked = err == nil
		})
		impostor.OpenPairingWindow(time.Now().Add(time.Hour))
		tk, err := ticket.New(impostor.Self(), ticket.NewSecret(), impostor.Addrs(), nil)
		if err != nil {
			t.Fatal(err)
		}
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		if r := asRefusal((<-j.joinAsync(t.Context(), tk)).err); r == nil || r.Code != CodeWrongSecretProof || leaked {
			t.Errorf("got %v, told %v", r, leaked)
		}
	})
}

// TestTicket_GrantsNoOtherProtocol checks that a non-member can use no protocol other than pairing,
// even while an invitation (ticket) is valid.
func TestTicket_GrantsNoOtherProtocol(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		_, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		j.joinAsync(t.Context(), tk)
		waitForPendingJoin(t, m)
		for _, proto := range []string{echoProtocol, "/redhen/beat/1", "/redhen/book/1", "/libp2p/circuit/relay/0.2.0/hop"} {
			s, err := j.Open(t.Context(), m.Self(), proto)
			if err != nil {
				continue
			}
			s.SetDeadline(time.Now().Add(time.Second))
			s.Write([]byte("hello"))
			s.CloseWrite()
			if n, err := s.Read(make([]byte, 10)); err == nil {
				t.Errorf("%s answered %d bytes", proto, n)
			}
			s.Reset()
		}
	})
}

func TestTicketStore_PersistsWithoutSecret(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL})
		raw, err := os.ReadFile(filepath.Join(m.dirs[1], "tickets"))
		if err != nil || bytes.Contains(raw, tk.Secret[:]) {
			t.Errorf("the secret is on disk, or nothing is: %v", err)
		}
		before := m.inviter.Tickets()
		m.Stop()
		w.startMember(m)
		if after := m.inviter.Tickets(); len(after) != 1 || after[0] != before[0] {
			t.Errorf("got %+v, want %+v", after, before)
		}
	})
}

func TestTicketStore_StartsEmptyIfFileIsCorrupt(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "tickets"), []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}
	if b := openTicketStore(dir, slog.New(slog.DiscardHandler)); len(b.tickets) > 0 || b.put(ticketRecord{ID: "new"}, time.UnixMilli(0)) != nil {
		t.Errorf("the book has %+v, or takes no ticket", b.tickets)
	}
}

func TestTicketStore_PrunesOldTickets(t *testing.T) {
	b := openTicketStore("", nil)
	now := time.Now()
	old := now.Add(-ticketRetention - time.Hour)
	b.put(ticketRecord{ID: "old", ExpiresAt: old.UnixMilli()}, old)
	for i := range maxTickets - 1 {
		if err := b.put(ticketRecord{ID: string(rune('A' + i)), ExpiresAt: now.UnixMilli()}, old); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.put(ticketRecord{ID: "more", ExpiresAt: now.UnixMilli()}, old); err == nil {
		t.Error("more tickets than the limit")
	}
	if err := b.put(ticketRecord{ID: "new", ExpiresAt: now.UnixMilli()}, now); err != nil || len(b.tickets) != maxTickets {
		t.Errorf("%d tickets, %v", len(b.tickets), err)
	}
}

func TestIssue_RequiresCircle(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		w.state = nil
		if _, err := m.inviter.IssueTicket(TicketOptions{}); err != ErrNoCircle {
			t.Errorf("got %v", err)
		}
	})
}

func TestRefusalError_HasMessageForEveryCode(t *testing.T) {
	seen := map[string]RefusalCode{}
	for c := CodeMalformed; c <= CodeSoftwareTooOld; c++ {
		s := (&RefusalError{c}).UserMessage()
		if other, twice := seen[s]; twice || !strings.HasSuffix(s, ".") {
			t.Errorf("code %d and %d: %q", c, other, s)
		}
		seen[s] = c
		counted := c == CodeWrongSecretProof || c == CodeTicketLocked // the inviter counts wrong proofs
		unchanged := "Nothing was changed."
		if c == CodeSoftwareTooOld {
			unchanged = "Nothing was changed, and the invitation is still valid."
		}
		if strings.Contains(s, unchanged) == counted {
			t.Errorf("code %d does not say truly whether something was changed: %q", c, s)
		}
	}
	tooOld := (&RefusalError{CodeSoftwareTooOld}).UserMessage()
	for _, want := range []string{"new box's version of redhen is too old", "Update that box"} {
		if !strings.Contains(tooOld, want) {
			t.Errorf("the message for CodeBoxTooOld lacks %q: %q", want, tooOld)
		}
	}
}

func TestPrioritizeAddrs_PutsPublicAndLANFirst(t *testing.T) {
	var all []netip.AddrPort
	for _, a := range []string{"8.0.0.1:1", "8.0.0.2:1", "8.0.0.3:1", "192.168.1.2:1", "10.0.0.2:1"} {
		all = append(all, netip.MustParseAddrPort(a))
	}
	got := fmt.Sprint(PrioritizeAddrs(all))
	if want := "[8.0.0.1:1 192.168.1.2:1 8.0.0.2:1 8.0.0.3:1 10.0.0.2:1]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := PrioritizeAddrs(all[3:]); len(got) != 2 {
		t.Errorf("without a public address: %v", got)
	}
}
