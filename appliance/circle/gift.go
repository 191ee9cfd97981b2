package circle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// ErrNotUnclaimedGift means that this box is not a gift (a box that a keeper has prepared for a
// friend), or that the friend has already become its keeper.
var ErrNotUnclaimedGift = i18n.Conflict("no-gift", "refusal.no-gift")

// GiftOptions describes a box that is prepared for a recipient who only has to plug it in.
type GiftOptions struct {
	Location       BoxLocation              // both names must be new to the circle
	RecipientLogin string                   // login name of the recipient, who may already have an account
	RecipientName  string                   // full name of the recipient; may be empty
	TimeZone       string                   // used if this box has no time zone of its own; may be empty
	WifiNetworks   []bootconfig.WifiNetwork // Wi-Fi networks of the recipient's house
	KeeperShare    int                      // percentage of the disk to reserve for the recipient; zero means DefaultGiftShare
	IsPreApproved  bool                     // admit the box to the circle without further approval by the keeper who prepared it
}

// PreparedGift is what a keeper needs to set up a box for a friend. The first-boot settings are
// written to the new box's SD card. The claim code, with which the friend becomes its keeper, is
// printed on paper. This box stores neither of them.
type PreparedGift struct {
	FirstBootSettings bootconfig.Settings
	ClaimCode         string // the recipient enters it to become the box's keeper; 8 letters and digits with a hyphen
	TicketID          string // identifies the box's invitation to the circle, so that it can be revoked
	Expires           time.Time
}

// PrepareGift prepares a new box for a friend. It issues an invitation ticket and creates the
// first-boot settings with which that box joins the circle by itself.
func (c *Circle) PrepareGift(g GiftOptions) (PreparedGift, error) {
	s, err := c.GiftSettings(g)
	if err != nil {
		return PreparedGift{}, err
	}
	recipient := pair.GiftRecipient(s.HouseName, cmp.Or(s.GiftHints.RecipientName, s.KeeperLogin))
	t, err := c.IssueTicket(pair.TicketOptions{TTL: pair.GiftTicketTTL, AutoApprove: g.IsPreApproved, GiftRecipient: recipient})
	if err != nil {
		return PreparedGift{}, err
	}
	code := bootconfig.NewClaimCode()
	s.JoinTicket, s.InviterRoutes, s.ClaimCodeHash = bootconfig.Secret(t.Text()), c.inviterRoutesForGift(t), bootconfig.HashClaimCode(code)
	return PreparedGift{ClaimCode: code, TicketID: t.ID(), Expires: c.cfg.Now().Add(pair.GiftTicketTTL), FirstBootSettings: s}, nil
}

// GiftSettings checks g and returns the first-boot settings of a gift, without any invitation.
func (c *Circle) GiftSettings(g GiftOptions) (s bootconfig.Settings, _ error) {
	g.RecipientLogin, g.Location = account.NormalizeLoginName(g.RecipientLogin), g.Location.normalized()
	if err := account.CheckLoginName(g.RecipientLogin); err != nil {
		return s, err
	}
	g.KeeperShare = cmp.Or(g.KeeperShare, DefaultGiftShare)
	if err := checkKeeperShare(g.KeeperShare); err != nil {
		return s, err
	}
	if err := c.readState(func(v circlestate.View) error { return checkNamesAvailable(v.Roster(), g.Location) }); err != nil {
		return s, err
	}
	if g.RecipientName = strings.TrimSpace(roster.NormalizeName(g.RecipientName)); roster.ValidatePersonName(g.RecipientName) != nil || g.RecipientName == g.RecipientLogin {
		g.RecipientName = "" // the gift derives a name from the login
	}
	if c.cfg.GiftDefaults != nil {
		s = c.cfg.GiftDefaults()
	}
	if _, err := time.LoadLocation(g.TimeZone); err == nil && s.TimeZone == "" && g.TimeZone != "Local" {
		s.TimeZone = g.TimeZone
	}
	s.HouseName, s.BoxName, s.KeeperLogin, s.GiftHints.RecipientName = g.Location.HouseName, g.Location.BoxName, g.RecipientLogin, g.RecipientName
	s.WifiNetworks, s.GiftHints.KeeperShare, s.HotspotPassword = g.WifiNetworks, g.KeeperShare, bootconfig.NewHotspotPassword()
	return s, nil
}

