// Package wifiui serves the page on which users choose the Wi-Fi networks that a box joins. The
// page is available on the box's own setup hotspot and on any other network.
package wifiui

import (
	"embed"
	"net/http"

	"redhen/appliance/frontend/page"
	"redhen/board/wifi"
	"redhen/provision/bootconfig"
)

//go:embed templates
var Templates embed.FS

// WifiController controls the Wi-Fi radio of the box and the list of networks to join.
type WifiController interface {
	// State returns the state of the radio. It returns false if the box has no radio.
	State() (wifi.State, bool)
	// KnownNetworks returns the SSIDs of the saved networks, most preferred first.
	KnownNetworks() []string
	// JoinNetwork saves a network as the most preferred one. It returns the part of the input that
	// is invalid, or an empty value if all of it is valid.
	JoinNetwork(ssid, password string, hidden bool) (invalid bootconfig.WifiField)
	// ForgetNetwork removes a saved network.
	ForgetNetwork(ssid string)
	// Country returns the two-letter code of the country that the box is in, or an empty string if
	// it is unknown.
	Country() string
	// SetCountry sets the country that the box is in. It returns [bootconfig.WifiFieldCountry] if the
	// input is not a country code.
	SetCountry(typed string) (invalid bootconfig.WifiField)
	// IsHotspotRequest reports whether a request arrived over the box's setup hotspot. Only users
	// who are at the box know the hotspot's password.
	IsHotspotRequest(*http.Request) bool
	// HomeURL returns the box's URL in the home network, by IP address, or an empty string. It also
	// reports whether the box has left that network to open its hotspot.
	HomeURL() (url string, isWifiPaused bool)
}

// Pages serves the Wi-Fi page. All fields are required.
type Pages struct {
	WifiController WifiController
	ClaimGuard     page.ClaimGuard
}

// wifiBody is the template data of the Wi-Fi page.
type wifiBody struct {
	State          wifi.State
	ProblemText    string
	NoRadio        bool // the box has no Wi-Fi radio
	SavedNetworks  []string
	Country        string
	NearbyNetworks []nearbyNetwork
	NeedsSetupCode bool
	IsUnclaimed    bool
	HomeAddress    HomeAddress
}

// nearbyNetwork is a Wi-Fi network in range.
type nearbyNetwork struct {
	SSID                    string
	NeedsPassword, Selected bool
}

// Handle responds with the Wi-Fi page, or applies its form if isChange is set.
func (p *Pages) Handle(q *page.Request, isChange bool) error {
	if !p.canConfigure(q) {
		return q.RenderNotYourBox()
	}
	if isChange {
		return page.WithForm(p.handleChange)(q)
	}
	return p.renderWifiPage(q, q.NewForm())
}

func (p *Pages) renderWifiPage(q *page.Request, f *page.Form) error {
	s, ok := p.WifiController.State()
	b := wifiBody{State: s, ProblemText: describeWifiProblem(q, s), NoRadio: !ok, SavedNetworks: p.WifiController.KnownNetworks(), Country: p.WifiController.Country(), NeedsSetupCode: p.needsClaimCode(q), IsUnclaimed: !q.Circle.IsClaimed()}
	b.HomeAddress = HomeAddressFor(p.WifiController, q.R)
	for _, seen := range s.VisibleNetworks {
		if seen.Security != wifi.SecurityEnterprise {
			chosen := s.CurrentLink.SSID
			if typed, sent := f.Values["ssid"]; sent {
				chosen = typed
			}
			b.NearbyNetworks = append(b.NearbyNetworks, nearbyNetwork{seen.SSID, seen.Security != wifi.SecurityOpen, seen.SSID == chosen})
		}
	}
	return q.Render("wifi", page.Page{Title: q.Translate("wifi.title"), ActiveTab: "more", Form: f, Body: b})
}

// canConfigure reports whether the client may see and change the Wi-Fi networks. That is true for
// the box's keeper, for clients on the box's setup hotspot, and for anyone while the box has no
// keeper yet.
func (p *Pages) canConfigure(q *page.Request) bool {
	return p.WifiController.IsHotspotRequest(q.R) || !q.Circle.IsClaimed() || q.UserSession.Account != "" && q.IsKeeperOfThisBox()
}

func (p *Pages) needsClaimCode(q *page.Request) bool {
	return !p.WifiController.IsHotspotRequest(q.R) && !q.Circle.IsClaimed() && p.ClaimGuard.NeedsCode(q.R.Context())
}

// handleChange joins a network, forgets a network, or sets the country, depending on the form.
func (p *Pages) handleChange(q *page.Request, f *page.Form) error {
	rerender := func(f *page.Form) error { return p.renderWifiPage(q, f) }
	if p.needsClaimCode(q) {
		if err := p.ClaimGuard.Check(q.R.Context(), f.Get("code")); err != nil {
			return q.RenderFormError(f, err, rerender, "code")
		}
	}
	if name := f.Get("forget"); name != "" {
		p.WifiController.ForgetNetwork(name)
		return q.RedirectWithMessage("/wifi", q.Translate("wifi.forgotten", "name", name))
	}
	if country, sent := f.Values["country"]; sent {
		if p.WifiController.SetCountry(country) != "" {
			f.AddError("country", "wifi.wrong.country")
			return rerender(f)
		}
		return q.RedirectWithMessage("/wifi", q.Translate("wifi.country.done"))
	}
	name := f.Values["ssid"]
	if f.Get("other") != "" {
		name = f.Get("other")
	}
	if name == "" {
		f.AddError("other", "required.other")
		return rerender(f)
	}
	if invalid := p.WifiController.JoinNetwork(name, f.Get("wifi-password"), f.Get("hidden") != ""); invalid != "" {
		f.Error = q.Translate("wifi.wrong." + string(invalid))
		return rerender(f)
	}
	key := "wifi.joins"
	if p.WifiController.IsHotspotRequest(q.R) {
		key = "wifi.joins.setup" // the hotspot, and with it this page, is about to disappear
	}
	return q.Render("message", page.Page{Title: q.Translate("wifi.title"), ActiveTab: "more", Body: page.Message{
		Title: q.Translate("wifi.title"), Text: q.Translate(key, "name", name), Link: "/wifi", LinkText: q.Translate("wifi.look")}})
}

// describeWifiProblem explains why the box is not connected to the network that it should be on. It
// returns an empty string if there is no problem.
func describeWifiProblem(q *page.Request, s wifi.State) string {
	if s.JoinFailure == wifi.NoFailure {
		return ""
	}
	return q.Translate("wifi.trouble."+string(s.JoinFailure), "name", s.LastTriedSSID)
}
