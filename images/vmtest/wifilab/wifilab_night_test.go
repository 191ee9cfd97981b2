//go:build night

package wifilab

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/board/wifi/hotspot"
)

const (
	defaultTimeout  = 10 * time.Minute
	testPassword    = "three brown hens in a row"
	homePassphrase  = "correct horse"
	atticPassphrase = "battery staple"
)

// Locks of networks, as hostapd's settings have them.
const (
	wpa2Config     = "wpa=2\nwpa_key_mgmt=WPA-PSK\nrsn_pairwise=CCMP\nwpa_passphrase="
	mixedWPAConfig = "wpa=3\nwpa_key_mgmt=WPA-PSK\nwpa_pairwise=TKIP\nrsn_pairwise=CCMP\nwpa_passphrase=" // WPA and WPA2: TKIP for the group
	wpa3Config     = "wpa=2\nwpa_key_mgmt=SAE\nrsn_pairwise=CCMP\nieee80211w=2\nsae_password="
)

// TestWifi_HotspotSetupAndNetworkChanges is a box's life with Wi-Fi: its own network first, then those around it.
func TestWifi_HotspotSetupAndNetworkChanges(t *testing.T) {
	l := startLab(t)
	name := l.waitForHotspot(defaultTimeout)
	l.checkUnclaimedHotspot(name)
	l.claimBox()
	l.checkClaimedHotspot()
	l.checkRadio("00", false) // as on a Raspberry Pi, the kernel has looked for the rules of countries before it had the root
	l.submitWifiField(hotspot.PortalURL, "country", "DE")

	l.mustSend(Request{Do: "open", Radio: 1, SSID: "Home", Lines: wpa2Config + homePassphrase})
	l.selectNetwork(hotspot.PortalURL, "Home", "wrong horse", "")
	l.waitForHotspot(defaultTimeout)
	l.joinHotspot(name)
	if a := l.mustSend(Request{Do: "get", URL: hotspot.PortalURL + "wifi"}); !strings.Contains(a.Text, "does not let the box in") {
		t.Errorf("a wrong password is told as %s", a.Text)
	}
	l.selectNetwork(hotspot.PortalURL, "Home", homePassphrase, "")
	home := l.waitForBox(1)
	l.checkRadio("DE", false)

	l.mustSend(Request{Do: "close", Radio: 1})
	l.mustSend(Request{Do: "open", Radio: 1, SSID: "Home", Lines: mixedWPAConfig + homePassphrase})
	l.waitForBox(1)

	l.logIn(home)
	l.submitWifiField(home, "country", "GB")
	l.mustSend(Request{Do: "open", Radio: 2, SSID: "Attic", Lines: wpa3Config + atticPassphrase})
	l.selectNetwork(home, "Attic", atticPassphrase, "")
	l.mustSend(Request{Do: "doze"})
	l.checkRadio("DE", true)
	l.mustSend(Request{Do: "close", Radio: 1}) // the second of those that it knows
	attic := l.waitForBox(2)
	l.checkRadio("GB", false)

	l.logIn(attic)
	l.mustSend(Request{Do: "open", Radio: 3, SSID: "Cellar", Lines: "ignore_broadcast_ssid=1\n" + wpa2Config + homePassphrase})
	l.selectNetwork(attic, "Cellar", homePassphrase, "yes")
	l.mustSend(Request{Do: "close", Radio: 2})
	cellar := l.waitForBox(3)

	l.logIn(cellar)
	l.mustSend(Request{Do: "open", Radio: 1, SSID: "Green"})
	l.selectNetwork(cellar, "Green", "", "")
	l.mustSend(Request{Do: "close", Radio: 3})
	green := l.waitForBox(1)

	l.logIn(green) // the kernel has joined this one alone, and is still on it when it is forgotten
	l.mustSend(Request{Do: "open", Radio: 2, SSID: "Yard"})
	l.selectNetwork(green, "Yard", "", "")
	l.send(Request{Do: "post", URL: green + "wifi", Form: map[string]string{"forget": "Green"}}) // the box may leave before it answers
	l.waitForBox(2)
	l.checkRadio("GB", false)

	l.mustSend(Request{Do: "close", Radio: 1})
	l.mustSend(Request{Do: "close", Radio: 2})
	l.waitForHotspot(defaultTimeout)
	if a := l.mustSend(Request{Do: "read", URL: "/sys/module/firmware_class/parameters/path"}); a.Text != "/boot/firmware\n" {
		t.Errorf("firmware that people bring is looked for in %q", a.Text)
	}
}

// checkRadio checks what the kernel says of the box's radio.
func (l *labVM) checkRadio(country string, powerSave bool) {
	l.t.Helper()
	if a := l.mustSend(Request{Do: "radio"}); a.Country != country || a.Dozes != powerSave {
		l.t.Errorf("the radio is in %q and saves power: %t; want %q, %t", a.Country, a.Dozes, country, powerSave)
	}
}

// submitWifiField sends one field on the page about Wi-Fi.
func (l *labVM) submitWifiField(base, field, value string) {
	l.t.Helper()
	if a := l.mustSend(Request{Do: "post", URL: base + "wifi", Form: map[string]string{field: value}}); a.Code != 303 {
		l.t.Fatalf("%s %s: %d %.2000s", field, value, a.Code, a.Text)
	}
}

