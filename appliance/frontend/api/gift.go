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

// GiftRequest asks for the seed of a box that is made for a friend.
type GiftRequest struct {
	House        string        `json:"house"`
	Box          string        `json:"box"`
	Keeper       string        `json:"keeper"`           // login name of whom it is for
	AutoApprove  bool          `json:"waived,omitempty"` // let it in without asking again
	WifiNetworks []WifiNetwork `json:"wifi,omitempty"`
	// TargetDevice is the device of a card in a reader of this box, which is written from this
	// box's own slot; empty: none is. AllowAnyDisk takes one that does not look like a card.
	TargetDevice string `json:"onto,omitempty"`
	AllowAnyDisk bool   `json:"any-disk,omitempty"`
}

// WifiNetwork is a network of the house that the gift goes to.
type WifiNetwork struct {
	SSID     string `json:"ssid"`
	Password string `json:"password,omitempty"`
	Country  string `json:"country,omitempty"` // two letters
	Hidden   bool   `json:"hidden,omitempty"`
}

// GiftResponse is a box to be made. It holds secrets: it is handed on, never logged.
type GiftResponse struct {
	Seed          string    `json:"seed,omitempty"`    // the redhen.toml for its card; empty when that is written
	WrittenDevice string    `json:"written,omitempty"` // the card that was written, in words
	ClaimCode     string    `json:"code"`              // claims the box; it belongs on paper
	Ticket        string    `json:"ticket"`
	Expires       time.Time `json:"expires"`
	GiftCardHTML  string    `json:"card"`            // a page to print, without the ticket
	VersionHint   string    `json:"image,omitempty"` // with Seed, as of a Ticket
}

func (s *server) handleCreateGift(r *http.Request) (any, error) {
	var o GiftRequest
	if err := decodeRequest(r, &o); err != nil {
		return nil, err
	}
	order := circle.GiftOptions{Location: circle.BoxLocation{House: o.House, Box: o.Box}, RecipientLogin: o.Keeper, PreApproved: o.AutoApprove}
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
		if err := s.SDCardWriter.WriteCard(r.Context(), target, p.Seed); err != nil {
			s.Logger.Warn("bake card", "onto", target.Path, "err", err)
			return nil, &Error{CodeSDCard, flash.ExplainWriteError(errors.Join(err, s.Circle.Inviter().Revoke(p.TicketID)))} // nobody will use it
		}
	}
	card := giftcard.Card{
		House: o.House, Circle: s.Circle.Roster().Name(), Giver: s.keeperDisplayName(), ClaimCode: p.ClaimCode, Expires: p.Expires, PreApproved: o.AutoApprove,
		HotspotName: p.Seed.HotspotSSID(), HotspotPassword: string(p.Seed.HotspotPassword),
	}
	if len(order.Wifi) > 0 {
		card.WifiName = order.Wifi[0].SSID
	}
	page, err := giftcard.RenderHTML(card, i18n.English())
	g := GiftResponse{WrittenDevice: target.Description, ClaimCode: p.ClaimCode, Ticket: p.TicketID, Expires: p.Expires, GiftCardHTML: string(page)}
	if o.TargetDevice == "" {
		g.Seed, g.VersionHint = string(seed.EncodeTOML(p.Seed)), s.versionHint()
	}
	return g, err
}

// SDCardWriter writes cards at this box; flash.CardWriter does.
type SDCardWriter interface {
	ListCards() []flash.Target
	CheckTarget(path string, anyDisk bool) (flash.Target, error)
	WriteCard(ctx context.Context, onto flash.Target, s seed.Seed) error
}

var _ SDCardWriter = flash.CardWriter{}

// CodeSDCard is the code of errors about a card that was to be written.
const CodeSDCard = "card"

// checkTargetDevice judges the card of an order, before anything else is done.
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

// SDCardTarget is a disk in this box that a card could be written to.
type SDCardTarget struct {
	Device          string `json:"device"`
	Description     string `json:"words"` // "card SD32G, 29.7 GiB"
	LooksLikeSDCard bool   `json:"sure"`  // it looks like a card
}

func (s *server) handleListSDCards(*http.Request) (any, error) {
	list := []SDCardTarget{}
	if s.SDCardWriter == nil {
		return list, nil
	}
	for _, t := range s.SDCardWriter.ListCards() {
		list = append(list, SDCardTarget{t.Path, t.Description, t.LooksLikeCard})
	}
	return list, nil
}

// SDCardTargets lists the disks that Gift could write to.
func (c *Client) SDCardTargets(ctx context.Context) ([]SDCardTarget, error) {
	return fetchJSON[[]SDCardTarget](ctx, c, "GET", "/v1/cards", nil)
}

// keeperDisplayName is what friends call the keeper of this box, empty when that is not known.
func (s *server) keeperDisplayName() string {
	id, err := s.keeperAccountID()
	if err != nil {
		return ""
	}
	all, _ := s.Circle.Accounts() // without them there is no name
	for _, a := range all {
		if a.ID == id {
			return stringOrDefault(a.FullName, a.Name)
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

// CreateGift makes the seed of a box for a friend, with a ticket that lives 30 days, and
// writes the card where the order names one; that takes minutes.
func (c *Client) CreateGift(ctx context.Context, o GiftRequest) (GiftResponse, error) {
	return fetchJSON[GiftResponse](ctx, c, "POST", "/v1/gifts", o)
}
