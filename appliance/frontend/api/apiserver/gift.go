package apiserver

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"redhen/appliance/circle"
	"redhen/appliance/circle/giftcard"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/images/disk/flash"
	"redhen/provision/bootconfig"
)

func (s *server) handleCreateGift(r *http.Request) (any, error) {
	var o api.GiftRequest
	if err := decodeRequest(r, &o); err != nil {
		return nil, err
	}
	order := circle.GiftOptions{Location: circle.BoxLocation{HouseName: o.HouseName, BoxName: o.BoxName}, RecipientLogin: o.RecipientLogin, RecipientName: o.RecipientName, IsPreApproved: o.AutoApprove, KeeperShare: o.KeeperShare}
	for _, w := range o.WifiNetworks {
		n, problem := bootconfig.NewWifiNetwork(w.SSID, w.Password, w.Country)
		if problem != "" || len(order.WifiNetworks) == bootconfig.MaxWifiNetworks {
			return nil, &api.Error{Code: api.CodeBadRequest, Message: i18n.English().Translate("wifi.wrong." + stringOrDefault(string(problem), "many"))}
		}
		n.Hidden = w.Hidden
		order.WifiNetworks = append(order.WifiNetworks, n)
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
			return nil, &api.Error{Code: api.CodeSDCard, Message: flash.ExplainWriteError(errors.Join(err, s.Circle.Inviter().RevokeTicket(p.TicketID)))} // the SD card was not written, so revoke the circle invitation that it would have carried
		}
	}
	card := giftcard.New(p.FirstBootSettings, p.ClaimCode)
	card.CircleName, card.GiverName, card.PlugInDeadline, card.IsPreApproved = s.Circle.Roster().Name(), s.keeperDisplayName(), p.Expires, o.AutoApprove
	page, err := giftcard.RenderHTML(card, i18n.ForLanguage(o.Language))
	g := api.GiftResponse{WrittenCardDescription: target.Description, ClaimCode: p.ClaimCode, TicketID: p.TicketID, Expires: p.Expires, GiftCardHTML: string(page)}
	g.Disk = s.adviseDisk(p.FirstBootSettings.GiftHints.KeeperShare)
	if o.TargetDevice == "" {
		g.SettingsTOML, g.RequiredVersionHint = string(bootconfig.EncodeTOML(p.FirstBootSettings)), s.requiredVersionHint()
	}
	return g, err
}

func (s *server) handleCheckGift(r *http.Request) (any, error) {
	share, err := circle.ParseKeeperShare(stringOrDefault(r.URL.Query().Get("reserve"), strconv.Itoa(circle.DefaultGiftShare)))
	if err != nil {
		return nil, err
	}
	return api.GiftCheck{CanBeFound: s.Circle.CanGiftFindThisBox(r.Context()), Disk: s.adviseDisk(share)}, nil
}

func (s *server) handleExtendGift(r *http.Request) (any, error) {
	return nil, s.Circle.Inviter().ExtendGiftTicket(r.PathValue("ticket"))
}

// SDCardWriter writes SD cards on this box. [flash.CardWriter] implements it.
type SDCardWriter interface {
	ListCards() []flash.Target
	CheckTarget(path string, anyDisk bool) (flash.Target, error)
	WriteCard(ctx context.Context, onto flash.Target, s bootconfig.Settings) error
}

var _ SDCardWriter = flash.CardWriter{}

// checkTargetDevice checks that the device named in o may be overwritten with the SD card image for
// a friend's box. It runs before anything is changed.
func (s *server) checkTargetDevice(o api.GiftRequest) (flash.Target, error) {
	if o.TargetDevice == "" {
		return flash.Target{}, nil
	}
	if s.SDCardWriter == nil {
		return flash.Target{}, &api.Error{Code: api.CodeSDCard, Message: "This box does not run from an SD card, so it has no system to copy. Nothing was changed. Use redhen flash with an image."}
	}
	t, err := s.SDCardWriter.CheckTarget(o.TargetDevice, o.AllowAnyDisk)
	if err != nil {
		return t, &api.Error{Code: api.CodeSDCard, Message: err.Error()}
	}
	return t, nil
}

func (s *server) handleListSDCards(*http.Request) (any, error) {
	list := []api.SDCardTarget{}
	if s.SDCardWriter == nil {
		return list, nil
	}
	for _, t := range s.SDCardWriter.ListCards() {
		list = append(list, api.SDCardTarget{Device: t.Path, Description: t.Description, LooksLikeSDCard: t.LooksLikeSDCard})
	}
	return list, nil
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
