package organizer

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// AccessOf returns the access that a user has to the collection as its owner or as a member.
func (c Collection) AccessOf(user ident.AccountID) Access {
	if !c.IsOwn() && c.Owner.ID == user {
		return AccessOwner
	}
	return c.memberAccess(user)
}

// RemoveMember ends a user's membership of a collection, which its owner must have opened. Unlike
// [Organizer.SetAccess], it returns how many houses have the change.
func (o *Organizer) RemoveMember(ctx context.Context, c Collection, member ident.AccountID) (space.WriteResult, error) {
	if !c.IsOwn() {
		return space.WriteResult{}, space.ErrReadOnly
	}
	result, err := c.Files.SetProps(ctx, c.Path, map[string][]byte{memberPropPrefix + string(member): nil}, space.WriteOptions{})
	if err == nil {
		o.removeReference(ctx, c, member)
	}
	return result, err
}

// DeletedShare is a collection that was deleted or moved away while it was shared. Its member would get
// it back if its owner restored it.
type DeletedShare struct {
	Title string // at the time of sharing

	circle      Circle
	ref         reference
	member      ident.AccountID
	memberFiles *space.FS
}

// DeletedShares returns an owner's deleted collections of a kind that are shared with a member. existing
// must list all collections of that kind that the owner still has.
func (o *Organizer) DeletedShares(ctx context.Context, owner, member ident.AccountID, kind CollectionKind, existing []Collection) (list []DeletedShare, _ error) {
	files, err := o.Circle.PersonalSpace(member, member, false)
	if err != nil {
		return nil, ignoreError(err, space.ErrNotFound)
	}
	refs, err := o.readReferences(ctx, files)
	for _, ref := range refs {
		exists := slices.ContainsFunc(existing, func(c Collection) bool { return c.NodeID == ref.folder })
		if ref.Owner == owner && ref.Kind == kind && !exists {
			list = append(list, DeletedShare{Title: ref.Title, circle: o.Circle, ref: ref, member: member, memberFiles: files})
		}
	}
	return list, err
}

// End keeps the member from opening the collection after it is restored. A folder in the trash cannot
// be changed, so End removes the member's reference, without which no frontend finds the collection.
func (d DeletedShare) End(ctx context.Context) (space.WriteResult, error) {
	if err := d.removeGrant(ctx); err != nil {
		return space.WriteResult{}, err
	}
	return d.memberFiles.SetProps(ctx, "/", map[string][]byte{referencePropPrefix + sharedName(d.ref.folder): nil}, space.WriteOptions{})
}

// removeGrant removes the member from a folder that was moved away. It ignores a deleted folder.
func (d DeletedShare) removeGrant(ctx context.Context) error {
	files, err := d.circle.PersonalSpace(d.ref.Owner, d.ref.Owner, false)
	if err != nil {
		return err
	}
	folder, err := files.Locate(ctx, d.ref.folder[:])
	if err == nil {
		_, err = files.SetProps(ctx, folder.Path, map[string][]byte{memberPropPrefix + string(d.member): nil}, space.WriteOptions{})
	}
	return ignoreError(err, space.ErrNotFound)
}

// HasEnded reports whether a member of an own collection lost it through [DeletedShare.End], although
// the restored folder still names them. It returns false if the member's space cannot be read.
func (o *Organizer) HasEnded(ctx context.Context, c Collection, member ident.AccountID) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a page asks this for each member
	defer cancel()
	files, err := o.Circle.PersonalSpace(member, member, true)
	if err != nil {
		return false
	}
	refs, err := o.readReferences(ctx, files)
	return err == nil && !slices.ContainsFunc(refs, func(r reference) bool { return r.folder == c.NodeID })
}
