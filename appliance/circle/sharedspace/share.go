package sharedspace

import (
	"context"
	"slices"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/circlestate"
)

// SetShareMembers sets the rights of some members of a folder share, which need not exist yet. Only
// the owner manages a share, so [circlestate.PermissionManage] fails with [space.ErrReadOnly]. The
// caller must have checked who asks for the change.
func (s Spaces) SetShareMembers(ctx context.Context, share circlestate.Share, members ...circlestate.SpaceMember) error {
	c := &circlestate.SetShareMembers{Space: share.Space, Folder: share.Folder, Title: share.Title, File: share.File}
	for _, m := range members {
		if m.Permission > circlestate.PermissionAdd {
			return space.ErrReadOnly
		}
		if !slices.ContainsFunc(c.Members, func(o circlestate.ShareMember) bool { return o.Account == m.Account }) {
			next := circlestate.ShareMember{Account: m.Account, Permission: m.Permission, CanEdit: m.Intersect(m).CanEdit}
			next.CanCreateLinks = next.CanEdit && share.Member(m.Account).CanCreateLinks
			c.Members = append(c.Members, next)
		}
	}
	return s.CommitShareMembers(ctx, c)
}

// CommitShareMembers commits c, unless it names no members. An unknown user fails with
// [space.ErrNotFound].
func (s Spaces) CommitShareMembers(ctx context.Context, c *circlestate.SetShareMembers) error {
	err := s.CircleState.ViewCircleState(func(v circlestate.View) error {
		if len(c.Members) > circlestate.MaxMembers {
			return space.LimitError("member-limit", circlestate.MaxMembers)
		}
		if slices.ContainsFunc(c.Members, func(m circlestate.ShareMember) bool { _, ok := v.Account(m.Account); return !ok }) {
			return space.ErrNotFound
		}
		return nil
	})
	if err != nil || len(c.Members) == 0 {
		return err
	}
	return s.CommitCommand(ctx, circlestate.Command{SetShareMembers: c})
}

// setMember commits the right of one member of a space or a folder share.
func (s Spaces) setMember(ctx context.Context, sp circlestate.Space, m circlestate.SpaceMember) error {
	if sp.FolderShare != nil {
		return s.SetShareMembers(ctx, *sp.FolderShare, m)
	}
	return s.CommitCommand(ctx, circlestate.Command{SetMember: &circlestate.SetMember{Space: sp.ID, Account: m.Account, Permission: m.Permission, CanEdit: m.CanEdit}})
}
