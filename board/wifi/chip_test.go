//go:build linux

package wifi

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/mdlayher/netlink"
	nl80211 "github.com/mdlayher/wifi"
	"golang.org/x/sys/unix"
)

// routerOffers returns the RSN elements of typical routers, keyed by the name of the mode in the
// router's settings.
func routerOffers() map[string]nl80211.RSNInfo {
	const psk, sae = nl80211.RSNAkmPSK, nl80211.RSNAkmSAE
	rsn := func(group nl80211.RSNCipher, capabilities uint16, akms ...nl80211.RSNAKM) nl80211.RSNInfo {
		return nl80211.RSNInfo{Version: 1, GroupCipher: group, PairwiseCiphers: []nl80211.RSNCipher{group, cipherCCMP}, AKMs: akms, Capabilities: capabilities}
	}
	return map[string]nl80211.RSNInfo{
		"open": {}, "WPA2": rsn(cipherCCMP, 0x0c, psk), "WPA+WPA2": rsn(cipherTKIP, 0, psk), "WPA2+WPA3": rsn(cipherCCMP, 0x80, sae, psk),
		"WPA2 with PMF": rsn(cipherCCMP, 0xc0, nl80211.RSNAkmPSKSHA256), "WPA3": rsn(cipherCCMP, 0xc0, sae),
		"WPA3 with GCMP": rsn(nl80211.RSNCipherGCMP256, 0xc0, sae), "Wi-Fi 7": rsn(cipherCCMP, 0xc0, akmSAEExtended),
	}
}

// A network is tried only with a method that can join it. If there is no such method, the network
// is not tried at all, because an attempt that must fail looks like a wrong password.
func TestChooseJoinMethod(t *testing.T) {
	const none, kernel, chip, supplicant = joinUnsupported, joinViaKernel, joinViaChip, joinViaSupplicant
	pi4, pi400, softMAC := chipCapabilities{offloadsWPA2: true, offloadsWPA3: true}, chipCapabilities{}, chipCapabilities{allowsSupplicantWPA3: true}
	for _, c := range []struct {
		chip                  chipCapabilities
		router                string
		hidden, hasSupplicant bool
		onHost, inChip        joinMethod
	}{
		{pi4, "open", false, true, kernel, kernel}, {pi4, "open", true, true, supplicant, supplicant}, {pi4, "open", true, false, kernel, kernel},
		{pi4, "WPA2", false, true, supplicant, chip}, {pi4, "WPA2", true, true, supplicant, supplicant}, {pi4, "WPA+WPA2", false, true, supplicant, chip},
		{pi4, "WPA2", false, false, none, chip}, {pi4, "WPA2+WPA3", false, true, supplicant, chip},
		{pi4, "WPA3", false, true, none, chip}, {pi4, "WPA3", true, true, none, chip}, {pi4, "WPA3 with GCMP", false, true, none, none},
		{pi400, "WPA2+WPA3", false, true, supplicant, none}, {pi400, "WPA2", false, false, none, none}, {pi400, "WPA3", false, true, none, none},
		{softMAC, "WPA3", false, true, supplicant, none}, {softMAC, "WPA3", false, false, none, none}, {softMAC, "Wi-Fi 7", false, true, none, none},
		{softMAC, "WPA2", true, true, supplicant, none},
	} {
		offer := routerOffers()[c.router]
		for h, want := range map[Handshake]joinMethod{HandshakeOnHost: c.onHost, HandshakeInChip: c.inChip} {
			if got, _ := c.chip.chooseJoinMethod(Network{Hidden: c.hidden}, securityOf(offer), offer, c.hasSupplicant, h); got != want {
				t.Errorf("%+v, handshake by %s: got %d", c, h, got)
			}
		}
	}
}