// checkNamesAvailable returns an error if the house name or the box name in p is invalid or already
// taken. The circle would otherwise reject the name only later, when the recipient plugs in the box
// that was prepared for them.
func checkNamesAvailable(r *roster.State, p BoxLocation) error {
	for _, name := range []string{p.HouseName, p.BoxName} {
		if err := roster.ValidateName(name); err != nil {
			return err
		}
	}
	for _, b := range r.ActiveBoxes() {
		h, _ := r.House(b.House)
		if strings.EqualFold(b.Name, p.BoxName) || strings.EqualFold(h.Name, p.HouseName) {
			return roster.ErrNameTaken
		}
	}
	return nil
}

// inviterRoutesForGift lists addresses, beyond those in the invitation ticket t, through which a box that is
// prepared for a friend can reach this box. It lists the rented relays and members that relay to it,
// then this box itself, and then the other members, which may have become relays by the time the
// friend plugs the box in, perhaps a month later.
func (c *Circle) inviterRoutesForGift(t ticket.Ticket) (list []bootconfig.InviterRoute) {
	self := c.cfg.BoxKey.BoxID()
	add := func(box ident.BoxID, addrs []netip.AddrPort) {
		for _, a := range addrs {
			w := bootconfig.InviterRoute{Box: box, Addr: netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())}
			dialable := w.Addr.Addr().IsLoopback() || box == self || netaddr.IsPublic(w.Addr.Addr())
			known := box == self && slices.Contains(t.InviterAddrs, w.Addr) || slices.Contains(list, w)
			if dialable && !known && len(list) < bootconfig.MaxInviterRoutes {
				list = append(list, w)
			}
		}
	}
	for _, r := range c.cfg.Host.PairingRelays() {
		add(r.Box, []netip.AddrPort{r.Addr})
	}
	relays := c.cfg.Host.MemberRelays()
	for _, box := range relays {
		add(box, c.cfg.Host.AddrsOf(box))
	}
	add(self, c.cfg.Host.Addrs())
	for _, b := range c.Roster().ActiveBoxes() {
		if b.ID != self && !slices.Contains(relays, b.ID) {
			add(b.ID, c.cfg.Host.AddrsOf(b.ID))
		}
	}
	return list
}

// JoinGift joins the circle that the first-boot settings s name, on a box that a keeper has
// prepared for a friend. That keeper is responsible for this box until the friend claims it with
// ClaimGift. In all other respects JoinGift is like [Circle.Join].
func (c *Circle) JoinGift(ctx context.Context, s bootconfig.Settings, progress func(pair.JoinProgress)) error {
	if c.hasEverJoined() {
		return &pair.RefusalError{Code: pair.CodeAlreadyInCircle}
	}
	t, err := ticket.Parse(string(s.JoinTicket))
	if err != nil {
		return err
	}
	c.cfg.Host.AddDirectoryNodes(s.GiftHints.DirectoryNodes)
	if c.cfg.Host.TypedAddr(t.InviterID) == "" { // an address that the recipient typed is newer
		if err := c.cfg.Host.SetTypedAddr(t.InviterID, s.GiftHints.InviterAddress); err != nil {
			c.log.Warn("cannot use the giver's address from the card", "err", err)
		}
	}
	j := pair.Joiner{
		Host: c.cfg.Host, Key: c.cfg.BoxKey, Ticket: t, OnProgress: progress, Logger: c.log, InstallRelease: c.cfg.ReleaseHooks.ReceiveRelease,
		Application: pair.JoinApplication{BoxName: s.BoxName, HouseName: s.HouseName, IsGift: true, KeeperName: s.KeeperLogin},
	}
	for _, w := range s.InviterRoutes {
		i := slices.IndexFunc(j.ExtraRoutes, func(p pair.RouteToInviter) bool { return p.Box == w.Box })
		if i < 0 {
			i, j.ExtraRoutes = len(j.ExtraRoutes), append(j.ExtraRoutes, pair.RouteToInviter{Box: w.Box})
		}
		j.ExtraRoutes[i].Addrs = append(j.ExtraRoutes[i].Addrs, w.Addr)
	}
	w, err := c.joinWithFormatLevel(ctx, j)
	if err == nil {
		err = c.reserveGiftShare(s)
	}
	if err == nil {
		err = c.startAsMember(ctx, w)
	}
	if err != nil {
		c.log.Info("cannot join circle", "err", err)
		return err
	}
	c.waitForCircleState(ctx)
	return nil
}

