// Package giftcard renders the printed card that comes with a gift, which is a box that was
// prepared for somebody else. The card shows the setup steps in three pictures, the code that
// claims the box, and QR codes for the box's web interface and its hotspot. It never contains the
// ticket that admits the box to the circle; the ticket is on the box's SD card. The package does
// no I/O.
package giftcard

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"time"

	"redhen/appliance/i18n"
	"redhen/board/wifi/hotspot"
	"redhen/provision/bootconfig"
	"redhen/provision/pair/qr"
)

// BoxURL is the URL of the box. It works on a phone that is in the same house as the box.
const BoxURL = "http://redhen.local/"

// Card is the content of the printed card. HouseName is required, and so is ClaimCode unless
// IsPartner is set.
type Card struct {
	HouseName      string    // the house that the box goes to
	RecipientName  string    // who gets the box; may be empty
	CircleName     string    // the circle that the box joins; may be empty
	GiverName      string    // who gives the box and can be called for help; may be empty
	ClaimCode      string    // the code with which the recipient takes ownership of the box, formatted for display
	WifiName       string    // the network that the box joins by itself; empty if it needs a cable
	PlugInDeadline time.Time // deadline for plugging the box in, in the giver's time zone; omitted if zero
	IsPreApproved  bool      // the box joins the circle without a further approval by the person who gives it
	IsPartner      bool      // the box creates its own circle and becomes the giver's backup partner

	// HotspotName and HotspotPassword describe the Wi-Fi hotspot that the box opens until it is
	// claimed. They are empty if the box opens no hotspot.
	HotspotName, HotspotPassword string
}

// New returns the card for a gift with the given settings and claim code. The caller adds what the
// settings do not contain.
func New(s bootconfig.Settings, claimCode string) Card {
	c := Card{
		HouseName: s.HouseName, RecipientName: s.GiftHints.RecipientName, CircleName: s.CircleName, ClaimCode: claimCode,
		HotspotName: s.HotspotSSID(), HotspotPassword: string(s.HotspotPassword), IsPartner: s.GiftHints.PartnerTicket != "",
	}
	if len(s.WifiNetworks) > 0 {
		c.WifiName = s.WifiNetworks[0].SSID
	}
	return c
}

// setupURL returns the text of the main QR code. The claim code is in the fragment, which a browser
// sends to no server. The box's page only copies the code into its form.
func (c Card) setupURL() string {
	if c.IsPartner {
		return BoxURL + "claim"
	}
	return BoxURL + "#code=" + c.ClaimCode
}

//go:embed card.html
var cardTemplate string

// RenderHTML renders the card in the translator's language. The page is self-contained and loads
// nothing. It is designed to be printed on one side of a sheet of paper.
func RenderHTML(c Card, translator *i18n.Translator) ([]byte, error) {
	if c.HouseName == "" || c.ClaimCode == "" && !c.IsPartner {
		return nil, errors.New("gift card: house or code is missing")
	}
	code, setupErr := qr.Encode(c.setupURL())
	hotspotCode, hotspotErr := qr.Encode(qr.WifiText(c.HotspotName, c.HotspotPassword))
	if err := errors.Join(setupErr, hotspotErr); err != nil {
		return nil, fmt.Errorf("gift card: %w", err)
	}
	t, err := template.New("card").Funcs(template.FuncMap{"say": translator.Translate}).Parse(cardTemplate)
	if err != nil {
		return nil, fmt.Errorf("gift card: %w", err)
	}
	var b bytes.Buffer
	err = t.Execute(&b, struct {
		Card
		Lang, Link, HotspotLink, Until string
		QR, HotspotQR                  template.HTML
	}{c, translator.Lang(), BoxURL, hotspot.PortalURL, translator.FormatLongDate(c.PlugInDeadline), template.HTML(code.SVG()), template.HTML(hotspotCode.SVG())})
	if err != nil {
		return nil, fmt.Errorf("gift card: %w", err)
	}
	return b.Bytes(), nil
}
