package relayauth

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// newRosterChain returns the membership state and the encoded log of signed membership changes for
// a circle of the given boxes. The first box creates the circle.
func newRosterChain(t testing.TB, keys ...ident.Key) (*roster.State, [][]byte) {
	t.Helper()
	var raw [][]byte
	var s *roster.State
	for i, k := range keys {
		id, name := fmt.Sprintf("%016x", i+1), fmt.Sprint("box ", i)
		keeper, err := ident.KeyFromSeed(bytes.Repeat([]byte{byte(i + 200)}, 32))
		if err != nil {
			t.Fatal(err)
		}
		var c roster.Change
		if i == 0 {
			c = roster.NewCreateCircleChange(roster.CreateCircleBody{
				CircleName: "Hens", Box: k.BoxID(), BoxName: name, HouseID: ident.HouseID(id), HouseName: name,
				KeeperID: ident.AccountID(id), KeeperKey: keeper.Public(), Time: 1, Nonce: [16]byte{1},
			}, k)
		} else {
			c = roster.NewAdmitChange(roster.AdmitBody{
				Circle: s.Circle(), InviterBox: keys[0].BoxID(), JoiningBox: k.BoxID(), BoxName: name, House: ident.HouseID(id), HouseName: name,
				KeeperID: ident.AccountID(id), KeeperKey: keeper.Public(), Time: 1,
			}, keys[0], k)
		}
		if s, err = s.Apply(c); err != nil {
			t.Fatal(err)
		}
		raw = append(raw, roster.Encode(c))
	}
	return s, raw
}

