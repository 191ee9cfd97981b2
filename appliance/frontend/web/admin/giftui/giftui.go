// Package giftui is the pages by which a keeper makes a box for a friend, who only plugs
// it in: settings for its card, and a gift card to print.
package giftui

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/giftcard"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/images/disk/flash"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/seed"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// GiftPreparer makes gifts; *circle.Circle does it.
type GiftPreparer interface {
	PrepareGift(circle.GiftOptions) (circle.PreparedGift, error)
	Accounts() ([]circlestate.Account, error)
}

var _ GiftPreparer = (*circle.Circle)(nil)

// TicketLister has the tickets that this box made; *pair.Inviter is one.
type TicketLister interface {
	Tickets() []pair.IssuedTicket
}

// Pages are the pages.
type Pages struct {
	Preparer      GiftPreparer
	Tickets       TicketLister
	Flasher       CardFlasher                   // nil: this box writes no cards
	DescribeImage func(*i18n.Translator) string // which redhen the new box is to have; empty: any

	flashJob page.Job[flashState]
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /invite/gift":                  p.handleGiftForm,
		"POST /invite/gift":                 p.handleCreateGift,
		"GET /invite/gift/{id}":             p.handleGiftDownloadPage,
		"GET /invite/gift/{id}/redhen.toml": p.handleSettingsFile,
		"GET /invite/gift/{id}/card":        p.handleGiftCard,
		"POST /invite/gift/{id}/imager":     p.handleImagerManifest,
		"POST /invite/gift/{id}/bake":       p.handleStartFlash,
		"GET /live/bake":                    p.handleLiveFlash,
	}
}

// giftTTL is how long the settings can be fetched again: they hold a secret.
const giftTTL = time.Hour

// giftFormBody is the page on which a gift is made.
type giftFormBody struct {
	Open []pendingGift // gifts on their way
}

type pendingGift struct{ TicketID, House, Expires string }

func (p *Pages) handleGiftForm(q *page.Request) error { return p.renderGiftForm(q, q.NewForm()) }

func (p *Pages) renderGiftForm(q *page.Request, f *page.Form) error {
	if !q.IsKeeper() {
		return q.RenderKeepersOnly()
	}
	var body giftFormBody
	for _, t := range p.Tickets.Tickets() {
		if t.GiftRecipient != "" && t.State == pair.TicketOpen && t.ExpiresAt.After(q.Now()) {
			body.Open = append(body.Open, pendingGift{t.ID, t.GiftRecipient, q.FormatTime(t.ExpiresAt)})
		}
	}
	return q.Render("gift", page.Page{Title: q.Translate("gift.title"), ActiveTab: "circle", Form: f, Body: body})
}

// giftPackage is a gift as it is handed on.
type giftPackage struct {
	House, Recipient, ClaimCode, Expires, TicketID string
	PreApproved                                    bool
	SettingsFile, GiftCardHTML                     []byte
	Seed                                           seed.Seed
}

// handleCreateGift makes a gift, and leads to the page from which it is fetched.
func (p *Pages) handleCreateGift(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return p.renderGiftForm(q, f) }
	if !q.IsKeeper() || !f.Require("invitee", "house") {
		return rerender(f)
	}
	opts := circle.GiftOptions{
		Location:       circle.BoxLocation{House: f.Get("house"), Box: stringOrDefault(f.Get("box"), f.Get("house"))},
		RecipientLogin: recipientLogin(f.Get("invitee")), PreApproved: f.Get("waived") != "",
	}
	if f.Get("wifi") != "" {
		n, invalidPart := seed.NewWifi(f.Get("wifi"), f.Get("wifi-password"), strings.ToUpper(f.Get("country")))
		if invalidPart != "" {
			f.Errors["wifi"] = q.Translate("gift.wifi.wrong", "why", q.Translate("wifi.wrong."+string(invalidPart)))
			return rerender(f)
		}
		opts.Wifi = []seed.Wifi{n}
	}
	prepared, err := p.Preparer.PrepareGift(opts)
	switch {
	case errors.Is(err, roster.ErrInvalidName), errors.Is(err, roster.ErrNameTaken):
		_, f.Errors["house"], _ = page.FormErrorMessage(q.Translator, err)
		return rerender(f)
	case errors.Is(err, account.ErrInvalidLoginName), errors.Is(err, account.ErrReservedLoginName):
		_, f.Errors["invitee"], _ = page.FormErrorMessage(q.Translator, err)
		return rerender(f)
	case err != nil:
		return q.RenderFormError(f, err, rerender)
	}
	gift, err := p.buildGiftPackage(q, opts, prepared)
	if err != nil {
		return err
	}
	gift.Recipient = f.Get("invitee")
	q.Redirect("/invite/gift/" + q.Flashes.Put(q.User.Account, gift, giftTTL))
	return nil
}

// recipientLogin is a login name for a friend: what was written if it is one, else made of it.
func recipientLogin(input string) string {
	if login := account.NormalizeLoginName(input); account.CheckLoginName(login) == nil {
		return login
	}
	return account.SuggestLoginName(input)
}

