package relayapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/wire"
)

var testKey = identtest.Key[byte]

// testRelay returns a relay at 192.0.2.n.
func testRelay(n byte) Relay {
	return Relay{ID: testKey(n).BoxID(), Host: "relay.test", Addrs: []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, n})}, Port: 4717}
}

func testAdmission(relays ...Relay) Admission {
	grant := Grant{Circle: "hens", Zone: "eggs.test", Label: "hens", Serial: 1}
	return Admission{grant.Sign(testKey(1)), RelayList{Relays: relays, Serial: 1}.Sign(testKey(1))}
}

func TestParseInvitation_AcceptsPastedText(t *testing.T) {
	want := Invitation{Relay: testRelay(1), Secret: [16]byte{7}, ForRelay: true}
	link := want.Link()
	for text, wantErr := range map[string]error{
		link:                                     nil,
		want.Code():                              nil,
		" “" + strings.ToUpper(link) + "”\n":     nil,
		"> " + link[:60] + "\r\n> " + link[60:]:  nil,
		"For relay 1: <" + link + ">. Love, Ann": nil,
		link[:len(link)-3]:                       ErrInvitationDamaged,
		link[:60] + link[61:]:                    ErrInvitationDamaged,
		"http://redhen.local/n":                  ErrNotInvitation,
		"":                                       ErrNotInvitation,
	} {
		got, err := ParseInvitation(text)
		if !errors.Is(err, wantErr) || err == nil && (!got.Relay.Equal(want.Relay) || got.Secret != want.Secret || !got.ForRelay) {
			t.Errorf("%q: got %+v, %v; want error %v", text, got, err, wantErr)
		}
	}
}

func TestParseLabel(t *testing.T) {
	for typed, want := range map[string]string{
		" Red-Hens2\n": "red-hens2", "abc": "abc", strings.Repeat("a", 30): strings.Repeat("a", 30),
		"": "", "ab": "", strings.Repeat("a", 31): "", "-hens": "", "hens-": "", "a.hens": "", "hühner": "", "xn--hens": "", "red hens": "",
	} {
		if got, err := ParseLabel(typed); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", typed, got, err, want)
		}
	}
}

func TestAdmission_VerifyDetectsChanges(t *testing.T) {
	for name, change := range map[string]func(*Admission){
		"circle":  func(a *Admission) { a.Grant.Circle = "foxes" },
		"serial":  func(a *Admission) { a.Grant.Serial++ },
		"issuer":  func(a *Admission) { a.Grant = a.Grant.Sign(testKey(2)) },
		"address": func(a *Admission) { a.RelayList.Relays[0].Addrs = testRelay(2).Addrs },
		"empty":   func(a *Admission) { *a = Admission{} },
	} {
		var a Admission
		if err := wire.Unmarshal(wire.MustMarshal(testAdmission(testRelay(1))), &a); err != nil || a.Verify() != nil {
			t.Fatalf("a stored admission is invalid: %v", err)
		}
		if change(&a); a.Verify() == nil {
			t.Errorf("%s: the change was not detected", name)
		}
	}
}

