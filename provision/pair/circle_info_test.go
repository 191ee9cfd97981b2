package pair

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// newTestCircleWithAccounts is like newTestCircle, but the inviting box also describes the circle's
// houses and accounts to joining boxes (see CircleInfo). The accounts are the founder's, "ada", and
// "a" to "z", which own no box. The encrypted private key of each account is a placeholder that
// contains the account's name.
func newTestCircleWithAccounts(t *testing.T, at *p2ptest.Machine) (*testEnv, *testMember) {
	w, m := newTestCircle(t, at)
	founder, _ := w.currentRoster().Box(m.key.BoxID())
	m.Stop()
	w.circleInfo = func(login string) CircleInfo {
		g := CircleInfo{KeeperLogins: []string{"ada"}}
		for _, h := range w.currentRoster().ActiveHouses() {
			g.Houses = append(g.Houses, House{h.ID, h.Name})
		}
		switch {
		case login == "ada":
			g.RequestedAccount = &ExistingAccount{ID: founder.KeeperID, KeeperKey: founder.KeeperKey, SealedKey: []byte("sealed: ada")}
		case len(login) == 1:
			g.RequestedAccount = &ExistingAccount{ID: ident.AccountID("000000000000000" + login), SealedKey: []byte("sealed: " + login)}
		}
		return g
	}
	return w, w.startMember(m)
}

// useExistingAccount makes the joining box apply under the founder's existing account "ada", and
// sign with key as that keeper's private key.
func (j *testJoiner) useExistingAccount(t *testing.T, key ident.Key) {
	j.app.KeeperName, j.app.NewAccountRecord = "ada", nil
	j.completeApplication = func(_ context.Context, g CircleInfo, app JoinApplication) (JoinApplication, ident.Key, error) {
		if g.RequestedAccount == nil || string(g.RequestedAccount.SealedKey) != "sealed: ada" {
			t.Errorf("guide %+v", g)
			return app, key, errors.New("not known")
		}
		app.KeeperID, app.KeeperKey = g.RequestedAccount.ID, g.RequestedAccount.KeeperKey
		return app, key, nil
	}
}

// TestJoin_WithExistingAccount checks that a keeper who has lost a house can join under the
// existing account, either in a new house or in an existing one. The approving user sees that the
// password was correct.
func TestJoin_WithExistingAccount(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircleWithAccounts(t, n.AddMachine())
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		j.useExistingAccount(t, identtest.Key(101))
		done := j.joinAsync(t.Context(), mustIssueTicket(t, m.inviter, TicketOptions{}))
		p := waitForPendingJoin(t, m)
		if !p.HasExistingAccount || p.JoinsExistingHouse {
			t.Errorf("pending %+v", p)
		}
		time.Sleep(time.Second)
		if g := j.lastProgress().CircleInfo; len(g.Houses) != 1 || g.Houses[0].Name != "Oak Street" || !slices.Equal(g.KeeperLogins, []string{"ada"}) {
			t.Errorf("the joiner is told %+v", g)
		}
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)

		third := newTestJoiner(t, n.AddMachine(), 3, "Elm")
		third.useExistingAccount(t, identtest.Key(101))
		complete := third.completeApplication
		third.completeApplication = func(ctx context.Context, g CircleInfo, app JoinApplication) (JoinApplication, ident.Key, error) {
			app.HouseID, app.HouseName = g.Houses[0].ID, g.Houses[0].Name
			return complete(ctx, g, app)
		}
		done = third.joinAsync(t.Context(), mustIssueTicket(t, m.inviter, TicketOptions{}))
		if p = waitForPendingJoin(t, m); !p.HasExistingAccount || !p.JoinsExistingHouse {
			t.Errorf("pending %+v", p)
		}
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		third.applyWelcome(t, w, <-done)
		if h := w.currentRoster().ActiveHouses(); len(h) != 2 {
			t.Errorf("%d houses, want two with three boxes", len(h))
		}
	})
}

// TestJoin_ExistingAccountRequiresKeeperKey checks that a joiner without the account's key is
// refused before any user is asked, whatever else its application claims.
func TestJoin_ExistingAccountRequiresKeeperKey(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircleWithAccounts(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL})
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		j.useExistingAccount(t, identtest.Key(55)) // the wrong key
		assertJoinRefused(t, m, j, tk, CodeKeeperKeyMismatch)
		j.useExistingAccount(t, ident.Key{}) // no signature
		assertJoinRefused(t, m, j, tk, CodeKeeperKeyMismatch)
		j.useExistingAccount(t, identtest.Key(101))
		j.app.NewAccountRecord = []byte("a new one too")
		assertJoinRefused(t, m, j, tk, CodeKeeperKeyMismatch)
		j.app.NewAccountRecord, j.completeApplication = nil, nil // keep the new keeper's details but omit the account record, as if the account existed
		assertJoinRefused(t, m, j, tk, CodeKeeperKeyMismatch)
		j.app.KeeperName = "nobody"
		assertJoinRefused(t, m, j, tk, CodeKeeperKeyMismatch)
		if w.admitCalls != 0 || len(m.inviter.PendingJoins()) != 0 || m.inviter.Tickets()[0].State != TicketOpen {
			t.Error("that changed something")
		}
		wantErr := errors.New("the password is another")
		j.completeApplication = func(context.Context, CircleInfo, JoinApplication) (JoinApplication, ident.Key, error) {
			return JoinApplication{}, ident.Key{}, wantErr
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if r := <-j.joinAsync(ctx, tk); !errors.Is(r.err, wantErr) {
			t.Errorf("got %v, want the joiner's own reason", r.err)
		}
	})
}