// The connect request uses the suites that the network's strongest access point advertises. It
// passes a precomputed key unchanged, and the password for WPA3.
func TestEncodeConnectRequest(t *testing.T) {
	n := Network{SSID: "caf\xe9", Passphrase: "password", PMK: strings.Repeat("f4", 32)}
	type request struct{ Group, Pairwise, AKM, Version, Auth, MFP, Key, Password, Element string } // in hex
	for router, want := range map[string]request{
		"WPA2":          {"04ac0f00", "04ac0f00", "02ac0f00", "02000000", "00000000", "", n.PMK, "", "30140100000fac040100000fac040100000fac020000"},
		"WPA+WPA2":      {"02ac0f00", "04ac0f00", "02ac0f00", "02000000", "00000000", "", n.PMK, "", "30140100000fac020100000fac040100000fac020000"},
		"WPA2+WPA3":     {"04ac0f00", "04ac0f00", "02ac0f00", "02000000", "00000000", "", n.PMK, "", "30140100000fac040100000fac040100000fac020000"},
		"WPA2 with PMF": {"04ac0f00", "04ac0f00", "06ac0f00", "02000000", "00000000", "01000000", n.PMK, "", "30140100000fac040100000fac040100000fac06c000"},
		"WPA3":          {"04ac0f00", "04ac0f00", "08ac0f00", "04000000", "04000000", "01000000", "", "70617373776f7264", "30140100000fac040100000fac040100000fac08c000"},
	} {
		all := routerOffers()
		s, _ := selectSuites(rsnOfStrongestAccessPoint([]*nl80211.BSS{
			{SSID: n.SSID, Signal: -8000, RSN: all["WPA2"]}, {SSID: n.SSID, Signal: -5000, RSN: all[router]},
			{SSID: n.SSID, Signal: -3000}, {SSID: "Next door", Signal: -3000, RSN: all["WPA2"]},
		}, n.SSID, securityOf(all[router])))
		b, err := s.encodeConnectRequest(3, n)
		if err != nil {
			t.Fatal(err)
		}
		attrs, err := netlink.UnmarshalAttributes(b)
		if err != nil {
			t.Fatal(err)
		}
		a := map[uint16]string{}
		for _, attr := range attrs {
			a[attr.Type] = hex.EncodeToString(attr.Data)
		}
		got := request{
			a[unix.NL80211_ATTR_CIPHER_SUITE_GROUP], a[unix.NL80211_ATTR_CIPHER_SUITES_PAIRWISE], a[unix.NL80211_ATTR_AKM_SUITES],
			a[unix.NL80211_ATTR_WPA_VERSIONS], a[unix.NL80211_ATTR_AUTH_TYPE], a[unix.NL80211_ATTR_USE_MFP],
			a[unix.NL80211_ATTR_PMK], a[unix.NL80211_ATTR_SAE_PASSWORD], a[unix.NL80211_ATTR_IE],
		}
		if diff := cmp.Diff(want, got); diff != "" || a[unix.NL80211_ATTR_SSID] != "636166e9" {
			t.Errorf("%s: name %s, -want +got:\n%s", router, a[unix.NL80211_ATTR_SSID], diff)
		}
	}
}

func TestChipCapabilities_ParseReply(t *testing.T) {
	for _, c := range []struct {
		flags       uint32
		extFeatures []byte
		want        chipCapabilities
	}{
		{0, nil, chipCapabilities{}}, {1 << 5, []byte{0xff}, chipCapabilities{allowsSupplicantWPA3: true}},
		{0, []byte{0, 0x80}, chipCapabilities{offloadsWPA2: true}}, {0, []byte{0, 0x80, 0, 0, 0x40}, chipCapabilities{offloadsWPA2: true, offloadsWPA3: true}},
	} {
		a := netlink.NewAttributeEncoder()
		a.Uint32(unix.NL80211_ATTR_FEATURE_FLAGS, c.flags)
		a.Bytes(unix.NL80211_ATTR_EXT_FEATURES, c.extFeatures)
		b, err := a.Encode()
		if err != nil {
			t.Fatal(err)
		}
		var got chipCapabilities
		if err := got.parseNL80211Reply(b); got != c.want || err != nil {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
	if err := new(chipCapabilities).parseNL80211Reply([]byte{1}); err == nil {
		t.Error("half an answer is read")
	}
}

func FuzzChip(f *testing.F) {
	f.Add([]byte{5, 0, 217, 0, 255, 0, 0, 0})
	f.Add([]byte{5, 0, 143, 0, 255, 0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) { new(chipCapabilities).parseNL80211Reply(b) }) // must not panic
}
