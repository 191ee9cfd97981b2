package circle

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/roster"
)

// addressCheckTimeout limits the DNS lookup with which a new address is checked.
const addressCheckTimeout = 6 * time.Second

// BoxAddress holds the addresses that keepers have entered for one box, as HOST:PORT.
type BoxAddress struct {
	Box       ident.BoxID
	Name      string
	Typed     string // entered at this box
	Announced string // entered at that box for itself
}

// BoxAddresses returns the addresses of all active boxes, this box first.
func (c *Circle) BoxAddresses() ([]BoxAddress, error) {
	r, host := c.Roster(), c.cfg.Host
	if r == nil {
		return nil, ErrNoCircle
	}
	var list []BoxAddress
	for _, b := range r.ActiveBoxes() {
		at := len(list)
		if b.ID == host.Self() {
			at = 0
		}
		list = slices.Insert(list, at, BoxAddress{b.ID, b.Name, host.TypedAddr(b.ID), host.AnnouncedAddr(b.ID)})
	}
	return list, nil
}

// PeerPort returns the port on which this box listens for other boxes.
func (c *Circle) PeerPort() int { return c.cfg.Host.Port() }

// SetBoxAddress stores the address of a box, or removes it if text is blank. Only this box stores
// it, so no other house need be online. The account by must be the keeper of this box. The result
// is a message for the keeper, which says what the address resolves to.
func (c *Circle) SetBoxAddress(ctx context.Context, tr *i18n.Translator, by ident.AccountID, box roster.Box, text string) (string, error) {
	if !c.isKeeperOfThisBox(by) {
		return "", ErrNotKeeper
	}
	if err := c.cfg.Host.SetTypedAddr(box.ID, text); err != nil {
		return "", err
	}
	stored := c.cfg.Host.TypedAddr(box.ID)
	if stored == "" {
		return tr.Translate("address.removed", "box", box.Name), nil
	}
	ctx, cancel := context.WithTimeout(ctx, addressCheckTimeout)
	defer cancel()
	found, key := c.cfg.Host.LookupTypedAddr(ctx, box.ID), "address.saved"
	if len(found) == 0 {
		key = "address.saved.unknown"
	} else if !slices.ContainsFunc(found, func(a netip.AddrPort) bool { return netaddr.IsPublic(a.Addr()) }) {
		key = "address.saved.private"
	}
	return tr.Translate(key, "address", stored, "box", box.Name), nil
}
