package circle

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
)

// findCheckTimeout is how long CanGiftFindThisBox waits for a directory. A user waits meanwhile.
const findCheckTimeout = 10 * time.Second

// CanGiftFindThisBox reports whether a gift in another house can expect to find this box.
func (c *Circle) CanGiftFindThisBox(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, findCheckTimeout)
	defer cancel()
	return c.cfg.Host.CanBeFound(ctx)
}

// PendingGift is a gift from this box that its recipient has not claimed yet.
type PendingGift struct {
	TicketID      string
	House, Person string // Person is empty for a gift that an older release prepared

	// These fields are set until the gift joins.
	ExpiresAt          time.Time
	IsAwaitingApproval bool
	Diagnosis          p2papi.Diagnosis

	HasJoined bool
	HomeAddr  netip.Addr // the address of the joined gift in the recipient's network, if known
}

// PendingGifts returns the gifts from this box that are neither claimed nor cancelled, oldest
// first. It includes those whose ticket has expired.
func (c *Circle) PendingGifts() (list []PendingGift) {
	for _, t := range c.boxInviter.Tickets() {
		g := PendingGift{TicketID: t.ID}
		g.House, g.Person = t.GiftNames()
		box, _ := c.Roster().Box(t.JoinerBox)
		switch {
		case g.House == "":
			continue
		case t.State == pair.TicketOpen:
			g.ExpiresAt = t.ExpiresAt
			g.IsAwaitingApproval = slices.ContainsFunc(c.boxInviter.PendingJoins(), func(p pair.PendingJoin) bool { return p.TicketID == t.ID })
			if !g.IsAwaitingApproval {
				g.Diagnosis = c.cfg.Host.DiagnoseTicket(t.ID)
			}
		case box.IsUnclaimedGift && c.Roster().IsActive(box.ID):
			g.HasJoined = true
			for _, a := range c.cfg.Host.AddrsOf(box.ID) {
				if a.Addr().Is4() && a.Addr().IsPrivate() {
					g.HomeAddr = a.Addr()
				}
			}
		default:
			continue
		}
		list = append(list, g)
	}
	return list
}
