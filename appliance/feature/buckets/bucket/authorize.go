package bucket

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

func requiredPermission(write bool) circlestate.Permission {
	if write {
		return circlestate.PermissionAdd
	}
	return circlestate.PermissionView
}

func (k Key) isValidFor(b Bucket) bool { return k.Bucket == 0 || k.Bucket == b.ID }

func (k Key) managesBuckets() bool { return k.Bucket == 0 && !k.IsReadOnly }

// Authorize returns the named bucket if the key may read it or, if write is set, write to it.
// Otherwise it returns [ErrNoSuchBucket] or [ErrAccessDenied].
func (b Buckets) Authorize(ctx context.Context, k Key, name string, write bool) (Bucket, error) {
	found, err := b.Lookup(ctx, k.Account, b.currentName(k.Account, k.Bucket, name), requiredPermission(write))
	if err == nil && (!k.isValidFor(found) || write && k.IsReadOnly) {
		return Bucket{}, ErrAccessDenied
	}
	return found, err
}

// ListForKey returns the buckets that the key may read, sorted by name.
func (b Buckets) ListForKey(ctx context.Context, k Key) ([]Bucket, error) {
	b.catchUp(ctx) // a box that is cut off lists the buckets that it knows
	list, err := b.List(k.Account)
	return slices.DeleteFunc(list, func(x Bucket) bool { return !k.isValidFor(x) || !x.DeletedAt.IsZero() }), err
}

// CreateWithKey creates an unprotected bucket. It returns [ErrAlreadyOwned] to any key that can
// write to a bucket of that name, because some clients try to create the bucket before each upload.
func (b Buckets) CreateWithKey(ctx context.Context, k Key, name string) (Bucket, error) {
	if k.managesBuckets() {
		return b.Create(ctx, k.Account, b.currentName(k.Account, 0, name), false)
	}
	found, err := b.Authorize(ctx, k, name, true)
	if errors.Is(err, ErrNoSuchBucket) {
		err = ErrAccessDenied
	}
	return found, cmp.Or(err, ErrAlreadyOwned)
}

// deletionMarker names the catalog entry that announces a deletion in the bucket's own Raft log. It
// is a part of no upload, so no listing shows it, and it expires if the deletion does not finish.
var deletionMarker = catalog.PartName("bucket-deletion", 1)

// ConfirmUpload must succeed before a committed upload is acknowledged. It returns [ErrBeingDeleted]
// if [Buckets.DeleteWithKey] may have missed the upload. That method's last check sees every upload
// that was committed before the marker or before the soft deletion.
func (b Buckets) ConfirmUpload(ctx context.Context, to Bucket) error {
	if _, err := b.node.Space(to.ID).GetObject(ctx, deletionMarker, raftnode.LocalRead); errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if !b.catchUp(ctx) {
		return raftnode.ErrPartitioned
	}
	return b.node.ViewCircleState(func(v circlestate.View) error {
		if sp, ok := v.Space(to.ID); !ok || sp.DeletedAt != 0 {
			return ErrBeingDeleted
		}
		return nil
	})
}

// DeleteWithKey permanently deletes a bucket unless checkEmpty returns an error. It
// returns [ErrProtected] for a protected bucket, whose history no key may destroy.
func (b Buckets) DeleteWithKey(ctx context.Context, k Key, name string, checkEmpty func(context.Context) error) error {
	if err := checkEmpty(ctx); err != nil {
		return err
	}
	name = b.currentName(k.Account, k.Bucket, name)
	found, err := b.Lookup(ctx, k.Account, name, circlestate.PermissionManage)
	switch {
	case err != nil:
		return err
	case found.IsProtected:
		return ErrProtected
	case found.IsService || !k.managesBuckets():
		return ErrAccessDenied
	}
	if _, err := b.node.Space(found.ID).WriteObjects(ctx, k.Account, raftnode.ObjectWrite{Put: &catalog.Object{Name: deletionMarker}}); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // a client that disconnects must not leave the name reserved
	if err := b.SoftDelete(ctx, k.Account, name); err != nil {
		return err
	}
	sp, err := b.LookupSpace(k.Account, name, circlestate.PermissionManage)
	if err != nil {
		return err
	}
	if sp.IsProtectedBucket() { // a manager turned protection on after the first check
		return cmp.Or(b.Undelete(ctx, k.Account, name), ErrProtected)
	}
	if err := checkEmpty(ctx); err != nil { // an upload may have finished after the first check
		return cmp.Or(b.Undelete(ctx, k.Account, name), err)
	}
	return b.CommitCommand(ctx, circlestate.Command{PurgeSpace: &circlestate.PurgeSpace{Space: sp.ID, IfVersion: sp.ModifiedAtIndex}})
}
