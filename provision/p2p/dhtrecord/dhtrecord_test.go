package dhtrecord

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/netaddr"
)

func memberKeys(t testing.TB, own, peer byte) Keys {
	keys, err := ForMember(identtest.Key(own), identtest.Key(peer).BoxID())
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func sampleRecord(t testing.TB) Record {
	return Record{
		Box: identtest.Key(1).BoxID(), Addrs: []netip.AddrPort{netip.MustParseAddrPort("8.1.2.3:31000"), netip.MustParseAddrPort("[2a00::1]:4717")},
		Challenge: 5, Response: 6, Router: Router{ListenPort: 4717, PortMapStatus: 2, IsSymmetric: true},
	}
}

func TestKeys_OnlyTheAddresseeOpensARecord(t *testing.T) {
	for name, k := range map[string]struct{ writer, reader, other Keys }{
		"members": {memberKeys(t, 1, 2), memberKeys(t, 2, 1), memberKeys(t, 3, 1)},
		"ticket":  {ForJoiner([32]byte{1}), ForInviter([32]byte{1}), ForInviter([32]byte{2})},
	} {
		sealed := k.writer.Seal(sampleRecord(t))
		got, err := k.reader.Open(sealed)
		if diff := cmp.Diff(sampleRecord(t), got, cmpopts.EquateComparable(netip.AddrPort{})); err != nil || diff != "" || len(sealed) != Size {
			t.Errorf("%s: %v, %d bytes\n%s", name, err, len(sealed), diff)
		}
		if !k.reader.ReadKey().Equal(k.writer.WriteKey().Public()) {
			t.Errorf("%s: the reader looks under another key", name)
		}
		for _, stranger := range []Keys{k.other, k.writer} {
			if _, err := stranger.Open(sealed); err == nil || stranger.ReadKey().Equal(k.reader.ReadKey()) {
				t.Errorf("%s: other keys find or open the record", name)
			}
		}
	}
}

// TestFormat_IsStable pins the keys and the layout, which boxes of different releases must share.
func TestFormat_IsStable(t *testing.T) {
	for want, keys := range map[string]Keys{
		"23e502762d15eb8bf1ca43d780367a738f964cc15150604428914f5b79613cb5": memberKeys(t, 2, 1),
		"48662436d0ed71b5e4153ed810d2ec56b438651a50492a1456d3f44a09a2c2b9": ForInviter([32]byte{1}),
	} {
		if got := hex.EncodeToString(keys.ReadKey()); got != want {
			t.Errorf("the key is %s, want %s", got, want)
		}
	}
	sealed, _ := hex.DecodeString("" +
		"a6bb3dfa31be343c990a1083cb59933f8cf1c31b670a134a5c68808b180f08a073e90d71961eb453b39680d6909a4815" +
		"f107d7a0048f6e9ac25497c8a873d2cb5fdb7eb9ac58a270858d5c9c32c20b142096d724222ac45bb302144973b0e340" +
		"d18767f775ec9a8d1ef9c4a4f30f411e5f8671c36628bd6d0a1f7b6b9d077cc2d315531d0cfe96e4800ddc4c7f15560e" +
		"ab67e7542fe955dda7e5ae02f10c8c6ce4dcf133c730d9e19fddaaf6f4f435c745eb37911bac78ae039abec8d176e446" +
		"1aa2336fd5baca342290c655910424071797cf1efdcf1ad94bd3b445931ba1d334276a176523bb95e71749c663861a41" +
		"ed8653bae38f4fdc241887513bf41b03")
	got, err := memberKeys(t, 2, 1).Open(sealed)
	if diff := cmp.Diff(sampleRecord(t), got, cmpopts.EquateComparable(netip.AddrPort{})); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestForMember_RejectsKeysOfLowOrder(t *testing.T) {
	for _, y := range []byte{0, 1} {
		if _, err := ForMember(identtest.Key(1), ident.BoxIDFromPublicKey(append([]byte{y}, make([]byte, 31)...))); err == nil {
			t.Errorf("y = %d was accepted", y)
		}
	}
}

// FuzzDecode covers what the holder of a ticket can put inside a correctly encrypted record.
func FuzzDecode(f *testing.F) {
	keys, r := ForJoiner([32]byte{1}), sampleRecord(f)
	for _, a := range []string{"192.168.1.1:80", "127.0.0.1:80", "[fe80::1]:80", "100.64.0.1:80", "224.0.0.1:80", "8.1.1.1:1", "8.1.1.2:1"} {
		r.Addrs = append(r.Addrs, netip.MustParseAddrPort(a))
	}
	sealed := keys.Seal(r)
	padded, err := keys.own.cipher.Open(nil, sealed[:24], sealed[24:], nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(padded)
	f.Add(padded[:40])
	f.Fuzz(func(t *testing.T, padded []byte) {
		r, err := decode(padded)
		isPrivate := func(a netip.AddrPort) bool { return !netaddr.IsPublic(a.Addr()) }
		if err == nil && (r.Box.PublicKey() == nil || len(r.Addrs) > MaxAddrs || slices.ContainsFunc(r.Addrs, isPrivate)) {
			t.Errorf("got %+v", r)
		}
	})
}
