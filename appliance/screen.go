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

// Panel is what a box shows without a browser. Either may be nil.
type Panel struct {
	Screen Display
	Light  StatusLight
}

// Display is a screen; *panel.Framebuffer is one.
type Display interface {
	Size() (width, height int)
	Show(*image.RGBA) error
}

// StatusLight is a light; *panel.ActivityLED is one.
type StatusLight interface{ Show(panel.LEDState) error }

var (
	_ Display     = (*panel.Framebuffer)(nil)
	_ StatusLight = (*panel.ActivityLED)(nil)
)

// panelRefreshInterval is how often the panel looks for what no channel tells: the report.
const panelRefreshInterval = 10 * time.Second

// runPanel keeps screen and light up to date until ctx ends. A screen that fails is
// looked at again later: a box without its screen is still a box.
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
		changed, setupChanged := a.circleChanged(), a.firstBoot.Changed()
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
				p.Light = nil // it will not be better the next time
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

// currentPanel is what screen and light show now.
func (a *Appliance) currentPanel(ctx context.Context) (panel.ScreenContent, panel.LEDState) {
	box, tr := a.BoxInfo(), a.screenTranslator(ctx)
	box.FirstBoot = api.NewFirstBootStatus(tr, a.firstBoot.State())
	var report status.Report
	if box.Claimed && !a.releaseTooOld {
		report, _ = a.statusMonitor.CachedReport(i18n.NewContext(ctx, tr)) // without one there is no sentence
	}
	link := lanWebURL(box.WebAddress, a.networkAddrs())
	s := panel.ScreenContent{
		Title: tr.Translate("brand"), Address: panel.LabelledValue{Label: tr.Translate("screen.open"), Value: link}, ClaimCode: panel.LabelledValue{Label: tr.Translate("screen.code"), Value: box.ClaimCode},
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

// networkAddrs are those of the box; a stand-in asks the machine.
func (a *Appliance) networkAddrs() (list []netip.AddrPort) {
	if a.host != nil {
		return a.host.Addrs()
	}
	all, _ := net.InterfaceAddrs() // then the screen shows none
	for _, addr := range all {
		if p, err := netip.ParsePrefix(addr.String()); err == nil && p.Addr().IsGlobalUnicast() {
			list = append(list, netip.AddrPortFrom(p.Addr(), 0))
		}
	}
	return list
}

// screenTranslator are in the language of whoever keeps the box, else in that of the country of its
// Wi-Fi: nobody tells a screen who reads it.
func (a *Appliance) screenTranslator(ctx context.Context) *i18n.Translator {
	if r := a.currentRoster(); r != nil && !a.releaseTooOld {
		me, _ := r.Box(a.id)
		if chosen := a.languagePrefs.Preferred(ctx, me.Keeper); chosen != nil {
			return chosen
		}
	} else if last := i18n.ForLanguage(a.identity.Load().Lang); last != nil {
		return last
	}
	if a.wifiControl != nil {
		return i18n.ForCountry(a.wifiControl.Country())
	}
	return i18n.English()
}

// panelSummary says how the box is, in a sentence and by the light.
func panelSummary(tr *i18n.Translator, b api.BoxInfo, r status.Report) (string, panel.LEDState) {
	switch {
	case !b.DegradedReason.IsZero():
		return tr.Translate("stuck.screen", "head", b.DegradedReason.Heading(tr)), panel.LEDError
	case b.FirstBoot.Phase == firstboot.StageSearching, b.FirstBoot.Phase == firstboot.StageJoining, b.FirstBoot.Phase == firstboot.StageCreatingCircle, b.FirstBoot.Phase == firstboot.StageResettingPassword:
		return b.FirstBoot.Message, panel.LEDBusy
	case b.FirstBoot.Phase != firstboot.StageIdle:
		return b.FirstBoot.Message, panel.LEDActionNeeded
	case b.HasLeftCircle:
		return tr.Translate("screen.left"), panel.LEDActionNeeded
	case !b.Claimed:
		text := tr.Translate("screen.nobody")
		if b.ClaimCode == "" && !b.HasPrintedClaimCode { // a gift that no code opens
			text = tr.Translate("hello.gift.broken")
		}
		if len(b.FirstBoot.Problems) > 0 {
			text = tr.Translate("screen.card", "problem", i18n.EnsureFullStop(b.FirstBoot.Problems[0])) + " " + text
		}
		return text, panel.LEDActionNeeded
	case b.IsGift:
		return tr.Translate("screen.gift"), panel.LEDActionNeeded
	}
	switch r.Safe {
	case status.VerdictSafe:
		return r.SummaryText, panel.LEDSafe
	case status.VerdictUnsafe:
		return r.SummaryText, panel.LEDError
	}
	return r.SummaryText, panel.LEDBusy
}

// lanWebURL is the link to the pages that a phone in the house can open: at the
// address that the box has there; empty when there is none.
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
				host = addr.String() // public, or IPv6: better than nothing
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
