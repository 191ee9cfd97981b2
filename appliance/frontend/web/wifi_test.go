package web

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"redhen/appliance/frontend/page"
	"redhen/board/wifi"
	"redhen/provision/bootconfig"
)

// fakeWifi is a fake Wi-Fi adapter.
type fakeWifi struct {
	state          wifi.State
	knownNetworks  []string
	onSetupHotspot bool
	countryCode    string
	homeURL        string
	isPaused       bool
}

func (w *fakeWifi) State() (wifi.State, bool)           { return w.state, true }
func (w *fakeWifi) KnownNetworks() []string             { return w.knownNetworks }
func (w *fakeWifi) IsHotspotRequest(*http.Request) bool { return w.onSetupHotspot }
func (w *fakeWifi) HomeURL() (string, bool)             { return w.homeURL, w.isPaused }
func (w *fakeWifi) Country() string                     { return w.countryCode }
func (w *fakeWifi) SetCountry(typed string) (wrong bootconfig.WifiField) {
	country, wrong := bootconfig.ParseCountry(typed)
	if wrong == "" {
		w.countryCode = country
	}
	return wrong
}
func (w *fakeWifi) ForgetNetwork(ssid string) {
	w.knownNetworks = slices.DeleteFunc(w.knownNetworks, func(s string) bool { return s == ssid })
}
func (w *fakeWifi) JoinNetwork(ssid, key string, hidden bool) bootconfig.WifiField {
	if key == "short" {
		return bootconfig.WifiFieldPassword
	}
	name := ssid + "/" + key
	if hidden {
		name += "/hidden"
	}
	w.knownNetworks = append(w.knownNetworks, name)
	return ""
}

func newEnvWithWifi(t *testing.T) (*testEnv, *fakeWifi) {
	t.Helper()
	w, a := newTestEnv(t), &fakeWifi{knownNetworks: []string{"Old"}, state: wifi.State{
		JoinFailure: wifi.FailureRejected, LastTriedSSID: "Home", VisibleNetworks: []wifi.ScanResult{{SSID: "Home", Security: wifi.SecurityWPA3}, {SSID: "<b>Café</b>"}, {SSID: "Office", Security: wifi.SecurityEnterprise}},
	}}
	w.server.cfg.WifiController = a
	return w, a
}

// allowAllClaimGuard is a ClaimGuard that lets any client claim the box.
type allowAllClaimGuard struct{}

func (allowAllClaimGuard) NeedsCode(context.Context) bool      { return false }
func (allowAllClaimGuard) Check(context.Context, string) error { return nil }

func TestWifi_ConfiguresUnclaimedBox(t *testing.T) {
	w, a := newEnvWithWifi(t)
	w.server.cfg.ClaimGuard = allowAllClaimGuard{}
	b := w.newBrowser()
	for _, path := range []string{"/", "/claim"} {
		b.Get(path).WantHTML(`href="/wifi"`)
	}
	res := b.Get("/wifi")
	res.WantHTML("@wifi.trouble.refused|name=Home", "&lt;b&gt;Café&lt;/b&gt; (no password)", "@wifi.forget|name=Old", `href="/"`)
	res.WantNo("Office", `name="code"`)
	b.PostForm("/wifi", "ssid", "Home", "wifi-password", "short").WantHTML("@wifi.wrong.password")
	b.PostForm("/wifi", "wifi-password", "correct horse").WantHTML("@required.other")
	b.PostForm("/wifi", "ssid", "Home", "wifi-password", " correct horse").WantHTML("Connecting to “Home”", "@seconds|n=about 30")
	a.onSetupHotspot = true
	b.PostForm("/wifi", "ssid", "Home", "other", "Cellar", "wifi-password", "battery staple", "hidden", "yes").WantHTML("@wifi.joins.setup|name=Cellar")
	b.PostForm("/wifi", "forget", "Old")
	if want := []string{"Home/ correct horse", "Cellar/battery staple/hidden"}; !slices.Equal(a.knownNetworks, want) {
		t.Errorf("got %q, want %q", a.knownNetworks, want)
	}
}

