package appliance

import (
	"net"
	"strings"
	"testing"

	"redhen/appliance/i18n"
	"redhen/board/wifi"
)

// TestWhyABoxReachesNobody: each thing that is missing has a sentence of its own, and a friend is
// blamed only when nothing is.
func TestWhyABoxReachesNobody(t *testing.T) {
	lost := func(t wifi.Trouble) wifi.State { return wifi.State{Trouble: t, Network: "Attic"} }
	for want, w := range map[string]way{
		"":                                   {Addressed: true, Answers: true, Cabled: true},
		"the internet does not answer":       {Addressed: true, Cabled: true},
		"No network cable is plugged in.":    {Answers: true},
		"and the box knows no Wi-Fi":         {Radio: true, Answers: true},
		"gives the box an address":           {Cabled: true, Radio: true, Air: lost(wifi.Absent)},
		"“Attic”, but gets no address":       {Radio: true, Air: wifi.State{Link: wifi.Link{SSID: "Attic"}}},
		"“Attic” is not in reach":            {Radio: true, Air: lost(wifi.Absent)},
		"“Attic” does not let the box in":    {Radio: true, Air: lost(wifi.Refused)},
		"“Attic” asks who somebody is":       {Radio: true, Air: lost(wifi.ForPeople)},
		"“Attic” is locked in a way that th": {Radio: true, Air: lost(wifi.TooNew)},
	} {
		s, got := w.snag(), ""
		if s.Key != "" {
			got = i18n.English().Say(s.Key, s.About...)
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: got %q, want %q", w, got, want)
		}
	}
}

// TestAnInterfaceWithoutCable: an address that was left behind is no network.
func TestAnInterfaceWithoutCable(t *testing.T) {
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 && addressed(i) {
			t.Errorf("%s leads nowhere", i.Name)
		}
		if i.Flags &^= net.FlagRunning; addressed(i) {
			t.Errorf("%s is on a network without a cable", i.Name)
		}
	}
}
