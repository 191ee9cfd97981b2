package boot

import (
	"context"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/core"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api/ops"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode"
)

// The following accessors are for tests. They are valid from Open until Run returns.

// Core returns the components that the features share.
func (a *Appliance) Core() *core.Core { return a.core }

// Modules returns the features as their list has created them.
func (a *Appliance) Modules() []core.Module { return a.modules }

// Circle returns the component through which users administer the circle.
func (a *Appliance) Circle() *circle.Circle { return a.core.Circle }

// RaftNode returns the Raft node, which runs this box's replicas.
func (a *Appliance) RaftNode() *raftnode.Node { return a.core.Node }

// Host returns the p2p host, which maintains the connections to the other boxes.
func (a *Appliance) Host() *p2p.Host { return a.core.Host }

// Authenticator returns the component that authenticates users.
func (a *Appliance) Authenticator() *account.Authenticator { return a.core.Authenticator }

// Space returns an account's view of the named space. It returns [space.ErrNotFound] if the account
// has no access to a space of that name.
func (a *Appliance) Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error) {
	return a.core.Spaces.Space(ctx, account, name)
}

// Operations returns the operations through which commands and pages administer the box.
func (a *Appliance) Operations() *ops.Registry { return a.operations }

// PageAccess returns the declared access of each route of the web UI.
func (a *Appliance) PageAccess() map[string]string { return a.frontends.webServer.RouteAccess() }
