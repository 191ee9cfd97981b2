package appliance

import (
	"context"
	"image"
	"net"
	"net/netip"
	"reflect"
	"strings"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/board/panel"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/qr"
)

// Panel holds the devices on which a box shows its state without a browser. Either field may be
// nil.
type Panel struct {
	Screen Display
	Light  StatusLight
}

// Display is a screen that can show an image. [panel.Framebuffer] implements it.
type Display interface {
	Size() (width, height int)
	Show(*image.RGBA) error
}

// StatusLight is an indicator light. [panel.ActivityLED] implements it.
type StatusLight interface{ Show(panel.LEDState) error }

var (
	_ Display     = (*panel.Framebuffer)(nil)
	_ StatusLight = (*panel.ActivityLED)(nil)
)

// panelRefreshInterval is how often the panel polls the status report, which has no change signal.
const panelRefreshInterval = 10 * time.Second

// runPanel keeps the screen and the status light up to date until ctx is done. A screen error does
// not stop the box. The screen is drawn again later.
func (a *Appliance) runPanel(ctx context.Context) error {
	p := a.cfg.Panel
	if p.Screen == nil && p.Light == nil {
		return nil
	}
	painter, err := panel.NewPainter()
	if err != nil {
		return err
	}
	var last panel.ScreenContent
	lastLight := panel.LEDDefault
	for tick := time.NewTicker(panelRefreshInterval); ; {
		changed, setupChanged := a.circleStateChanged(), a.firstBoot.Changed()
		screen, light := a.currentPanel(ctx)
		if p.Screen != nil && !reflect.DeepEqual(screen, last) {
			w, h := p.Screen.Size()
			img, err := painter.Draw(screen, w, h)
			if err == nil {
				err = p.Screen.Show(img)
			}
			if last = screen; err != nil {
				last = panel.ScreenContent{}
				a.log.Warn("screen", "err", err)
			}
		}
		if p.Light != nil && light != lastLight {
			if lastLight = light; p.Light.Show(light) != nil {
				p.Light = nil // a retry would fail too
			}
		}
		select {
		case <-ctx.Done():
			tick.Stop()
			return nil
		case <-changed:
		case <-setupChanged:
		case <-tick.C:
		}
	}
}

// currentPanel returns what the screen and the status light should currently show.
func (a *Appliance) currentPanel(ctx context.Context) (panel.ScreenContent, panel.LEDState) {
	box, tr := a.BoxInfo(), a.screenTranslator(ctx)
	box.FirstBoot = api.NewFirstBootStatus(tr, a.firstBoot.State())
	var report status.Report
	if box.IsClaimed && !a.releaseTooOld {
		report, _ = a.statusMonitor.CachedReport(i18n.NewContext(ctx, tr)) // without a report, the status sentence is empty
	}
	link := lanWebURL(box.WebAddress, a.networkAddrs())
	s := panel.ScreenContent{
		Title: tr.Translate("brand"), WebUIAddress: panel.LabelledValue{Label: tr.Translate("screen.open"), Value: link}, ClaimCode: panel.LabelledValue{Label: tr.Translate("screen.code"), Value: box.ClaimCode},
	}
	if box.Name != "" {
		s.Title = boxDisplayName(box.House, box.Name)
	} else if name := a.identity.Load().Name; name != "" {
		s.Title = name
	}
	var light panel.LEDState
	s.StatusText, light = panelSummary(tr, box, report)
	if a.releaseTooOld {
		s.StatusText, light = tr.Translate("stuck.screen", "head", tr.Translate("old.waits.head")), panel.LEDError
	}
	a.showKeyRecoveryCode(tr, &s)
	if len(box.FirstBoot.VerificationWords) > 0 {
		s.StatusText += " " + tr.Translate("screen.words")
	}
	for _, word := range box.FirstBoot.VerificationWords {
		s.VerificationWords = append(s.VerificationWords, tr.PairingPictureName(word.Text))
	}
	if link != "" {
		if code, err := qr.Encode(link); err == nil {
			s.QR = code
		}
	}
	if a.wifiControl != nil {
		a.wifiControl.showHotspotOnScreen(tr, &s)
	}
	return s, light
}