// waitForHotspot waits until the box's own network is in reach, and returns its name.
func (l *labVM) waitForHotspot(timeout time.Duration) string {
	l.t.Helper()
	isHotspot := func(name string) bool { return regexp.MustCompile(`^redhen-[0-9A-F]{4}$`).MatchString(name) }
	a := l.pollUntil("the box's own network is in reach", timeout, Request{Do: "scan"}, func(a Response) bool { return slices.ContainsFunc(a.Names, isHotspot) })
	return a.Names[slices.IndexFunc(a.Names, isHotspot)]
}

// checkUnclaimedHotspot is a phone at a fresh box without a screen: the network is open, and the
// page opens by itself.
func (l *labVM) checkUnclaimedHotspot(name string) {
	l.t.Helper()
	ip := l.mustSend(Request{Do: "join", SSID: name, Lines: "key_mgmt=NONE"}).Text
	l.t.Logf("the phone is %s", ip)
	if a := l.mustSend(Request{Do: "lookup", URL: "captive.apple.com"}); !slices.Equal(a.Names, []string{hotspot.BoxIP}) {
		l.t.Errorf("captive.apple.com is at %q", a.Names)
	}
	for _, probe := range []string{
		"http://captive.apple.com/hotspot-detect.html", "http://connectivitycheck.gstatic.com/generate_204",
		"http://www.msftconnecttest.com/connecttest.txt", "http://detectportal.firefox.com/canonical.html",
	} {
		if a := l.mustSend(Request{Do: "get", URL: probe}); a.Code != 302 || a.Location != hotspot.PortalURL {
			l.t.Errorf("%s: %d, to %q", probe, a.Code, a.Location)
		}
	}
	if a := l.mustSend(Request{Do: "get", URL: hotspot.PortalURL + "claim"}); !strings.Contains(a.Text, `href="/wifi"`) {
		l.t.Errorf("the claim page has no way to the Wi-Fi:\n%.2000s", a.Text)
	}
	if a := l.mustSend(Request{Do: "get", URL: hotspot.PortalURL + "wifi"}); !strings.Contains(a.Text, `name="wifi-password"`) {
		l.t.Errorf("no page about the Wi-Fi:\n%.2000s", a.Text)
	}
}

// claimBox begins a circle. On the box's own network the answer is the last page but that about Wi-Fi.
func (l *labVM) claimBox() {
	l.t.Helper()
	a := l.mustSend(Request{Do: "post", URL: hotspot.PortalURL + "claim", Form: map[string]string{
		"circle": "Hens", "house": "Mill Lane", "box": "mill", "person": "Anna", "login": "anna", "password": testPassword,
	}})
	if a.Code != 200 || !strings.Contains(a.Text, `href="/wifi"`) {
		l.t.Fatalf("claim: %d %.2000s", a.Code, a.Text)
	}
}

// checkClaimedHotspot is the same network once the box belongs to somebody: Wi-Fi alone.
func (l *labVM) checkClaimedHotspot() {
	l.t.Helper()
	for _, path := range []string{"", "claim", "login", "files", "dav/anna/", "healthz"} {
		if a := l.mustSend(Request{Do: "get", URL: hotspot.PortalURL + path}); a.Code != 302 || a.Location != hotspot.PortalURL+"wifi" {
			l.t.Errorf("%s: %d, to %q", path, a.Code, a.Location)
		}
	}
}

// joinHotspot has the phone join the box's own network with its password.
func (l *labVM) joinHotspot(name string) {
	l.t.Helper()
	a := l.mustSend(Request{Do: "read", URL: "/perm/redhen/seed.toml"})
	key := regexp.MustCompile(`setup_password = "([^"]+)"`).FindStringSubmatch(a.Text)
	if key == nil {
		l.t.Fatalf("no password in %s", a.Text)
	}
	l.mustSend(Request{Do: "join", SSID: name, Lines: `psk="` + key[1] + `"`})
}

// selectNetwork says on a page of the box what Wi-Fi it joins.
func (l *labVM) selectNetwork(base, name, key, hidden string) {
	l.t.Helper()
	a := l.mustSend(Request{Do: "post", URL: base + "wifi", Form: map[string]string{"other": name, "wifi-password": key, "hidden": hidden}})
	if a.Code != 200 || !strings.Contains(a.Text, "joins “"+name+"”") {
		l.t.Fatalf("choose %s: %d %.3000s", name, a.Code, a.Text)
	}
}

// waitForBox waits until the box answers in the network of a radio, and returns its page.
func (l *labVM) waitForBox(radio int) string {
	l.t.Helper()
	base := "http://10.0." + string(rune('0'+radio)) + ".10/"
	l.pollUntil("the box answers at "+base, defaultTimeout, Request{Do: "get", URL: base + "healthz"}, func(a Response) bool { return a.Code == 200 && a.Text == "ok\n" })
	return base
}

// logIn logs Anna in.
func (l *labVM) logIn(base string) {
	l.t.Helper()
	a := l.mustSend(Request{Do: "post", URL: base + "login", Form: map[string]string{"login": "anna", "password": testPassword}})
	if a.Code != 303 {
		l.t.Fatalf("log in: %d %.2000s", a.Code, a.Text)
	}
}