// TestWifi_ValidatesCountry checks that the Wi-Fi country is stored, and stays unchanged if the
// typed value is not a country code.
func TestWifi_ValidatesCountry(t *testing.T) {
	w, a := newEnvWithWifi(t)
	w.server.cfg.ClaimGuard = allowAllClaimGuard{}
	b := w.newBrowser()
	b.PostForm("/wifi", "country", " gb ").WantHTML(`name="country" type="text" value="GB"`)
	for _, typed := range []string{"", "Britain", "1x"} {
		res := b.PostForm("/wifi", "country", typed).WantHTML("@wifi.wrong.country")
		if res.StatusCode != http.StatusUnprocessableEntity || a.countryCode != "GB" {
			t.Errorf("%q: %d, then it is in %q", typed, res.StatusCode, a.countryCode)
		}
	}
	w.server.cfg.ClaimGuard = page.NewClaimPolicy("hen-and-egg", 0, nil)
	if b.PostForm("/wifi", "country", "DE"); a.countryCode != "GB" {
		t.Error("changed without the code")
	}
}

// TestWifi_RequiresSetupCode checks that if a new box requires its setup code to become its keeper,
// it also requires the code for Wi-Fi changes, except on its own setup hotspot.
func TestWifi_RequiresSetupCode(t *testing.T) {
	w, a := newEnvWithWifi(t)
	w.server.cfg.ClaimGuard = page.NewClaimPolicy("hen-and-egg", 0, nil)
	b := w.newBrowser()
	b.Get("/wifi").WantHTML(`name="code"`)
	b.PostForm("/wifi", "ssid", "Home", "wifi-password", "correct horse")
	b.PostForm("/wifi", "forget", "Old")
	if !slices.Equal(a.knownNetworks, []string{"Old"}) {
		t.Errorf("changed without the code: %q", a.knownNetworks)
	}
	b.PostForm("/wifi", "ssid", "Home", "wifi-password", "correct horse", "code", "hen-and-egg")
	a.onSetupHotspot = true
	b.PostForm("/wifi", "ssid", "Home", "wifi-password", "battery staple")
	if want := []string{"Old", "Home/correct horse", "Home/battery staple"}; !slices.Equal(a.knownNetworks, want) {
		t.Errorf("got %q, want %q", a.knownNetworks, want)
	}
}

// TestWifi_ClaimedBoxRequiresKeeperOrHotspot checks that once a box has a keeper, its Wi-Fi can be
// changed only by that keeper, or by a client on the box's own setup hotspot.
func TestWifi_ClaimedBoxRequiresKeeperOrHotspot(t *testing.T) {
	w, a := newEnvWithWifi(t)
	w.createCircle()
	w.admitBox(2, "Oak Street", "oak", "ben", "Ben")
	anonymous := w.newBrowser()
	if code := anonymous.PostForm("/wifi", "ssid", "Home", "wifi-password", "correct horse").StatusCode; code != http.StatusSeeOther && code != http.StatusOK {
		t.Errorf("a stranger gets %d", code)
	}
	w.newLoggedInBrowser("ben").Get("/wifi").WantNo("wifi-password")
	w.newLoggedInBrowser("ben").PostForm("/wifi", "forget", "Old")
	if !slices.Equal(a.knownNetworks, []string{"Old"}) {
		t.Errorf("a stranger or another keeper changed it: %q", a.knownNetworks)
	}
	keeper := w.newLoggedInBrowser("ada")
	keeper.Get("/settings").WantHTML(`href="/wifi"`)
	keeper.PostForm("/wifi", "forget", "Old")
	a.onSetupHotspot = true
	anonymous.PostForm("/wifi", "ssid", "Home", "wifi-password", "correct horse")
	if want := []string{"Home/correct horse"}; !slices.Equal(a.knownNetworks, want) {
		t.Errorf("got %q, want %q", a.knownNetworks, want)
	}
	w.server.cfg.WifiController = nil
	if code := keeper.Get("/wifi").StatusCode; code != http.StatusNotFound {
		t.Errorf("without a radio: %d", code)
	}
}