// buildGiftPackage makes the settings and the card of a gift.
func (p *Pages) buildGiftPackage(q *page.Request, opts circle.GiftOptions, prepared circle.PreparedGift) (giftPackage, error) {
	card := giftcard.Card{
		House: opts.Location.House, Circle: q.LocalBoxNames().Circle, Giver: p.giverName(q), ClaimCode: prepared.ClaimCode, Expires: prepared.Expires, PreApproved: opts.PreApproved,
		HotspotName: prepared.Seed.HotspotSSID(), HotspotPassword: string(prepared.Seed.HotspotPassword),
	}
	if len(opts.Wifi) > 0 {
		card.WifiName = opts.Wifi[0].SSID
	}
	cardHTML, err := giftcard.RenderHTML(card, q.Translator)
	return giftPackage{
		House: opts.Location.House, ClaimCode: prepared.ClaimCode, Expires: q.Translator.FormatDate(prepared.Expires), TicketID: prepared.TicketID, PreApproved: opts.PreApproved,
		SettingsFile: seed.EncodeTOML(prepared.Seed), GiftCardHTML: cardHTML, Seed: prepared.Seed,
	}, err
}

// giverName is what friends call the person who makes the gift.
func (p *Pages) giverName(q *page.Request) string {
	accounts, err := p.Preparer.Accounts()
	if err != nil {
		return q.User.LoginName
	}
	return stringOrDefault(page.DisplayNames(accounts)[q.User.Account], q.User.LoginName)
}

func stringOrDefault(s, fallback string) string {
	if s == "" {
		return fallback
	}
	return s
}

// loadGift finds the gift that the address names; false for one that is not there any more.
func loadGift(q *page.Request) (giftPackage, bool) {
	g, ok := page.GetFlash[giftPackage](q.Flashes, q.User.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/gift")
	}
	return g, ok
}

// giftDownloadBody is the page from which a gift is fetched.
type giftDownloadBody struct {
	giftPackage
	ID            string
	ManifestError string // of the file for Imager
	RequiredImage string
	SDCards       []flash.Target
	Flash         flashProgress
	SDCardError   string // of the card that was chosen
}

func (p *Pages) handleGiftDownloadPage(q *page.Request) error { return p.renderGiftDownloadPage(q, "") }

func (p *Pages) renderGiftDownloadPage(q *page.Request, manifestErr string) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	return q.Render("present", p.buildGiftDownloadPage(q, giftDownloadBody{giftPackage: g, ID: q.R.PathValue("id"), ManifestError: manifestErr}))
}

// buildGiftDownloadPage adds what this box can do for it.
func (p *Pages) buildGiftDownloadPage(q *page.Request, b giftDownloadBody) page.Page {
	b.RequiredImage = p.DescribeImage(q.Translator)
	if p.Flasher != nil && q.IsKeeperOfThisBox() {
		for _, c := range p.Flasher.ListCards() {
			if c.LooksLikeCard {
				b.SDCards = append(b.SDCards, c)
			}
		}
		b.Flash, _ = p.currentFlashProgress(q)
	}
	return page.Page{Title: q.Translate("present.title", "house", b.House), ActiveTab: "circle", Body: b, AutoUpdates: b.Flash.Running}
}

// handleSettingsFile is the file for the card of the box.
func (p *Pages) handleSettingsFile(q *page.Request) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	sendAttachment(q, "redhen.toml", g.SettingsFile)
	return nil
}

// handleGiftCard is the page to print. It brings its own look, and nothing else.
func (p *Pages) handleGiftCard(q *page.Request) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	q.W.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; sandbox allow-modals")
	q.W.Write(g.GiftCardHTML) // the browser may have left
	return nil
}

// maxManifestSize bounds the file of a release for Raspberry Pi Imager, in bytes.
const maxManifestSize = 64 << 10

// handleImagerManifest writes the house into the file of a release by which Raspberry Pi Imager finds
// the image.
func (p *Pages) handleImagerManifest(q *page.Request) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, maxManifestSize+page.MaxFormBytes)
	file, _, err := q.R.FormFile("manifest")
	if err != nil {
		return p.renderGiftDownloadPage(q, q.Translate("need.files"))
	}
	defer file.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(file); err != nil {
		return p.renderGiftDownloadPage(q, q.Translate("present.imager.wrong"))
	}
	img, err := seed.DecodeManifest(b.Bytes())
	if err != nil {
		return p.renderGiftDownloadPage(q, q.Translate("present.imager.wrong"))
	}
	img.House = g.House
	out, err := seed.EncodeManifest(img)
	if err != nil {
		return err
	}
	sendAttachment(q, "redhen"+seed.ManifestExt, out)
	return nil
}

// sendAttachment answers with a file to be kept.
func sendAttachment(q *page.Request, name string, content []byte) {
	h := q.W.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name))
	q.W.Write(content) // the browser may have left
}
