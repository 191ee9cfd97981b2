package wifisetup

import (
	"net"
	"strings"
	"testing"

	"redhen/appliance/i18n"
	"redhen/board/wifi"
)

// Each local network problem, such as a missing cable or a rejected Wi-Fi password, has its own
// message. A working connection gives no message.
func TestNetworkProblem_HasMessageForEachCause(t *testing.T) {
	failedWifi := func(t wifi.JoinFailure) wifi.State { return wifi.State{JoinFailure: t, LastTriedSSID: "Attic"} }
	for want, w := range map[string]connectivity{
		"":                                       {HasAddress: true, InternetReachable: true, HasNetworkCable: true},
		"can’t reach the internet":               {HasAddress: true, HasNetworkCable: true},
		"No network cable is plugged in.":        {InternetReachable: true},
		"and Wi-Fi isn’t set up":                 {HasWifiRadio: true, InternetReachable: true},
		"still trying to join":                   {HasWifiRadio: true, KnownNetworks: []wifi.Network{{SSID: "Attic"}}},
		"the box has no IP address":              {HasNetworkCable: true, HasWifiRadio: true, WifiState: failedWifi(wifi.FailureNotInRange)},
		"“Attic” but has no IP address":          {HasWifiRadio: true, WifiState: wifi.State{CurrentLink: wifi.Link{SSID: "Attic"}}},
		"“Attic” is out of range":                {HasWifiRadio: true, WifiState: failedWifi(wifi.FailureNotInRange)},
		"Save the correct password for “Attic”":  {HasWifiRadio: true, WifiState: failedWifi(wifi.FailureRejected)},
		"“Attic” is an enterprise Wi-Fi network": {HasWifiRadio: true, WifiState: failedWifi(wifi.FailureEnterpriseNetwork)},
		"“Attic” only allows WPA3, which this box doesn’t support": {HasWifiRadio: true, WifiState: failedWifi(wifi.FailureWPA3Unsupported)},
	} {
		s, got := w.networkProblem(), ""
		if s.MessageKey != "" {
			got = i18n.English().Translate(s.MessageKey, s.MessageArgs...)
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: got %q, want %q", w, got, want)
		}
	}
}

// An interface that has kept its address after its cable was unplugged does not count as connected.
func TestHasAssignedAddress_FalseWithoutCable(t *testing.T) {
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 && len(assignedAddrs(i)) > 0 {
			t.Errorf("%s leads nowhere", i.Name)
		}
		if i.Flags &^= net.FlagRunning; len(assignedAddrs(i)) > 0 {
			t.Errorf("%s is on a network without a cable", i.Name)
		}
	}
}