// TestRegistry_AuthorizesByRosterChain checks that a relay server authorizes a box only if it is in
// the signed membership log (roster chain) of an allowed circle. It also checks that an older log
// never replaces a newer one, and that each circle's connections per minute are limited.
func TestRegistry_AuthorizesByRosterChain(t *testing.T) {
	a, b, c, x := identtest.Key(1), identtest.Key(2), identtest.Key(3), identtest.Key(4)
	s, chain := newRosterChain(t, a, b, c)
	_, foreign := newRosterChain(t, x, b)
	r := New([]ident.CircleID{s.Circle()}, 0)
	forged := append(bytes.Clone(chain[1][:len(chain[1])-1]), chain[1][len(chain[1])-1]^1)
	for name, bad := range map[string][][]byte{
		"another circle": foreign, "nothing": nil, "garbage": {{1, 2, 3}}, "a forged change": {chain[0], forged}, "no beginning": chain[1:],
	} {
		if err := r.AddRosterChain(bad); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if err := r.AddRosterChain(foreign); !errors.Is(err, ErrNotAllowed) {
		t.Errorf("another circle: %v", err)
	}
	now := time.Now()
	if r.IsBoxOfTenantCircle(a.BoxID()) || r.AllowCircuit(a.BoxID(), b.BoxID(), now) {
		t.Error("a box is known before any chain")
	}
	for _, shown := range [][][]byte{chain[:2], chain, chain[:1]} {
		if err := r.AddRosterChain(shown); err != nil {
			t.Fatal(err)
		}
	}
	if !r.IsBoxOfTenantCircle(c.BoxID()) || r.IsBoxOfTenantCircle(x.BoxID()) || r.AllowCircuit(a.BoxID(), x.BoxID(), now) {
		t.Error("not the boxes of the longest chain")
	}
	for range maxCircuitsPerMinute {
		if !r.AllowCircuit(a.BoxID(), c.BoxID(), now) {
			t.Fatal("refused below the limit")
		}
	}
	if r.AllowCircuit(a.BoxID(), b.BoxID(), now.Add(time.Second)) || !r.AllowCircuit(a.BoxID(), b.BoxID(), now.Add(time.Minute)) {
		t.Error("the limit of a minute is not kept")
	}
}

// TestRegistry_EnforcesDailyQuota checks that a circle can use only its daily quota, that the quota
// resets the next day, and that other circles are not affected.
func TestRegistry_EnforcesDailyQuota(t *testing.T) {
	a, b, x := identtest.Key(1), identtest.Key(2), identtest.Key(4)
	s, chain := newRosterChain(t, a, b)
	o, other := newRosterChain(t, x)
	r := New([]ident.CircleID{s.Circle(), o.Circle()}, 1000)
	for _, c := range [][][]byte{chain, other} {
		if err := r.AddRosterChain(c); err != nil {
			t.Fatal(err)
		}
	}
	now := time.Unix(1_800_000_000, 0)
	isAllowed := func(at time.Time) bool { return r.AllowCircuit(a.BoxID(), b.BoxID(), at) }
	r.RecordTraffic(b.BoxID(), 999, now)
	if !isAllowed(now) || r.IsOverQuota(a.BoxID(), now) {
		t.Error("refused before the day was used up")
	}
	r.RecordTraffic(a.BoxID(), 1, now)
	if isAllowed(now) || !r.IsOverQuota(b.BoxID(), now) || r.IsOverQuota(x.BoxID(), now) {
		t.Error("not refused, or the other circle too")
	}
	next := now.Add(24 * time.Hour)
	if !isAllowed(next) || r.IsOverQuota(a.BoxID(), next) {
		t.Error("refused the next day")
	}
	for _, c := range r.Stats(func(ident.BoxID) bool { return false }) {
		if c.CircleID == s.Circle() && (c.TotalBytes != 1000 || c.BytesToday != 0 || c.RefusedCircuitCount != 1) {
			t.Errorf("got %+v", c)
		}
	}
}

func FuzzRelayLearns(f *testing.F) {
	k, err := ident.KeyFromSeed(bytes.Repeat([]byte{7}, 32))
	if err != nil {
		f.Fatal(err)
	}
	s, chain := newRosterChain(f, k)
	f.Add(wire.MustMarshal(chain))
	f.Fuzz(func(t *testing.T, b []byte) {
		var raw [][]byte
		if wire.Unmarshal(b, &raw) != nil {
			return
		}
		r := New([]ident.CircleID{s.Circle()}, 0)
		if r.AddRosterChain(raw) == nil && !r.IsBoxOfTenantCircle(k.BoxID()) {
			t.Fatal("a chain without its founder")
		}
	})
}

func TestRegistry_StrangersDoNotBlockKnownBoxes(t *testing.T) {
	member, stranger := identtest.Key(1), identtest.Key(2).BoxID()
	s, chain := newRosterChain(t, member)
	r := New([]ident.CircleID{s.Circle()}, 0)
	if err := r.AddRosterChain(chain); err != nil {
		t.Fatal(err)
	}
	for i := range maxConcurrentRosterChainReads + 1 {
		if _, ok := r.BeginRosterChainRead(stranger); ok != (i < maxConcurrentRosterChainReads) {
			t.Errorf("read %d of a stranger: allowed = %t", i, ok)
		}
		done, ok := r.BeginRosterChainRead(member.BoxID())
		if !ok {
			t.Fatalf("a member was refused after %d reads of a stranger", i+1)
		}
		done()
	}
}

func TestRegistry_LimitsGuests(t *testing.T) {
	a, b := identtest.Key(1), identtest.Key(2)
	s, chain := newRosterChain(t, a, b)
	r, inviter, now := New([]ident.CircleID{s.Circle()}, 0), a.BoxID(), time.Now()
	if err := r.AddRosterChain(chain); err != nil {
		t.Fatal(err)
	}
	check := func(what string, from, to ident.BoxID, want bool) {
		t.Helper()
		if got := r.AllowCircuit(from, to, now); got != want {
			t.Fatalf("%s: allowed = %t", what, got)
		}
	}
	check("closed window", "guest", inviter, false)
	r.SetPairingWindow(inviter, true)
	check("another box", "guest", b.BoxID(), false)
	for i := range maxGuests + 1 {
		check("number of guests", ident.BoxID(fmt.Sprint(i)), inviter, i < maxGuests)
	}
	r.ExpireGuests(func(ident.BoxID) bool { return false }, now)
	for i := maxGuests; i <= maxGuestCircuitsPerMinute; i++ {
		check("connections per minute", "guest", inviter, i < maxGuestCircuitsPerMinute)
	}
	r.RecordGuestTraffic("guest", maxGuestBytesPerDay)
	check("member", b.BoxID(), inviter, true)
	now = now.Add(time.Hour)
	check("traffic used up", "guest", inviter, false)
	now = now.Add(24 * time.Hour)
	check("next day", "guest", inviter, true)
	r.SetPairingWindow(inviter, false)
	if r.ExpireGuests(func(ident.BoxID) bool { return true }, now); r.IsGuest("guest") {
		t.Error("a guest outlasts the pairing window")
	}
}
