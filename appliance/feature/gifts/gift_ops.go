package gifts

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/gifts/giftcard"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/images/disk/flash"
	"redhen/provision/bootconfig"
	"redhen/provision/pair/ticket"
)

// Gifts prepares boxes for friends.
type Gifts struct {
	Circle       *circle.Circle
	Partners     PartnerInviter // nil if the box has no backups
	SDCardWriter SDCardWriter   // nil if the box does not run from an SD card
	// RequiredVersionHint says which version of redhen a new box needs, or returns "" if any will do.
	RequiredVersionHint func(*i18n.Translator) string
	Logger              *slog.Logger
}

// PartnerInviter invites a gift to become this box's backup partner.
type PartnerInviter interface {
	// InviteGift returns the ticket with which the gift pairs, and when that ticket expires.
	InviteGift(ctx context.Context, name string, quotaBytes int64) (_ ticket.Ticket, expires time.Time, _ error)
	// Cancel withdraws an invitation.
	Cancel(id string) error
}

// Operations returns the operations of this family.
func (s *Gifts) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(CreateGift, s.create),
		ops.Bind(CheckGift, s.check),
		ops.BindAction(ExtendGift, s.extend),
		ops.Bind(ListSDCards, s.listSDCards),
	}
}

func (s *Gifts) create(ctx context.Context, by api.Caller, in GiftRequest) (GiftResponse, error) {
	if err := ops.CheckAutoApproval(by, in.AutoApprove || in.IsPartner); err != nil {
		return GiftResponse{}, err
	}
	order := circle.GiftOptions{Location: circle.BoxLocation{HouseName: in.HouseName, BoxName: in.BoxName}, RecipientLogin: in.RecipientLogin, RecipientName: in.RecipientName, IsPreApproved: in.AutoApprove, KeeperShare: in.KeeperShare, TimeZone: in.TimeZone}
	for _, w := range in.WifiNetworks {
		n, problem := bootconfig.NewWifiNetwork(w.SSID, w.Password, strings.ToUpper(w.Country))
		if problem != "" || len(order.WifiNetworks) == bootconfig.MaxWifiNetworks {
			why := by.Translator.Translate("wifi.wrong." + cmp.Or(string(problem), "many"))
			return GiftResponse{}, &i18n.Error{Key: "gift.wifi.wrong", Args: []any{"why", why}, StableCode: api.CodeBadRequest, Field: "wifi"}
		}
		n.Hidden = w.Hidden
		order.WifiNetworks = append(order.WifiNetworks, n)
	}
	target, err := s.checkTargetDevice(by, in)
	if err != nil {
		return GiftResponse{}, err
	}
	prepare, revoke := s.Circle.PrepareGift, s.Circle.Inviter().RevokeTicket
	if in.IsPartner && s.Partners == nil {
		return GiftResponse{}, ops.ErrUnsupported
	}
	if in.IsPartner {
		prepare = func(g circle.GiftOptions) (circle.PreparedGift, error) {
			return s.preparePartner(ctx, by, g, in.PartnerQuotaBytes)
		}
		revoke = s.Partners.Cancel
	}
	p, err := prepare(order)
	if err != nil {
		return GiftResponse{}, err
	}
	if in.TargetDevice != "" {
		if err := s.SDCardWriter.WriteCard(ctx, target, p.FirstBootSettings); err != nil {
			s.Logger.Warn("cannot write gift image to card", "onto", target.Path, "err", err)
			err = errors.Join(err, revoke(p.TicketID)) // no card carries the invitation
			return GiftResponse{}, sdCardError(flash.ExplainWriteError(err))
		}
	}
	giver, _ := ops.AccountByID(s.Circle, by.Account) // on error, the card names nobody
	card := giftcard.New(p.FirstBootSettings, p.ClaimCode)
	card.CircleName, card.GiverName, card.PlugInDeadline, card.IsPreApproved = s.Circle.Roster().Name(), account.FullName(giver), p.Expires, in.AutoApprove
	page, err := giftcard.RenderHTML(card, i18n.ForLanguage(in.Language))
	g := GiftResponse{WrittenCardDescription: target.Description, ClaimCode: p.ClaimCode, TicketID: p.TicketID, Expires: p.Expires, GiftCardHTML: string(page), Settings: p.FirstBootSettings}
	g.Disk = ops.AdviseDisk(s.Circle, by, p.FirstBootSettings.GiftHints.KeeperShare)
	if in.TargetDevice == "" {
		g.SettingsTOML, g.RequiredVersionHint = string(bootconfig.EncodeTOML(p.FirstBootSettings)), s.RequiredVersionHint(by.Translator)
	}
	return g, err
}

// preparePartner prepares a gift that becomes this box's backup partner.
func (s *Gifts) preparePartner(ctx context.Context, by api.Caller, g circle.GiftOptions, quotaBytes int64) (none circle.PreparedGift, _ error) {
	if !by.IsBoxKeeper {
		return none, ops.ErrNotBoxKeeper
	}
	settings, err := s.Circle.GiftSettings(g)
	if err != nil {
		return none, err
	}
	name := cmp.Or(settings.GiftHints.RecipientName, settings.KeeperLogin)
	t, expires, err := s.Partners.InviteGift(ctx, name, quotaBytes)
	if err != nil {
		return none, err
	}
	settings.GiftHints.PartnerTicket = bootconfig.Secret(t.Text())
	return circle.PreparedGift{FirstBootSettings: settings, TicketID: t.ID(), Expires: expires}, nil
}

func (s *Gifts) check(ctx context.Context, by api.Caller, in CheckGiftRequest) (GiftCheck, error) {
	share, err := circle.ParseKeeperShare(cmp.Or(in.KeeperShare, strconv.Itoa(circle.DefaultGiftShare)))
	if err != nil {
		return GiftCheck{}, err
	}
	return GiftCheck{CanBeFound: s.Circle.CanGiftFindThisBox(ctx), Disk: ops.AdviseDisk(s.Circle, by, share)}, nil
}

func (s *Gifts) extend(ctx context.Context, _ api.Caller, in boxapi.TicketRequest) error {
	return s.Circle.Inviter().ExtendGiftTicket(in.Ticket)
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
func (s *Gifts) checkTargetDevice(by api.Caller, o GiftRequest) (flash.Target, error) {
	if o.TargetDevice == "" {
		return flash.Target{}, nil
	}
	if !by.IsBoxKeeper {
		return flash.Target{}, ops.ErrNotBoxKeeper
	}
	if s.SDCardWriter == nil {
		return flash.Target{}, i18n.Refusal(CodeSDCard, "write-card.no-system")
	}
	t, err := s.SDCardWriter.CheckTarget(o.TargetDevice, o.AllowAnyDisk)
	if err != nil {
		return t, sdCardError(err.Error())
	}
	return t, nil
}

// sdCardError wraps an explanation of package flash, which is in English.
func sdCardError(text string) error {
	return i18n.Refusal(CodeSDCard, "write-card.refused", "why", text)
}

func (s *Gifts) listSDCards(context.Context, api.Caller, api.None) ([]SDCardTarget, error) {
	list := []SDCardTarget{}
	if s.SDCardWriter == nil {
		return list, nil
	}
	for _, t := range s.SDCardWriter.ListCards() {
		list = append(list, SDCardTarget{Device: t.Path, Description: t.Description, LooksLikeSDCard: t.LooksLikeSDCard})
	}
	return list, nil
}
