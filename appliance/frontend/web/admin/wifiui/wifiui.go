// Package wifiui is the page on which people say what Wi-Fi a box joins, on the network
// that the box opens itself and on any other.
package wifiui

import (
	"embed"
	"net/http"
	"net/netip"

	"redhen/appliance/frontend/page"
	"redhen/board/wifi"
	"redhen/provision/seed"
)

//go:embed templates
var Templates embed.FS

// WifiController is the radio of the box, and what it is to join.
type WifiController interface {
	// State is how it stands; false: the box has no radio.
	State() (wifi.State, bool)
	// KnownNetworks are the names of the networks that it joins, the best first.
	KnownNetworks() []string
	// JoinNetwork makes a network the best one. It returns what of it is wrong, empty for nothing.
	JoinNetwork(ssid, password string, hidden bool) (invalid seed.WifiField)
	// ForgetNetwork forgets a network.
	ForgetNetwork(ssid string)
	// Country is where the box is, in two letters; empty: it does not know.
	Country() string
	// SetCountry says where it is. It returns seed.WifiFieldCountry when that is no country.
	SetCountry(typed string) (invalid seed.WifiField)
	// IsHotspotRequest reports whether a request came by the box's own network, whose password
	// only those know who are at the box.
	IsHotspotRequest(*http.Request) bool
}

// ClaimGuard guards a fresh box, as in web.
type ClaimGuard interface {
	NeedsCode(from netip.Addr) bool
	Check(from netip.Addr, code string) error
}

// Pages is the page. All fields are needed.
type Pages struct {
	Wifi       WifiController
	ClaimGuard ClaimGuard
}

// wifiBody is what the page shows.
type wifiBody struct {
	State          wifi.State
	ProblemText    string
	NoRadio        bool // there is no radio
	SavedNetworks  []string
	Country        string
	NearbyNetworks []nearbyNetwork
	NeedsCode      bool
	Unclaimed      bool
}

// nearbyNetwork is a network in reach.
type nearbyNetwork struct {
	SSID                    string
	NeedsPassword, Selected bool
}

// HandlePage shows the page.
func (p *Pages) HandlePage(q *page.Request) error { return p.renderWifiPage(q, q.NewForm()) }

func (p *Pages) renderWifiPage(q *page.Request, f *page.Form) error {
	if !p.canConfigure(q) {
		return p.denyAccess(q)
	}
	s, ok := p.Wifi.State()
	b := wifiBody{State: s, ProblemText: describeWifiProblem(q, s), NoRadio: !ok, SavedNetworks: p.Wifi.KnownNetworks(), Country: p.Wifi.Country(), NeedsCode: p.needsClaimCode(q), Unclaimed: !q.Circle.IsClaimed()}
	for _, seen := range s.VisibleNetworks {
		if seen.Security != wifi.SecurityEnterprise {
			chosen := s.Link.SSID
			if typed, sent := f.Values["ssid"]; sent {
				chosen = typed
			}
			b.NearbyNetworks = append(b.NearbyNetworks, nearbyNetwork{seen.SSID, seen.Security != wifi.SecurityOpen, seen.SSID == chosen})
		}
	}
	return q.Render("wifi", page.Page{Title: q.Translate("wifi.title"), ActiveTab: "me", Form: f, Body: b})
}

// canConfigure reports whether somebody may see and change the networks: who keeps the box, who is
// at it, and whoever may claim it.
func (p *Pages) canConfigure(q *page.Request) bool {
	return p.Wifi.IsHotspotRequest(q.R) || !q.Circle.IsClaimed() || q.User.Account != "" && q.IsKeeperOfThisBox()
}

func (p *Pages) needsClaimCode(q *page.Request) bool {
	return !p.Wifi.IsHotspotRequest(q.R) && !q.Circle.IsClaimed() && p.ClaimGuard.NeedsCode(q.ClientAddr())
}

func (p *Pages) denyAccess(q *page.Request) error {
	if q.User.Account == "" {
		q.RedirectToLogin()
		return nil
	}
	return q.RenderNotYourBox()
}

// HandleChange joins or forgets a network, or notes the country.
func (p *Pages) HandleChange(q *page.Request) error {
	if !p.canConfigure(q) {
		return p.denyAccess(q)
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderWifiPage(q, f) }
	if p.needsClaimCode(q) {
		if err := p.ClaimGuard.Check(q.ClientAddr(), f.Get("code")); err != nil {
			return q.RenderFormError(f, err, rerender, "code")
		}
	}
	if name := f.Get("forget"); name != "" {
		p.Wifi.ForgetNetwork(name)
		q.RedirectFlash("/wifi", page.Flash{Text: q.Translate("wifi.forgotten", "name", name)})
		return nil
	}
	if country, sent := f.Values["country"]; sent {
		if p.Wifi.SetCountry(country) != "" {
			f.AddError("country", "wifi.wrong.country")
			return rerender(f)
		}
		q.RedirectFlash("/wifi", page.Flash{Text: q.Translate("wifi.country.done")})
		return nil
	}
	name := f.Values["ssid"]
	if f.Get("other") != "" {
		name = f.Get("other")
	}
	if name == "" {
		f.AddError("other", "need.other")
		return rerender(f)
	}
	if invalid := p.Wifi.JoinNetwork(name, f.Get("wifi-password"), f.Get("hidden") != ""); invalid != "" {
		f.Error = q.Translate("wifi.wrong." + string(invalid))
		return rerender(f)
	}
	key := "wifi.joins"
	if p.Wifi.IsHotspotRequest(q.R) {
		key = "wifi.joins.setup" // this page is gone in a moment
	}
	return q.Render("message", page.Page{Title: q.Translate("wifi.title"), ActiveTab: "me", Body: page.Message{
		Title: q.Translate("wifi.title"), Text: q.Translate(key, "name", name), Link: "/wifi", LinkText: q.Translate("wifi.look")}})
}

// describeWifiProblem says why the box is not on the Wi-Fi that it should be on, empty when it is.
func describeWifiProblem(q *page.Request, s wifi.State) string {
	if s.Failure == wifi.NoFailure {
		return ""
	}
	return q.Translate("wifi.trouble."+string(s.Failure), "name", s.Network)
}