// TestKeeperSignature_IsBoundToHandshake checks that a keeper's signature is valid for one
// handshake only, and proves nothing if it is replayed in another.
func TestKeeperSignature_IsBoundToHandshake(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircleWithAccounts(t, n.AddMachine())
		key := identtest.Key(101)
		known := w.circleInfo("ada").RequestedAccount
		app := JoinApplication{KeeperName: "ada", KeeperID: known.ID, KeeperKey: known.KeeperKey}
		tr := handshakeTranscript{InviterID: m.Self(), JoinerID: identtest.Key(2).BoxID(), JoinerNonce: [16]byte{1}, InviterNonce: [16]byte{2}}
		a := applicationMessage{EncodedAdmission: []byte("the admission")}
		a.KeeperSignature = key.Sign(keeperSignaturePurpose, tr.keeperSigningInput(a.EncodedAdmission))
		if ok, err := m.inviter.verifyKeeper(app, a, tr); !ok || err != nil {
			t.Errorf("as it should be: %v, %v", ok, err)
		}
		for name, change := range map[string]func(*handshakeTranscript, *applicationMessage){
			"other box":       func(t *handshakeTranscript, _ *applicationMessage) { t.JoinerID = t.InviterID },
			"other inviter":   func(t *handshakeTranscript, _ *applicationMessage) { t.InviterID = t.JoinerID },
			"other talk":      func(t *handshakeTranscript, _ *applicationMessage) { t.InviterNonce[0]++ },
			"other admission": func(_ *handshakeTranscript, a *applicationMessage) { a.EncodedAdmission = []byte("of another box") },
			"other purpose": func(_ *handshakeTranscript, a *applicationMessage) {
				a.KeeperSignature = key.Sign("redhen roster gone", tr.keeperSigningInput(a.EncodedAdmission))
			},
		} {
			s, b := tr, a
			change(&s, &b)
			if ok, err := m.inviter.verifyKeeper(app, b, s); ok || asRefusal(err) == nil {
				t.Errorf("%s: %v, %v", name, ok, err)
			}
		}
	})
}

// TestCircleInfo_RequiresSecretAndLimitsDisclosure checks that the description of the circle's
// houses and accounts is sent only to a joining box that knows the invitation's secret, and that
// such a box cannot enumerate the accounts.
func TestCircleInfo_RequiresSecretAndLimitsDisclosure(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircleWithAccounts(t, n.AddMachine())
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		if err := j.ConnectPairingPartner(t.Context(), p2papi.PairingTarget{Box: m.Self(), Addrs: tk.InviterAddrs}); err != nil {
			t.Fatal(err)
		}
		if code := sendWrongProof(t, j, m, tk); code != CodeWrongSecretProof {
			t.Errorf("without the secret: code %d, want %d", code, CodeWrongSecretProof)
		}
		asker := Joiner{Host: j.Host, Key: j.key, Ticket: tk}
		ask := func(login string) (CircleInfo, error) {
			s, err := j.Open(t.Context(), m.Self(), ProtocolID)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Reset()
			asker.Application.KeeperName = login
			c, tr, err := asker.exchangeHello(s)
			if err != nil {
				return CircleInfo{}, err
			}
			return asker.requestCircleInfo(s, c, tr, deriveProofKey(tk.Secret))
		}
		for _, login := range []string{"nobody", "a", "b", "a", "", "c", "b", "c"} {
			if g, err := ask(login); err != nil || (g.RequestedAccount != nil) != (len(login) == 1) {
				t.Errorf("%q: %+v, %v", login, g, err)
			}
		}
		m.Stop() // the record of which accounts' keys were disclosed must survive a restart
		time.Sleep(time.Second)
		w.startMember(m)
		if err := j.ConnectPairingPartner(t.Context(), p2papi.PairingTarget{Box: m.Self(), Addrs: tk.InviterAddrs}); err != nil {
			t.Fatal(err)
		}
		if _, err := ask("d"); asRefusal(err) == nil || asRefusal(err).Code != CodeTicketLocked {
			t.Errorf("the fourth account: %v", err)
		}
		if _, err := ask("a"); asRefusal(err) == nil || m.inviter.Tickets()[0].State != TicketLocked {
			t.Errorf("after it was burnt: %v, %+v", err, m.inviter.Tickets()[0])
		}
		if _, err := ask(string(make([]byte, maxLoginLen+1))); asRefusal(err) == nil {
			t.Errorf("a long login: %v", err)
		}
	})
}

func FuzzGuide(f *testing.F) {
	f.Add(wire.MustMarshal(CircleInfo{Houses: []House{{"0123456789abcdef", "Oak Street"}}, KeeperLogins: []string{"ada"},
		RequestedAccount: &ExistingAccount{ID: "0123456789abcdef", KeeperKey: make([]byte, 32), SealedKey: []byte{1}}}))
	f.Add([]byte{0xa0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var g CircleInfo
		if wire.Unmarshal(b, &g) != nil || g.validate() != nil {
			return
		}
		if len(g.Houses) > p2papi.MaxMembers || len(g.KeeperLogins) > p2papi.MaxMembers {
			t.Error("over the limits")
		}
		for _, h := range g.Houses {
			if roster.ValidateName(h.Name) != nil {
				t.Errorf("house %q", h.Name)
			}
		}
	})
}
