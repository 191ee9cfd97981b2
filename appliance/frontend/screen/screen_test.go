package screen

import (
	"net/netip"
	"strings"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/board/panel"
	"redhen/board/wifi"
)

func TestPanelSummary_MatchesBoxState(t *testing.T) {
	const lockedText = "This box is locked. Open the box’s page for help."
	claimed := boxapi.BoxInfo{IsClaimed: true}
	doing := func(d firstboot.Stage) boxapi.BoxInfo {
		return boxapi.BoxInfo{FirstBoot: boxapi.FirstBootStatus{Phase: d, Message: "so it is."}}
	}
	for _, c := range []struct {
		box   boxapi.BoxInfo
		safe  status.SafetyVerdict
		light panel.LEDState
		text  string
	}{
		{boxapi.BoxInfo{ClaimCode: "1"}, "", panel.LEDActionNeeded, "This box isn’t set up yet. Open its web page to get started."},
		{boxapi.BoxInfo{ClaimCode: "1", FirstBoot: boxapi.FirstBootStatus{SDCardProblems: []string{"redhen.toml: broken"}}}, "", panel.LEDActionNeeded, "There’s a problem with the SD card settings: redhen.toml: broken. This box isn’t set up yet. Open its web page to get started."},
		{doing(firstboot.StageSearchingForGiver), "", panel.LEDBusy, "so it is."},
		{doing(firstboot.StageAwaitingApproval), "", panel.LEDActionNeeded, "so it is."},
		{doing(firstboot.StageFailedPermanently), "", panel.LEDActionNeeded, "so it is."},
		{boxapi.BoxInfo{IsClaimed: true, IsGift: true}, status.VerdictSafe, panel.LEDActionNeeded, "This box is a gift for you. Open its web page, enter the setup code from the included sheet, and choose a password."},
		{claimed, status.VerdictSafe, panel.LEDAllSafe, "sentence"},
		{claimed, status.VerdictNotYetSafe, panel.LEDBusy, "sentence"},
		{boxapi.BoxInfo{DegradedReason: degraded.Reason{Code: degraded.CodeLocked}}, "", panel.LEDBusy, lockedText},
		{boxapi.BoxInfo{DegradedReason: degraded.Reason{Code: degraded.CodeLocked, NeedsApproval: true}}, "", panel.LEDActionNeeded, lockedText},
		{claimed, status.VerdictUnsafe, panel.LEDError, "sentence"},
	} {
		text, light := panelSummary(nil, c.box, status.Report{SafetyVerdict: c.safe, SummaryText: "sentence"})
		if light != c.light || text != c.text {
			t.Errorf("%+v: light %d, %q", c.box, light, text)
		}
	}
}

func TestLANWebURL_PrefersLocalAddress(t *testing.T) {
	for _, c := range []struct{ listenAddr, addrs, want string }{
		{"[::]:80", "127.0.0.1:1 8.8.8.8:1 [2001:db8::1]:1 192.168.1.41:1", "http://192.168.1.41/"},
		{"0.0.0.0:8080", "10.0.0.7:1", "http://10.0.0.7:8080/"},
		{"[::]:80", "[2001:db8::1]:1", "http://[2001:db8::1]/"},
		{"192.168.1.5:80", "10.0.0.7:1", "http://192.168.1.5/"},
		{"[::]:80", "127.0.0.1:1", ""},
		{"", "10.0.0.7:1", ""},
	} {
		var addrs []netip.AddrPort
		for a := range strings.FieldsSeq(c.addrs) {
			addrs = append(addrs, netip.MustParseAddrPort(a))
		}
		if got := lanWebURL(c.listenAddr, addrs); got != c.want {
			t.Errorf("%s with %s: %q, want %q", c.listenAddr, c.addrs, got, c.want)
		}
	}
}

// The screen of a box without a network explains how to join the box's setup hotspot.
func TestHotspotInstructions_ExplainHowToJoin(t *testing.T) {
	const step = ", then choose your home network."
	for _, c := range []struct {
		state          wifi.State
		password, want string
	}{
		{wifi.State{HotspotSSID: "redhen-B9A7"}, "hens23cluck", "This box is offline. Connect to its Wi-Fi network, “redhen-B9A7”, with the password hens23cluck" + step},
		{wifi.State{HotspotSSID: "redhen-B9A7"}, "", "This box is offline. Connect to its Wi-Fi network, “redhen-B9A7”" + step},
		{wifi.State{HotspotSSID: "redhen-B9A7", JoinFailure: wifi.FailureHandshakeUnsupported, LastTriedSSID: "Attic"}, "", "This box’s Wi-Fi adapter can’t join the password-protected network “Attic”. Nothing is lost. Use a network cable. This box is offline. Connect to its Wi-Fi network, “redhen-B9A7”" + step},
	} {
		if got := hotspotInstructions(i18n.English(), c.state, c.password); got != c.want {
			t.Errorf("%+v: %q, want %q", c.state, got, c.want)
		}
	}
}
