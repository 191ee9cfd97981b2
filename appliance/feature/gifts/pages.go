package gifts

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n/userinput"
	"redhen/images/disk/flash"
	"redhen/provision/bootconfig/imager"
	"redhen/provision/pair"
	"redhen/provision/roster"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// GiftPreparer describes the gifts of this box, which are boxes preconfigured for a friend.
// [circle.Circle] implements it.
type GiftPreparer interface {
	CanGiftFindThisBox(context.Context) bool
	PendingGifts() []circle.PendingGift
	AdviseDisk(keeperShare int) circle.DiskAdvice
}

var _ GiftPreparer = (*circle.Circle)(nil)

// Pages serves the pages on which a keeper preconfigures a box for a friend.
type Pages struct {
	Preparer GiftPreparer
	Flasher  CardFlasher // nil if this box cannot flash SD cards

	flashJob page.Job[cardFlashState]
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, Keeper: map[string]page.Handler{
		"GET /invite/gift":                   p.handleGiftForm,
		"POST /invite/gift":                  page.WithForm(p.handleCreateGift),
		"POST /invite/gift/extend":           page.WithForm(handleExtendGift),
		"GET /invite/gift/{id}":              p.handleGiftDownloadPage,
		"GET /invite/gift/{id}/redhen.toml":  page.WithForm(handleSettingsFile),
		"POST /invite/gift/{id}/redhen.toml": page.WithForm(handleSettingsFile),
		"GET /invite/gift/{id}/card":         p.handleGiftCard,
		"POST /invite/gift/{id}/imager":      p.handleImagerManifest,
	}, BoxKeeper: map[string]page.Handler{
		"POST /invite/gift/{id}/bake": page.WithForm(p.handleStartFlash),
		"GET /live/bake":              p.handleLiveSDFlashProgress,
	}}
}

// giftDownloadTTL is how long the settings file of a box that is prepared for a friend can be
// downloaded. The time is limited because the settings contain a secret.
const giftDownloadTTL = time.Hour

// giftFormBody is the template data of the page on which a keeper preconfigures a box for a friend.
type giftFormBody struct {
	Open         []pendingGift
	IsHardToFind bool // a gift would probably not find this box
	Shares       []shareChoice
}

// shareChoice is a percentage of the disk that the giver can reserve for the recipient.
type shareChoice struct {
	Percent    int
	Disk       string // the size of the disk that the gift then needs
	IsSelected bool
}

// pendingGift is a gift that its recipient has not claimed yet.
type pendingGift struct {
	circle.PendingGift
	Expires   string
	IsExpired bool
	Problem   string // why the gift has not connected; may be empty
}

func (p *Pages) handleGiftForm(q *page.Request) error {
	return p.renderGiftForm(q, q.NewFormWithValues(map[string]string{"partner": q.R.FormValue("partner")}))
}

func (p *Pages) renderGiftForm(q *page.Request, f *page.Form) error {
	body := giftFormBody{IsHardToFind: !p.Preparer.CanGiftFindThisBox(q.R.Context())}
	selected := cmp.Or(f.Get("reserve"), strconv.Itoa(circle.DefaultGiftShare))
	for _, percent := range []int{circle.MinKeeperShare, 25, circle.DefaultGiftShare, 75} {
		body.Shares = append(body.Shares, shareChoice{percent, p.Preparer.AdviseDisk(percent).FormatDisk(), strconv.Itoa(percent) == selected})
	}
	for _, g := range p.Preparer.PendingGifts() {
		body.Open = append(body.Open, pendingGift{
			PendingGift: g, Expires: q.FormatTime(g.ExpiresAt), IsExpired: !g.ExpiresAt.After(q.Now()),
			Problem: status.Explain(q.Translator, g.Diagnosis, status.PartnerInvitee, g.House).Text(),
		})
	}
	return q.Render("gift", page.Page{Title: q.Translate("gift.title"), ActiveTab: "more", Form: f, Body: body})
}

