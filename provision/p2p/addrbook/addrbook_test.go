package addrbook

import (
	"bytes"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/wire"
)

func acceptAll(ident.BoxID) bool { return true }

func openTestBook(t testing.TB, dir string, seed byte) *Book {
	t.Helper()
	b, err := Open(dir, identtest.Key(seed), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func mustParseAddrs(s ...string) (out []netip.AddrPort) {
	for _, a := range s {
		out = append(out, netip.MustParseAddrPort(a))
	}
	return out
}

func ownRecord(b *Book) []byte { return b.recordsByBox[b.self].raw }

func TestBook_NewestRecordWins(t *testing.T) {
	a, b := openTestBook(t, "", 1), openTestBook(t, "", 2)
	if !a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5"), nil, time.Time{}, InboundReachability{}) {
		t.Fatal("first record not made")
	}
	old := ownRecord(a)
	if a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5"), nil, time.Time{}, InboundReachability{}) {
		t.Error("a record without news was made")
	}
	a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:6"), nil, time.Time{}, InboundReachability{})
	for i, step := range []struct {
		raw    []byte
		stored bool
	}{{old, true}, {ownRecord(a), true}, {old, false}, {ownRecord(a), false}} {
		if _, stored, err := b.Put(step.raw, acceptAll); err != nil || stored != step.stored {
			t.Errorf("step %d: fresh %v, %v; want %v", i, stored, err, step.stored)
		}
	}
	if got, want := b.Addrs(a.self), mustParseAddrs("1.2.3.4:6"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestPublish_IncreasesSeqWhenClockGoesBack checks that a box whose clock was set back still
// publishes records that supersede its older ones.
func TestPublish_IncreasesSeqWhenClockGoesBack(t *testing.T) {
	a := openTestBook(t, "", 1)
	a.recordsByBox[a.self] = verifiedRecord{addrRecord: addrRecord{Box: a.self, Seq: time.Now().Add(time.Hour).UnixMilli()}}
	before := a.recordsByBox[a.self].Seq
	a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5"), nil, time.Time{}, InboundReachability{})
	if got := a.recordsByBox[a.self].Seq; got <= before {
		t.Errorf("got %d, want more than %d", got, before)
	}
}

func TestPut_RejectsInvalidRecords(t *testing.T) {
	a, b := openTestBook(t, "", 1), openTestBook(t, "", 2)
	a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5"), nil, time.Time{}, InboundReachability{})
	var s signedRecord
	if err := wire.Unmarshal(ownRecord(a), &s); err != nil {
		t.Fatal(err)
	}
	resign := func(r addrRecord) []byte {
		body := wire.MustMarshal(r)
		return wire.MustMarshal(signedRecord{body, a.key.Sign(recordSigningPurpose, body)})
	}
	ok, _ := netip.MustParseAddrPort("1.2.3.4:5").MarshalBinary()
	zone, _ := netip.MustParseAddrPort("[fe80::1%eth0]:5").MarshalBinary()
	tests := map[string][]byte{
		"nothing":        nil,
		"garbage":        []byte("garbage"),
		"changed":        wire.MustMarshal(signedRecord{append(slices.Clone(s.EncodedRecord), 0), s.Sig}),
		"other's key":    wire.MustMarshal(signedRecord{s.EncodedRecord, b.key.Sign(recordSigningPurpose, s.EncodedRecord)}),
		"other purpose":  wire.MustMarshal(signedRecord{s.EncodedRecord, a.key.Sign("x", s.EncodedRecord)}),
		"other's name":   resign(addrRecord{Box: b.self, Seq: 1}),
		"many addresses": resign(addrRecord{Box: a.self, Seq: 1, Addrs: slices.Repeat([][]byte{ok}, maxAddrsPerRecord+1)}),
		"no address":     resign(addrRecord{Box: a.self, Seq: 1, Addrs: [][]byte{{1, 2}}}),
		"zone":           resign(addrRecord{Box: a.self, Seq: 1, Addrs: [][]byte{zone}}),
		"many relays":    resign(addrRecord{Box: a.self, Seq: 1, MemberRelays: slices.Repeat([]ident.BoxID{b.self}, MaxMemberRelays+1)}),
		"bad relay":      resign(addrRecord{Box: a.self, Seq: 1, MemberRelays: []ident.BoxID{"x/y"}}),
		"negative":       resign(addrRecord{Box: a.self, Seq: -1}),
		"large":          bytes.Repeat([]byte{1}, maxRecordSize+1),
	}
	for name, raw := range tests {
		if _, stored, err := b.Put(raw, acceptAll); !errors.Is(err, errBadRecord) || stored {
			t.Errorf("%s: got %v, %v", name, stored, err)
		}
	}
	for name, want := range map[string]func(ident.BoxID) bool{"no member": func(ident.BoxID) bool { return false }} {
		if _, stored, err := b.Put(ownRecord(a), want); err != nil || stored {
			t.Errorf("%s: got %v, %v", name, stored, err)
		}
	}
	if _, stored, err := a.Put(ownRecord(a), acceptAll); err != nil || stored {
		t.Errorf("own record from others: got %v, %v", stored, err)
	}
}

func TestBook_SaveAndReopen(t *testing.T) {
	dir := t.TempDir()
	a, b := openTestBook(t, "", 1), openTestBook(t, dir, 2)
	a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5", "[2001:db8::1]:5"), []ident.BoxID{b.self}, time.Now().Add(time.Hour), InboundReachability{})
	b.Put(ownRecord(a), acceptAll)
	if err := b.Save(); err != nil {
		t.Fatal(err)
	}
	reopened := openTestBook(t, dir, 2)
	if got := reopened.Addrs(a.self); !slices.Equal(got, b.Addrs(a.self)) || len(got) != 2 {
		t.Errorf("addresses %v", got)
	}
	if got := reopened.MemberRelays(a.self); !slices.Equal(got, []ident.BoxID{b.self}) {
		t.Errorf("relays %v", got)
	}
	if left := time.Until(reopened.PairingWindowEnd(a.self)); left <= 0 || left > 2*time.Hour {
		t.Error("the door is not open for an hour")
	}
	reopened.Retain(func(ident.BoxID) bool { return false })
	if got := reopened.Addrs(a.self); len(got) != 0 {
		t.Errorf("a removed box is still known: %v", got)
	}
}

func TestOpen_DiscardsCorruptFile(t *testing.T) {
	for name, content := range map[string][]byte{
		"garbage": []byte("garbage"), "empty": {}, "huge": make([]byte, MaxBookBytes+1), "bad record": wire.MustMarshal([][]byte{{1}}),
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "addresses"), content, 0o600); err != nil {
			t.Fatal(err)
		}
		if b := openTestBook(t, dir, 1); len(b.recordsByBox) != 0 {
			t.Errorf("%s: %d entries", name, len(b.recordsByBox))
		}
	}
}

