package appliance

import (
	"context"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/files/space"
	"redhen/appliance/health/status"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode"
)

// What follows is for programs that bring doors of their own. It works between
// Open and the end of Run.

// Circle is what people decide about the circle.
func (a *Appliance) Circle() *circle.Circle { return a.circle }

// FirstBoot is what the card asked for, and how far that is.
func (a *Appliance) FirstBoot() *firstboot.Setup { return a.firstBoot }

// Accounts is who may come in.
func (a *Appliance) Accounts() *account.Authenticator { return a.accounts }

// Rejoiner is how boxes that were given up come home.
func (a *Appliance) Rejoiner() *rejoin.Manager { return a.rejoiner }

// Drills are the fire drills of the circle.
func (a *Appliance) Drills() *drill.Runner { return a.drills }

// Node is this box's part in the shards.
func (a *Appliance) Node() *raftnode.Node { return a.node }

// Host is the links to the other boxes.
func (a *Appliance) Host() *p2p.Host { return a.host }

// StatusMonitor is how the circle is, seen from here.
func (a *Appliance) StatusMonitor() *status.Monitor { return a.statusMonitor }

// Space returns an account's view of a space, space.ErrNotFound when it may not
// see one of that name.
func (a *Appliance) Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error) {
	return a.spaceProvider().Space(ctx, account, name)
}