func boxDisplayName(house, box string) string {
	if box == house {
		return house
	}
	return house + ", " + box
}

// networkAddrs returns the network addresses of the box. A fallback server has no p2p host, so it
// lists the machine's interface addresses.
func (a *Appliance) networkAddrs() (list []netip.AddrPort) {
	if a.host != nil {
		return a.host.Addrs()
	}
	all, _ := net.InterfaceAddrs() // on error the screen shows no address
	for _, addr := range all {
		if p, err := netip.ParsePrefix(addr.String()); err == nil && p.Addr().IsGlobalUnicast() {
			list = append(list, netip.AddrPortFrom(p.Addr(), 0))
		}
	}
	return list
}

// screenTranslator returns the translator for the screen. The box cannot know who reads the screen,
// so it uses the keeper's language, or else the language of the Wi-Fi country.
func (a *Appliance) screenTranslator(ctx context.Context) *i18n.Translator {
	if r := a.currentRoster(); r != nil && !a.releaseTooOld {
		me, _ := r.Box(a.id)
		if chosen := a.languagePrefs.Preferred(ctx, me.Keeper); chosen != nil {
			return chosen
		}
	} else if last := i18n.ForLanguage(a.identity.Load().ScreenLanguage); last != nil {
		return last
	}
	if a.wifiControl != nil {
		return i18n.ForCountry(a.wifiControl.Country())
	}
	return i18n.English()
}

// panelSummary summarizes the state of the box as a sentence and a light pattern.
func panelSummary(tr *i18n.Translator, b api.BoxInfo, r status.Report) (string, panel.LEDState) {
	switch {
	case !b.DegradedReason.IsZero():
		return tr.Translate("stuck.screen", "head", b.DegradedReason.Heading(tr)), panel.LEDError
	case b.FirstBoot.Phase == firstboot.StageSearchingForGiver, b.FirstBoot.Phase == firstboot.StageJoining, b.FirstBoot.Phase == firstboot.StageCreatingCircle, b.FirstBoot.Phase == firstboot.StageResettingPassword:
		return b.FirstBoot.Message, panel.LEDBusy
	case b.FirstBoot.Phase != firstboot.StageIdle:
		return b.FirstBoot.Message, panel.LEDActionNeeded
	case b.HasLeftCircle:
		return tr.Translate("screen.left"), panel.LEDActionNeeded
	case !b.IsClaimed:
		text := tr.Translate("screen.nobody")
		if b.ClaimCode == "" && !b.HasPrintedClaimCode { // a gift that has no valid claim code
			text = tr.Translate("hello.gift.broken")
		}
		if len(b.FirstBoot.SDCardProblems) > 0 {
			text = tr.Translate("screen.card", "problem", i18n.EnsureFullStop(b.FirstBoot.SDCardProblems[0])) + " " + text
		}
		return text, panel.LEDActionNeeded
	case b.IsGift:
		return tr.Translate("screen.gift"), panel.LEDActionNeeded
	}
	switch r.SafetyVerdict {
	case status.VerdictSafe:
		return r.SummaryText, panel.LEDAllSafe
	case status.VerdictUnsafe:
		return r.SummaryText, panel.LEDError
	}
	return r.SummaryText, panel.LEDBusy
}

// lanWebURL returns the URL at which a phone on the local network can open the web UI. It prefers
// the box's address on that network, and returns "" if the box has no usable address.
func lanWebURL(listenAddr string, addrs []netip.AddrPort) string {
	host, port, err := net.SplitHostPort(listenAddr)
	if err != nil {
		return ""
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host = ""
		for _, a := range addrs {
			addr := a.Addr().Unmap()
			if isLocal := addr.IsPrivate() || !netaddr.IsPublic(addr); isLocal && addr.Is4() && !addr.IsLoopback() {
				host = addr.String()
				break
			}
			if host == "" && !addr.IsLoopback() {
				host = addr.String() // a public or IPv6 address is better than none
			}
		}
	}
	switch {
	case host == "":
		return ""
	case port != "80":
		return "http://" + net.JoinHostPort(host, port) + "/"
	case strings.Contains(host, ":"):
		return "http://[" + host + "]/"
	}
	return "http://" + host + "/"
}