// IsUnclaimedGift reports whether this box was prepared for a friend who has not become its keeper
// yet.
func (c *Circle) IsUnclaimedGift() bool {
	me, ok := c.Roster().Box(c.cfg.BoxKey.BoxID())
	return ok && me.IsUnclaimedGift && me.Status == roster.StatusActive
}

// ClaimGift makes the user p the keeper of this box, which must be an unclaimed gift: a box that
// another keeper has prepared and that its recipient has not taken over yet. The user is either new
// to the circle or has an account, in which case the password must be that account's. The caller
// must check that the user is allowed to claim the box.
func (c *Circle) ClaimGift(ctx context.Context, p UserDetails) error {
	c.joinMu.Lock()
	defer c.joinMu.Unlock()
	if !c.IsUnclaimedGift() {
		return ErrNotUnclaimedGift
	}
	acc, key, err := c.ensureKeeperAccount(ctx, p)
	if err != nil {
		return err
	}
	r := c.Roster()
	me, _ := r.Box(c.cfg.BoxKey.BoxID())
	change := roster.NewClaimGiftChange(roster.ClaimGiftBody{
		CircleID: r.Circle(), Box: me.ID, BoxRevision: me.StatusRevision, NewKeeperID: acc.ID, NewKeeperKey: key.Public(), Time: c.cfg.Now().UnixMilli(),
	}, c.cfg.BoxKey, key)
	_, err = c.propose(ctx, circlestate.Command{RosterChange: &circlestate.RosterChange{Change: change}})
	return err
}

// ensureKeeperAccount finds or creates the account of a user who is about to become the keeper of a
// gifted box, and returns it with its decrypted signing key. If ClaimGift is interrupted
// afterwards, the account exists and a retry with the same password succeeds. The person who
// prepared the box chose p.LoginName and may not know the user's exact login name, so the name
// matches any account that could log in with it, including by full name.
func (c *Circle) ensureKeeperAccount(ctx context.Context, p UserDetails) (acc circlestate.Account, key ident.Key, err error) {
	if acc, err = c.Account(p.LoginName); err == nil {
		if acc, key, err = c.ensureKeeperKey(ctx, acc, p.Password); errors.Is(err, account.ErrWrongCredentials) {
			err = &JoinError{Reason: ReasonLoginExists, HouseOrLoginName: p.LoginName}
		}
		return acc, key, err
	}
	if !errors.Is(err, ErrAccountNotFound) {
		return acc, key, err
	}
	if acc, err = c.cfg.Hasher.NewKeeperAccount(ctx, account.NormalizeLoginName(p.LoginName), p.FullName, p.Password); err != nil {
		return acc, key, err
	}
	me, _ := c.Roster().Box(c.cfg.BoxKey.BoxID())
	acc.CreatedAt, acc.InvitedBy, acc.PersonalSpace = c.cfg.Now().UnixMilli(), me.KeeperID, ident.NewShardID()
	space, err := c.newAccountSpaceSpec(acc)
	if err != nil {
		return acc, key, err
	}
	if _, err = c.propose(ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: acc, Space: space}}); err != nil {
		return acc, key, err
	}
	key, err = c.cfg.Hasher.DecryptKeeperKey(ctx, acc.SealedKeeperKey, p.Password)
	return acc, key, err
}

// ensureKeeperKey decrypts the keeper key of an account with its password. It creates a key if the
// account has none.
func (c *Circle) ensureKeeperKey(ctx context.Context, acc circlestate.Account, password string) (circlestate.Account, ident.Key, error) {
	key, err := c.cfg.Authenticator.UnlockKeeperKey(ctx, acc.ID, password)
	if !errors.Is(err, account.ErrNoKeeperKey) {
		return acc, key, err
	}
	if acc.KeeperKey, acc.SealedKeeperKey, err = c.cfg.Hasher.NewKeeperKey(ctx, password); err != nil {
		return acc, key, err
	}
	if _, err := c.propose(ctx, circlestate.Command{PutAccount: &circlestate.PutAccount{Account: acc, IfVersion: acc.ModifiedAtIndex}}); err != nil {
		return acc, key, fmt.Errorf("store keeper key: %w", err)
	}
	key, err = c.cfg.Hasher.DecryptKeeperKey(ctx, acc.SealedKeeperKey, password)
	return acc, key, err
}
