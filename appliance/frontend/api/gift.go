package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/circle/giftcard"
	"redhen/appliance/i18n"
	"redhen/images/disk/flash"
	"redhen/provision/seed"
)

// GiftRequest is a request for the first boot configuration of a box that a keeper prepares as a
// gift for a friend.
type GiftRequest struct {
	House          string        `json:"house"`
	Box            string        `json:"box"`
	RecipientLogin string        `json:"keeper"`           // login name of the recipient
	AutoApprove    bool          `json:"waived,omitempty"` // let the box join the circle without further approval
	WifiNetworks   []WifiNetwork `json:"wifi,omitempty"`
	// TargetDevice is the device path of an SD card in a reader of this box. The card is written
	// with a copy of this box's own operating system. If the path is empty, no card is written.
	// AllowAnyDisk permits a device that does not look like an SD card.
	TargetDevice string `json:"onto,omitempty"`
	AllowAnyDisk bool   `json:"any-disk,omitempty"`
}

// WifiNetwork is a Wi-Fi network at the house of the friend for whom a box is being prepared.
type WifiNetwork struct {
	SSID     string `json:"ssid"`
	Password string `json:"password,omitempty"`
	Country  string `json:"country,omitempty"` // two-letter country code
	Hidden   bool   `json:"hidden,omitempty"`
}

// GiftResponse holds everything needed to prepare a box as a gift for a friend. It contains
// secrets, so it may be passed on but must never be logged.
type GiftResponse struct {
	SeedTOML      string    `json:"seed,omitempty"`    // redhen.toml for the SD card; empty if the card was written
	WrittenDevice string    `json:"written,omitempty"` // description of the SD card that was written
	ClaimCode     string    `json:"code"`              // the recipient types it to become the keeper; meant to be printed
	Ticket        string    `json:"ticket"`
	Expires       time.Time `json:"expires"`
	GiftCardHTML  string    `json:"card"`            // printable page for the recipient; omits the invitation ticket
	VersionHint   string    `json:"image,omitempty"` // names the redhen version that the box needs; set only with SeedTOML
}

func (s *server) handleCreateGift(r *http.Request) (any, error) {
	var o GiftRequest
	if err := decodeRequest(r, &o); err != nil {
		return nil, err
	}
	order := circle.GiftOptions{Location: circle.BoxLocation{House: o.House, Box: o.Box}, RecipientLogin: o.RecipientLogin, PreApproved: o.AutoApprove}
	for _, w := range o.WifiNetworks {
		n, problem := seed.NewWifi(w.SSID, w.Password, w.Country)
		if problem != "" || len(order.Wifi) == seed.MaxNetworks {
			return nil, &Error{CodeBadRequest, i18n.English().Translate("wifi.wrong." + stringOrDefault(string(problem), "many"))}
		}
		n.Hidden = w.Hidden
		order.Wifi = append(order.Wifi, n)
	}
	target, err := s.checkTargetDevice(o)
	if err != nil {
		return nil, err
	}
	p, err := s.Circle.PrepareGift(order)
	if err != nil {
		return nil, err
	}
	if o.TargetDevice != "" {
		if err := s.SDCardWriter.WriteCard(r.Context(), target, p.FirstBootSettings); err != nil {
			s.Logger.Warn("cannot write gift image to card", "onto", target.Path, "err", err)
			return nil, &Error{CodeSDCard, flash.ExplainWriteError(errors.Join(err, s.Circle.Inviter().Revoke(p.TicketID)))} // the card was not written, so revoke the invitation meant for it
		}
	}
	card := giftcard.Card{
		House: o.House, Circle: s.Circle.Roster().Name(), Giver: s.keeperDisplayName(), ClaimCode: p.ClaimCode, Expires: p.Expires, PreApproved: o.AutoApprove,
		HotspotName: p.FirstBootSettings.HotspotSSID(), HotspotPassword: string(p.FirstBootSettings.HotspotPassword),
	}
	if len(order.Wifi) > 0 {
		card.WifiName = order.Wifi[0].SSID
	}
	page, err := giftcard.RenderHTML(card, i18n.English())
	g := GiftResponse{WrittenDevice: target.Description, ClaimCode: p.ClaimCode, Ticket: p.TicketID, Expires: p.Expires, GiftCardHTML: string(page)}
	if o.TargetDevice == "" {
		g.SeedTOML, g.VersionHint = string(seed.EncodeTOML(p.FirstBootSettings)), s.versionHint()
	}
	return g, err
}

// SDCardWriter writes SD cards on this box. [flash.CardWriter] implements it.
type SDCardWriter interface {
	ListCards() []flash.Target
	CheckTarget(path string, anyDisk bool) (flash.Target, error)
	WriteCard(ctx context.Context, onto flash.Target, s seed.Seed) error
}

var _ SDCardWriter = flash.CardWriter{}

// CodeSDCard is the error code for problems with writing an SD card.
const CodeSDCard = "card"

// checkTargetDevice checks that the device named in o may be overwritten with the SD card image for
// a friend's box. It runs before anything is changed.
func (s *server) checkTargetDevice(o GiftRequest) (flash.Target, error) {
	if o.TargetDevice == "" {
		return flash.Target{}, nil
	}
	if s.SDCardWriter == nil {
		return flash.Target{}, &Error{CodeSDCard, "This box does not run from a card, so it cannot make another from itself. Nothing was changed. Use redhen flash with an image."}
	}
	t, err := s.SDCardWriter.CheckTarget(o.TargetDevice, o.AllowAnyDisk)
	if err != nil {
		return t, &Error{CodeSDCard, err.Error()}
	}
	return t, nil
}

// SDCardTarget describes a disk in this box to which an SD card image could be written.
type SDCardTarget struct {
	Device          string `json:"device"`
	Description     string `json:"words"` // such as "card SD32G, 29.7 GiB"
	LooksLikeSDCard bool   `json:"sure"`  // the disk looks like an SD card
}

func (s *server) handleListSDCards(*http.Request) (any, error) {
	list := []SDCardTarget{}
	if s.SDCardWriter == nil {
		return list, nil
	}
	for _, t := range s.SDCardWriter.ListCards() {
		list = append(list, SDCardTarget{t.Path, t.Description, t.LooksLikeSDCard})
	}
	return list, nil
}

// SDCardTargets lists the disks to which [Client.CreateGift] could write the SD card image for a
// friend's box.
func (c *Client) SDCardTargets(ctx context.Context) ([]SDCardTarget, error) {
	return fetchJSON[[]SDCardTarget](ctx, c, "GET", "/v1/cards", nil)
}

// keeperDisplayName returns the display name of this box's keeper, or "" if it is unknown.
func (s *server) keeperDisplayName() string {
	id, err := s.keeperAccountID()
	if err != nil {
		return ""
	}
	all, _ := s.Circle.Accounts() // on error, the name is unknown
	for _, a := range all {
		if a.ID == id {
			return stringOrDefault(a.FullName, a.LoginName)
		}
	}
	return ""
}

func stringOrDefault(s, fallback string) string {
	if s == "" {
		return fallback
	}
	return s
}

// CreateGift creates the first boot configuration of a box for a friend. It includes an invitation
// to the circle that is valid for 30 days. If the request names a device, CreateGift also writes
// the SD card, which takes several minutes.
func (c *Client) CreateGift(ctx context.Context, o GiftRequest) (GiftResponse, error) {
	return fetchJSON[GiftResponse](ctx, c, "POST", "/v1/gifts", o)
}
