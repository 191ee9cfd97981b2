package spaceprovider

import (
	"context"
	"errors"
	"slices"
	"strings"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// keepFolderLeftOut turns off "Show in Photos" for a folder before op takes away its .nomedia file,
// unless the owner has no partner or was told who gains access. A sync app, a member or a rewind
// would otherwise share the folder's photos as a side effect.
func (s raftSpaceStore) keepFolderLeftOut(ctx context.Context, author ident.AccountID, op catalog.Op) error {
	dirs := foldersLosingNoMediaFile(op)
	if len(dirs) == 0 {
		return nil
	}
	owner, hasPartner, err := s.personalOwner()
	if err != nil {
		return err
	}
	if owner == "" || author == owner && (!hasPartner || audience.IsConfirmed(ctx)) {
		return nil
	}
	for _, dir := range dirs {
		err := s.switchOffIfMarked(ctx, owner, dir)
		if err != nil && !errors.Is(err, space.ErrNotFound) {
			return err
		}
	}
	return nil
}

// foldersLosingNoMediaFile returns the folders in which op removes, renames or replaces an entry
// that is named like a .nomedia file.
func foldersLosingNoMediaFile(op catalog.Op) (dirs []catalog.NodeID) {
	if (op.Kind == catalog.Remove || op.Kind == catalog.Move) && strings.EqualFold(op.Name, audience.NoMediaName) {
		dirs = append(dirs, op.Dir)
	}
	if op.Kind == catalog.Move && op.Overwrite && strings.EqualFold(op.ToName, audience.NoMediaName) {
		dirs = append(dirs, op.ToDir)
	}
	return slices.DeleteFunc(dirs, func(dir catalog.NodeID) bool { return dir == catalog.RootNodeID })
}

// personalOwner returns the owner if the space is a personal one, and otherwise "". It also returns
// "" below [audience.NotInPhotosMinFormatLevel], where no folder can be switched off.
func (s raftSpaceStore) personalOwner() (owner ident.AccountID, hasPartner bool, err error) {
	err = s.raftNode.ViewCircleState(func(v circlestate.View) error {
		sp, ok := v.Space(s.Shard())
		if ok && v.IsPersonalSpace(sp) && v.FormatLevel() >= audience.NotInPhotosMinFormatLevel {
			owner = sp.OwnerID
			hasPartner = slices.ContainsFunc(audience.ListGrants(v, sp), func(g audience.Grant) bool { return g.Reason == audience.Partner })
		}
		return nil
	})
	if errors.Is(err, circlestate.ErrNoCircle) {
		return "", false, nil
	}
	return owner, hasPartner, err
}

// switchOffIfMarked sets [audience.NotInPhotosProp] on a folder that only its .nomedia file leaves
// out of Photos.
func (s raftSpaceStore) switchOffIfMarked(ctx context.Context, owner ident.AccountID, node catalog.NodeID) error {
	whole := space.New(space.Config{Store: s, Account: owner})
	dir, err := whole.Locate(ctx, node[:])
	if err != nil || audience.NewPhotoFolder(dir).IsSwitchedOff {
		return err
	}
	marker, err := whole.StatAnyCase(ctx, dir.Path, audience.NoMediaName)
	if err != nil || !audience.IsNoMediaFile(marker, owner) {
		return err
	}
	_, err = whole.SetProps(ctx, dir.Path, map[string][]byte{audience.NotInPhotosProp: []byte("1")}, space.WriteOptions{})
	return err
}
