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

// Security settings of access points, as hostapd configuration lines.
const (
	wpa2Config     = "wpa=2\nwpa_key_mgmt=WPA-PSK\nrsn_pairwise=CCMP\nwpa_passphrase="
	mixedWPAConfig = "wpa=3\nwpa_key_mgmt=WPA-PSK\nwpa_pairwise=TKIP\nrsn_pairwise=CCMP\nwpa_passphrase=" // WPA and WPA2, with TKIP as the group cipher
	wpa3Config     = "wpa=2\nwpa_key_mgmt=SAE\nrsn_pairwise=CCMP\nieee80211w=2\nsae_password="
)

// TestWifi_HotspotSetupAndNetworkChanges sets up a box through its own hotspot and then moves it
// through several Wi-Fi networks.
func TestWifi_HotspotSetupAndNetworkChanges(t *testing.T) {
	l := startLab(t)
	name := l.waitForHotspot(defaultTimeout)
	l.checkUnclaimedHotspot(name)
	l.claimBox()
	l.checkClaimedHotspot()
	l.checkRadio("00", false) // no country yet: as on a Pi, the kernel looked for the regulatory database before the root file system was mounted
	l.submitWifiField(hotspot.PortalURL, "country", "DE")

	l.mustSend(Request{Do: "open", Radio: 1, SSID: "Home", Lines: wpa2Config + homePassphrase})
	l.selectNetwork(hotspot.PortalURL, "Home", "wrong horse", "")
	l.waitForHotspot(defaultTimeout)
	l.joinHotspot(name)
	if a := l.mustSend(Request{Do: "get", URL: hotspot.PortalURL + "wifi"}); !strings.Contains(a.Text, "Save the correct password for “Home”") {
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
	l.mustSend(Request{Do: "close", Radio: 1}) // the box must switch to the second network that it knows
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

	l.logIn(green) // the kernel joined this open network by itself, and is still on it when the user removes it below
	l.mustSend(Request{Do: "open", Radio: 2, SSID: "Yard"})
	l.selectNetwork(green, "Yard", "", "")
	l.send(Request{Do: "post", URL: green + "wifi", Form: map[string]string{"forget": "Green"}}) // the box may leave the network before it responds
	l.waitForBox(2)
	l.checkRadio("GB", false)

	l.mustSend(Request{Do: "close", Radio: 1})
	l.mustSend(Request{Do: "close", Radio: 2})
	l.waitForHotspot(defaultTimeout)
	if a := l.mustSend(Request{Do: "read", URL: "/sys/module/firmware_class/parameters/path"}); a.Text != "/boot/firmware\n" {
		t.Errorf("firmware that people bring is looked for in %q", a.Text)
	}
}

// checkRadio checks the regulatory domain and the power-saving state that the kernel reports for
// the box's radio.
func (l *labVM) checkRadio(country string, powerSave bool) {
	l.t.Helper()
	if a := l.mustSend(Request{Do: "radio"}); a.Country != country || a.Dozes != powerSave {
		l.t.Errorf("the radio is in %q and saves power: %t; want %q, %t", a.Country, a.Dozes, country, powerSave)
	}
}

// submitWifiField submits one form field on the Wi-Fi settings page.
func (l *labVM) submitWifiField(base, field, value string) {
	l.t.Helper()
	if a := l.mustSend(Request{Do: "post", URL: base + "wifi", Form: map[string]string{field: value}}); a.Code != 303 {
		l.t.Fatalf("%s %s: %d %.2000s", field, value, a.Code, a.Text)
	}
}

// waitForHotspot waits until the box's setup hotspot is in range, and returns its SSID.
func (l *labVM) waitForHotspot(timeout time.Duration) string {
	l.t.Helper()
	isHotspot := func(name string) bool { return regexp.MustCompile(`^redhen-[0-9A-F]{4}$`).MatchString(name) }
	a := l.pollUntil("the box's own network is in reach", timeout, Request{Do: "scan"}, func(a Response) bool { return slices.ContainsFunc(a.Names, isHotspot) })
	return a.Names[slices.IndexFunc(a.Names, isHotspot)]
}

// checkUnclaimedHotspot connects the phone to the hotspot of an unclaimed box without a screen. The
// network must be open, and the captive portal probes must redirect to the setup page.
func (l *labVM) checkUnclaimedHotspot(name string) {
	l.t.Helper()
	ip := l.mustSend(Request{Do: "join", SSID: name, Lines: "key_mgmt=NONE"}).Text
	l.t.Logf("the phone is %s", ip)
	if a := l.mustSend(Request{Do: "lookup", URL: "captive.apple.com"}); !slices.Equal(a.Names, []string{hotspot.DNSAnswerIP}) {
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

// claimBox founds a circle through the box's setup hotspot. The response must link to the Wi-Fi
// settings, because afterwards the box serves no other page on the hotspot.
func (l *labVM) claimBox() {
	l.t.Helper()
	a := l.mustSend(Request{Do: "post", URL: hotspot.PortalURL + "claim", Form: map[string]string{
		"circle": "Hens", "house": "Mill Lane", "box": "mill", "person": "Anna", "login": "anna", "password": testPassword,
	}})
	if a.Code != 200 || !strings.Contains(a.Text, `href="/wifi"`) {
		l.t.Fatalf("claim: %d %.2000s", a.Code, a.Text)
	}
}

// checkClaimedHotspot checks that the hotspot of a claimed box serves only the Wi-Fi settings page.
func (l *labVM) checkClaimedHotspot() {
	l.t.Helper()
	for _, path := range []string{"", "claim", "login", "files", "dav/anna/", "healthz"} {
		if a := l.mustSend(Request{Do: "get", URL: hotspot.PortalURL + path}); a.Code != 302 || a.Location != hotspot.PortalURL+"wifi" {
			l.t.Errorf("%s: %d, to %q", path, a.Code, a.Location)
		}
	}
}

// joinHotspot connects the phone to the box's hotspot with the hotspot's password.
func (l *labVM) joinHotspot(name string) {
	l.t.Helper()
	a := l.mustSend(Request{Do: "read", URL: "/perm/redhen/seed.toml"})
	key := regexp.MustCompile(`setup_password = "([^"]+)"`).FindStringSubmatch(a.Text)
	if key == nil {
		l.t.Fatalf("no password in %s", a.Text)
	}
	l.mustSend(Request{Do: "join", SSID: name, Lines: `psk="` + key[1] + `"`})
}

// selectNetwork tells the box on its Wi-Fi settings page which network to join.
func (l *labVM) selectNetwork(base, name, key, hidden string) {
	l.t.Helper()
	a := l.mustSend(Request{Do: "post", URL: base + "wifi", Form: map[string]string{"other": name, "wifi-password": key, "hidden": hidden}})
	if a.Code != 200 || !regexp.MustCompile("(Connecting|Connect your phone) to “"+name+"”").MatchString(a.Text) {
		l.t.Fatalf("choose %s: %d %.3000s", name, a.Code, a.Text)
	}
}

// waitForBox waits until the box responds on the network of the given radio, and returns its base
// URL.
func (l *labVM) waitForBox(radio int) string {
	l.t.Helper()
	base := "http://10.0." + string(rune('0'+radio)) + ".10/"
	l.pollUntil("the box answers at "+base, defaultTimeout, Request{Do: "get", URL: base + "healthz"}, func(a Response) bool { return a.Code == 200 && a.Text == "ok\n" })
	return base
}

// logIn logs in as Anna.
func (l *labVM) logIn(base string) {
	l.t.Helper()
	a := l.mustSend(Request{Do: "post", URL: base + "login", Form: map[string]string{"login": "anna", "password": testPassword}})
	if a.Code != 303 {
		l.t.Fatalf("log in: %d %.2000s", a.Code, a.Text)
	}
}