func TestUnsentRecords_SkipsDeliveredRecords(t *testing.T) {
	a, b := openTestBook(t, "", 1), openTestBook(t, "", 2)
	a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5"), nil, time.Time{}, InboundReachability{})
	b.UpdateOwnRecord(mustParseAddrs("1.2.3.4:6"), nil, time.Time{}, InboundReachability{})
	b.Put(ownRecord(a), acceptAll)
	all, sent := b.UnsentRecords(nil)
	if len(all) != 2 {
		t.Fatalf("%d records, want 2", len(all))
	}
	if more, _ := b.UnsentRecords(sent); len(more) != 0 {
		t.Errorf("%d records sent twice", len(more))
	}
	a.UpdateOwnRecord(mustParseAddrs("1.2.3.4:7"), nil, time.Time{}, InboundReachability{})
	b.Put(ownRecord(a), acceptAll)
	if more, _ := b.UnsentRecords(sent); len(more) != 1 || !bytes.Equal(more[0], ownRecord(a)) {
		t.Errorf("%d records, want the new one", len(more))
	}
}

func TestRecord_LargestFitsSizeLimit(t *testing.T) {
	b := openTestBook(t, "", 1)
	var many []netip.AddrPort
	for i := range maxAddrsPerRecord {
		many = append(many, netip.AddrPortFrom(netip.AddrFrom16([16]byte{0x20, 1, 15: byte(i)}), 60000))
	}
	b.UpdateOwnRecord(many, slices.Repeat([]ident.BoxID{b.self}, MaxMemberRelays), time.Now().Add(time.Hour), InboundReachability{})
	if e, err := decodeRecord(ownRecord(b)); err != nil || len(e.addrs) != maxAddrsPerRecord {
		t.Errorf("%d bytes: %v", len(ownRecord(b)), err)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	b := openTestBook(f, "", 1)
	b.UpdateOwnRecord(mustParseAddrs("1.2.3.4:5"), []ident.BoxID{b.self}, time.Now().Add(time.Hour), InboundReachability{})
	f.Add(ownRecord(b))
	f.Fuzz(func(t *testing.T, raw []byte) {
		e, err := decodeRecord(raw)
		if err == nil && !bytes.Equal(e.raw, raw) {
			t.Error("a record was changed")
		}
	})
}

func TestRecord_CarriesRentedRelays(t *testing.T) {
	relay := RentedRelay{identtest.Key(1).BoxID(), mustParseAddrs("8.0.0.1:4717")[0]}
	k := identtest.Key(2)
	b, err := Open("", k, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	b.UpdateOwnRecord(mustParseAddrs("8.0.0.2:1"), nil, time.Time{}, InboundReachability{Obstacle: ObstacleCarrierNAT, RentedRelays: []RentedRelay{relay}})
	other, err := Open("", identtest.Key(3), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if _, stored, err := other.Put(b.OwnRecord(), func(ident.BoxID) bool { return true }); err != nil || !stored {
		t.Fatal(stored, err)
	}
	if got := other.RentedRelays(k.BoxID()); len(got) != 1 || got[0] != relay || len(other.AllRentedRelays()) != 1 {
		t.Errorf("got %v", got)
	}
	for _, bad := range []string{"", "x@1.2.3.4:5", string(relay.Box), string(relay.Box) + "@1.2.3.4", string(relay.Box) + "@1.2.3.4:0"} {
		if _, err := ParseRentedRelay(bad); err == nil {
			t.Errorf("%q: accepted", bad)
		}
	}
}

// TestPublish_SupersedesForgottenOwnRecord checks that a box can supersede its earlier record when
// it has lost its address book, or has an old copy, and its clock is behind that record.
func TestPublish_SupersedesForgottenOwnRecord(t *testing.T) {
	before, after, friend := openTestBook(t, "", 1), openTestBook(t, "", 1), openTestBook(t, "", 2)
	before.UpdateOwnRecord(mustParseAddrs("192.0.2.1:1"), nil, time.Time{}, InboundReachability{})
	friend.Put(before.OwnRecord(), acceptAll)
	synctest.Test(t, func(t *testing.T) { // the clock starts in the year 2000
		moved := mustParseAddrs("192.0.2.2:1")
		after.UpdateOwnRecord(moved, nil, time.Time{}, InboundReachability{})
		after.Put(before.OwnRecord(), acceptAll) // simulates the friend sending the box its own earlier record
		after.UpdateOwnRecord(moved, nil, time.Time{}, InboundReachability{})
		if _, stored, err := friend.Put(after.OwnRecord(), acceptAll); !stored {
			t.Errorf("the friend stays with the old address: %v", err)
		}
		if after.Put(after.OwnRecord(), acceptAll); after.UpdateOwnRecord(moved, nil, time.Time{}, InboundReachability{}) {
			t.Error("it answers its own echo")
		}
	})
}

func TestTimeLowerBound_IgnoresSingleFastClock(t *testing.T) {
	b, friend := openTestBook(t, "", 1), openTestBook(t, "", 2)
	friend.UpdateOwnRecord(nil, nil, time.Time{}, InboundReachability{})
	synctest.Test(t, func(t *testing.T) { // the clock starts in the year 2000
		b.UpdateOwnRecord(nil, nil, time.Time{}, InboundReachability{})
		if b.Put(friend.OwnRecord(), acceptAll); !b.TimeLowerBound().Equal(time.Now()) {
			t.Errorf("%v is said to have passed", b.TimeLowerBound())
		}
	})
}