// handleExtendGift gives a gift that has not joined another 30 days.
func handleExtendGift(q *page.Request, f *page.Form) error {
	switch err := page.Run(q, ExtendGift, boxapi.TicketRequest{Ticket: f.Get("ticket")}); {
	case q.IsUnconfirmed(err):
		return q.RenderConfirmation(f, page.Confirmation{Title: q.Translate("gift.extend"), Text: q.Translate("admit.text"), Button: q.Translate("admit.button"), CancelURL: "/invite/gift"})
	case errors.Is(err, pair.ErrNoOpenTicket): // the gift has joined or was cancelled, as the list shows
		q.Redirect("/invite/gift")
	case err != nil:
		return err
	default:
		q.RedirectFlash("/invite/gift", page.Flash{Text: q.Translate("gift.extended")})
	}
	return nil
}

// giftPackage holds everything that a keeper needs to give a preconfigured box to a friend,
// including the settings for its SD card and a printable card for the friend.
type giftPackage struct {
	GiftResponse
	HouseName, Recipient, ExpiryDate string
	PreApproved, IsPartner           bool
	CreatedAt                        time.Time // by the monotonic clock
}

// handleCreateGift creates the settings of a box that is preconfigured for a friend, and redirects
// to the page from which they are downloaded.
func (p *Pages) handleCreateGift(q *page.Request, f *page.Form) (err error) {
	rerender := func(f *page.Form) error { return p.renderGiftForm(q, f) }
	quota := f.ParseField("quota", userinput.Size)
	if !f.Require("invitee", "house") || f.Failed() {
		return rerender(f)
	}
	in := GiftRequest{
		HouseName: f.Get("house"), BoxName: cmp.Or(f.Get("box"), f.Get("house")), RecipientLogin: recipientLogin(f.Get("invitee")), RecipientName: f.Get("invitee"),
		Language: q.Translator.Lang(), TimeZone: f.Get("zone"), AutoApprove: f.Get("waived") != "", IsPartner: f.Get("partner") != "", PartnerQuotaBytes: quota,
	}
	if in.KeeperShare, err = circle.ParseKeeperShare(cmp.Or(f.Get("reserve"), strconv.Itoa(circle.DefaultGiftShare))); err != nil {
		f.Error = q.Translate("required.reserve")
		return rerender(f)
	}
	if f.Get("wifi") != "" {
		in.WifiNetworks = []WifiNetwork{{SSID: f.Get("wifi"), Password: f.Get("wifi-password"), Country: f.Get("country")}}
	}
	if in.AutoApprove || in.IsPartner {
		if err := q.Confirm(); err != nil {
			return q.RenderFormError(f, err, rerender, "password")
		}
	}
	prepared, err := page.Do(q, CreateGift, in)
	switch {
	case errors.Is(err, roster.ErrInvalidName), errors.Is(err, roster.ErrNameTaken):
		_, f.FieldErrors["house"], _ = page.FormErrorMessage(q.Translator, err)
		return rerender(f)
	case errors.Is(err, account.ErrInvalidLoginName), errors.Is(err, account.ErrReservedLoginName):
		_, f.FieldErrors["invitee"], _ = page.FormErrorMessage(q.Translator, err)
		return rerender(f)
	case err != nil:
		return q.RenderFormError(f, err, rerender, "wifi")
	}
	gift := giftPackage{prepared, in.HouseName, in.RecipientName, q.Translator.FormatDate(prepared.Expires), in.AutoApprove, in.IsPartner, q.MonotonicNow()}
	q.Redirect("/invite/gift/" + q.FlashStore.Put(q.UserSession.Account, gift, giftDownloadTTL))
	return nil
}

// recipientLogin returns a login name for the friend who receives a preconfigured box. It uses the
// input if that is a valid login name, and otherwise derives a name from the input.
func recipientLogin(input string) string {
	if login := account.NormalizeLoginName(input); account.CheckLoginName(login) == nil {
		return login
	}
	return account.SuggestLoginName(input)
}

// loadGift returns the files and details of the preconfigured box whose ID is in the URL. If they
// have expired, it redirects to the form that prepares such a box, and returns false.
func loadGift(q *page.Request) (giftPackage, bool) {
	g, ok := page.GetFlash[giftPackage](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect("/invite/gift")
	}
	return g, ok
}

// giftDownloadBody is the template data of the page from which a keeper downloads the files for a
// box that they have preconfigured for a friend.
type giftDownloadBody struct {
	giftPackage
	ID                  string
	ImagerManifestError string // error in the uploaded Raspberry Pi Imager manifest
	SDCards             []flash.Target
	FlashProgress       cardFlashProgress
	SDCardError         string // error concerning the selected SD card
	HasJoined           bool   // the box is in the circle, but the friend has not set it up yet
}

