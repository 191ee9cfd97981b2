package lostfiles

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// A photo that somebody else could see comes back hidden, because it may have been hidden or deleted
// after the backup. Package album has that rule, and lets the photo's owner share it again.

// hiddenSearchTimeout limits how long a page waits to learn whether a user has such photos.
const hiddenSearchTimeout = 2 * time.Second

// propsOfNewFile returns the properties with which a file is added.
func (g *merger) propsOfNewFile(ctx context.Context, files *space.FS, ch change) (map[string][]byte, error) {
	file := space.Info{Path: ch.path, Author: files.Account(), Props: ch.entry.DeadProps}
	visibility, err := g.cfg.Albums.VisibilityFromBackup(ctx, g.offer.context.space, file)
	if visibility == nil {
		return file.Props, err
	}
	props := map[string][]byte{}
	maps.Copy(props, file.Props)
	props[photometa.VisibilityProp] = visibility
	return props, nil
}

// hideBeforeEdit hides a live file, if necessary, before it gets the content of a lost edit.
func (g *merger) hideBeforeEdit(ctx context.Context, files *space.FS, ch change) error {
	file, err := files.Stat(ctx, ch.path)
	if errors.Is(err, space.ErrNotFound) { // the edit is then added as a new file
		return nil
	} else if err != nil {
		return err
	}
	file.Author = files.Account()
	visibility, err := g.cfg.Albums.VisibilityFromBackup(ctx, g.offer.context.space, file)
	if visibility == nil {
		return err
	}
	saved := photometa.ParseVisibility(ch.entry.DeadProps[photometa.VisibilityProp])
	if saved != photometa.Visible {
		visibility = photometa.FormatBroughtBack(saved)
	}
	_, err = files.SetProps(ctx, ch.path, map[string][]byte{photometa.VisibilityProp: visibility}, space.WriteOptions{})
	return err
}

type userInSpace struct {
	user  ident.AccountID
	space ident.ShardID
}

// SpacesWithHiddenPhotos returns the spaces in which photos have come back that wait for a user to
// share them again. It leaves out a space that does not answer at once.
func (m *Manager) SpacesWithHiddenPhotos(ctx context.Context, user ident.AccountID) (list []ident.ShardID) {
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(ctx), hiddenSearchTimeout)
	defer cancel()
	spaces, decided := m.recoveredSpaces()
	for _, id := range spaces {
		key := userInSpace{user, id}
		var isDecided bool
		m.locked(func() { isDecided = decided[key] })
		if isDecided {
			continue
		}
		hasPhotos, isCertain := m.hasHiddenPhotos(ctx, key)
		if hasPhotos {
			list = append(list, id)
		} else if isCertain {
			m.locked(func() { decided[key] = true })
		}
	}
	return list
}

// hasHiddenPhotos looks a second time if it finds none, because this box may lag behind the one that has
// brought the photos back. It does not wait first, so that it also works without a majority.
func (m *Manager) hasHiddenPhotos(ctx context.Context, in userInSpace) (hasPhotos, isCertain bool) {
	photos, err := m.cfg.Albums.ListBroughtBack(ctx, in.user, in.space)
	if len(photos) > 0 || err != nil || m.cfg.Node.Space(in.space).Barrier(ctx) != nil {
		return len(photos) > 0, false
	}
	photos, err = m.cfg.Albums.ListBroughtBack(ctx, in.user, in.space)
	return len(photos) > 0, err == nil
}

// recoveredSpaces returns the spaces to which files may have come back, and the [Manager.decided] that
// belongs to them. It leaves out a space until its recovery has ended.
func (m *Manager) recoveredSpaces() (spaces []ident.ShardID, decided map[userInSpace]bool) {
	var finished []byte
	for _, o := range m.offers() {
		wasAccepted := o.Runner != ""
		if !wasAccepted || o.State == backupapi.RecoveryRunning {
			continue
		}
		spaces = append(spaces, o.Space)
		finished = fmt.Appendln(finished, o.context.target.ID, o.offerKey, o.BackupTime, o.State, o.Result)
	}
	m.locked(func() {
		if m.decided == nil || m.finished != string(finished) {
			m.decided = map[userInSpace]bool{}
			m.finished = string(finished)
		}
		decided = m.decided
	})
	slices.Sort(spaces)
	return slices.Compact(spaces), decided
}