func TestRequest_RejectsInvalidRecords(t *testing.T) {
	for name, q := range map[string]Request{
		"similar label":  {Hosts: []HostRecord{{Name: "redhens.eggs.test"}}},
		"zone wildcard":  {Hosts: []HostRecord{{Name: "*.eggs.test"}}},
		"zero address":   {Hosts: []HostRecord{{Name: "hens.eggs.test", Addrs: []netip.Addr{{}}}}},
		"CAA tag":        {CAA: []CAA{{"iodef", "x"}}},
		"long value":     {CAA: []CAA{{"issue", strings.Repeat("x", 256)}}},
		"other TXT name": {Op: OpAddChallenge, Challenge: Challenge{"hens.eggs.test", "x"}},
		"zone challenge": {Op: OpAddChallenge, Challenge: Challenge{"_acme-challenge.eggs.test", "x"}},
		"line break":     {Op: OpAddChallenge, Challenge: Challenge{"_acme-challenge.hens.eggs.test", "x\ny"}},
	} {
		if q.Grant = testAdmission().Grant; q.ValidateRecords() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// cannedTransport holds a response for each IP address. Connections to other addresses hang.
type cannedTransport map[string]Response

func (cannedTransport) RemoteAddrs(ident.BoxID) []netip.AddrPort { return nil }
func (cannedTransport) RefreshRentedRelays()                     {}

func (c cannedTransport) CallRelay(ctx context.Context, r addrbook.RentedRelay, _ string, exchange func(io.ReadWriter) error) error {
	resp, ok := c[r.Addr.Addr().String()]
	if !ok {
		<-ctx.Done()
		return ctx.Err()
	}
	var stream bytes.Buffer
	return errors.Join(WriteMessage(&stream, resp), exchange(&stream))
}

// client returns a client for which every host name resolves to 192.0.2.9.
func (c cannedTransport) client() Client {
	return Client{Transport: c, LookupHost: func(context.Context, string) ([]netip.Addr, error) { return testRelay(9).Addrs, nil }}
}

func TestClient_FindsMovedRelayByHostName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved := testRelay(1)
		moved.Addrs = testRelay(9).Addrs
		for signer, wantSerial := range map[byte]int64{1: 2, 2: 1} {
			list := RelayList{Relays: []Relay{moved}, Serial: 2}.Sign(testKey(signer))
			a, statuses := cannedTransport{"192.0.2.9": {RelayList: list}}.client().Sync(t.Context(), testAdmission(testRelay(1)))
			if a.RelayList.Serial != wantSerial || statuses[0].Addr.String() != "192.0.2.9:4717" {
				t.Errorf("signer %d: got list %d and status %+v", signer, a.RelayList.Serial, statuses[0])
			}
		}
	})
}

func TestClient_PublishesWhileOneRelayIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			transport cannedTransport
			want      error
		}{
			"one is down":    {cannedTransport{"192.0.2.2": {}}, nil},
			"both are down":  {cannedTransport{}, ErrUnreachable},
			"removed at one": {cannedTransport{"192.0.2.1": {Refusal: ErrRemoved}, "192.0.2.2": {}}, nil},
			"one refuses":    {cannedTransport{"192.0.2.1": {Refusal: ErrBusy}, "192.0.2.2": {}}, ErrBusy},
		} {
			start := time.Now()
			err := c.transport.client().SetCAA(t.Context(), testAdmission(testRelay(1), testRelay(2)), nil)
			if !errors.Is(err, c.want) || err == nil && time.Since(start) > slowRelayGrace {
				t.Errorf("%s: got %v after %v, want %v", name, err, time.Since(start), c.want)
			}
		}
	})
}

func FuzzParseInvitation(f *testing.F) {
	f.Add(Invitation{Relay: testRelay(1)}.Link())
	f.Add("relay1aaaaaaa")
	f.Fuzz(func(t *testing.T, text string) {
		inv, err := ParseInvitation(text)
		if err != nil {
			return
		}
		if again, err := ParseInvitation(inv.Link()); err != nil || again.Code() != inv.Code() {
			t.Errorf("%+v does not survive encoding: %v", inv, err)
		}
	})
}

func FuzzRequest(f *testing.F) {
	grant := testAdmission().Grant
	seed, _ := json.Marshal(Request{Op: OpSetAddresses, Grant: grant, Relay: testRelay(1), Hosts: []HostRecord{{Name: "*.hens.eggs.test"}}})
	f.Add(seed)
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame bytes.Buffer
		wire.WriteFrame(&frame, b)
		q, err := ReadMessage[Request](&frame)
		if err != nil || !q.Relay.IsValid() || q.ValidateRecords() != nil || q.Grant.Verify(grant.Issuer) != nil {
			return
		}
		for _, h := range q.Hosts {
			if !strings.HasSuffix("."+h.Name, ".hens.eggs.test") {
				t.Errorf("accepted a record for %q", h.Name)
			}
		}
	})
}