func (p *Pages) handleGiftDownloadPage(q *page.Request) error { return p.renderGiftDownloadPage(q, "") }

func (p *Pages) renderGiftDownloadPage(q *page.Request, manifestErr string) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	b := giftDownloadBody{giftPackage: g, ID: q.R.PathValue("id"), ImagerManifestError: manifestErr}
	if !g.IsPartner {
		pending := p.Preparer.PendingGifts()
		i := slices.IndexFunc(pending, func(other circle.PendingGift) bool { return other.TicketID == g.TicketID })
		if i < 0 { // the gift was set up or cancelled
			q.Redirect("/circle")
			return nil
		}
		b.HasJoined = pending[i].HasJoined
	}
	return q.Render("present", p.buildGiftDownloadPage(q, b))
}

// buildGiftDownloadPage returns the page from which the files for a preconfigured box are
// downloaded. If this box can flash SD cards, it adds the cards and the progress to b.
func (p *Pages) buildGiftDownloadPage(q *page.Request, b giftDownloadBody) page.Page {
	if p.Flasher != nil && q.IsKeeperOfThisBox() {
		for _, c := range p.Flasher.ListCards() {
			if c.LooksLikeSDCard {
				b.SDCards = append(b.SDCards, c)
			}
		}
		b.FlashProgress, _ = p.currentFlashProgress(q)
	}
	return page.Page{Title: q.Translate("gift-setup.title", "house", b.HouseName), ActiveTab: "more", Body: b, AutoUpdates: b.FlashProgress.Running}
}

// handleSettingsFile sends the settings file for the SD card of the new box. The file of a
// pre-approved gift admits a box, so a page that was left open asks for the password again.
func handleSettingsFile(q *page.Request, f *page.Form) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	if (g.PreApproved || g.IsPartner) && q.MonotonicNow().Sub(g.CreatedAt) > account.ConfirmationLifetime && q.Confirm() != nil {
		title, text := q.Translate("gift-setup.file.button"), q.Translate("admit.gift")
		if g.IsPartner {
			text = q.Translate("backups.pairing.confirm.text")
		}
		return q.RenderConfirmation(f, page.Confirmation{Title: title, Text: text, Button: title, CancelURL: path.Dir(q.R.URL.Path), IsDownload: true})
	}
	sendAttachment(q, "redhen.toml", []byte(g.SettingsTOML))
	return nil
}

// handleGiftCard sends the printable card that accompanies a box preconfigured for a friend. The
// page contains its own styles and loads no other resources.
func (p *Pages) handleGiftCard(q *page.Request) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	q.W.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; sandbox allow-modals")
	io.WriteString(q.W, g.GiftCardHTML) // fails only if the client has disconnected
	return nil
}

// maxImagerManifestBytes is the maximum size of a release's Raspberry Pi Imager manifest, in bytes.
const maxImagerManifestBytes = 64 << 10

// handleImagerManifest adds the name of the new box's house to an uploaded Raspberry Pi Imager
// manifest, and sends the result as a download. The manifest comes with each release and tells
// Raspberry Pi Imager where to find the system image.
func (p *Pages) handleImagerManifest(q *page.Request) error {
	g, ok := loadGift(q)
	if !ok {
		return nil
	}
	q.R.Body = http.MaxBytesReader(q.W, q.R.Body, maxImagerManifestBytes+page.MaxFormBytes)
	file, _, err := q.R.FormFile("manifest")
	if err != nil {
		return p.renderGiftDownloadPage(q, q.Translate("required.files"))
	}
	defer file.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(file); err != nil {
		return p.renderGiftDownloadPage(q, q.Translate("gift-setup.imager.wrong"))
	}
	img, err := imager.DecodeManifest(b.Bytes())
	if err != nil {
		return p.renderGiftDownloadPage(q, q.Translate("gift-setup.imager.wrong"))
	}
	img.HouseName = g.HouseName
	out, err := imager.EncodeManifest(img)
	if err != nil {
		return err
	}
	sendAttachment(q, "redhen"+imager.ManifestExt, out)
	return nil
}

// sendAttachment responds with a file that the browser saves.
func sendAttachment(q *page.Request, name string, content []byte) {
	h := q.W.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name))
	q.W.Write(content) // fails only if the client has disconnected
}
