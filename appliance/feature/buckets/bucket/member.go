package bucket

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// roleNames is indexed by [circlestate.Permission].
var roleNames = []string{"none", "read", "write", "manage"}

// RoleName returns the name by which commands and forms refer to a permission.
func RoleName(p circlestate.Permission) string { return roleNames[p] }

// SetRole gives member a role in a bucket that user manages. The role is a result of [RoleName], or
// "owner", which only the current owner may assign.
func (b Buckets) SetRole(ctx context.Context, user ident.AccountID, name string, member ident.AccountID, role string) error {
	if i := slices.Index(roleNames, role); i >= 0 {
		return b.SetMemberPermission(ctx, user, name, circlestate.SpaceMember{Account: member, Permission: circlestate.Permission(i)})
	}
	if role != "owner" {
		return ErrInvalidRole
	}
	return b.UpdateSpace(ctx, user, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		if sp.OwnerID != user {
			return nil, ErrAccessDenied
		}
		return &circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, NewOwnerID: member}}, nil
	})
}
