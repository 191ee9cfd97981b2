package trash

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// AffectedAlbum is an album or a site that the person may see, and that shows some of the same.
type AffectedAlbum struct {
	Key, Title string
	// Removable are the files there that the person may take out, Theirs the others.
	Removable, NotRemovable []space.Info
	// SearchFailed says that it could not be looked through.
	SearchFailed bool

	space circlestate.Space
}

// AffectedLink is a link into a space for which the person cares, by which some of the same is seen.
type AffectedLink struct {
	Key        string
	TargetName string // the name of the album, folder or file
	CreatedAt  time.Time
	// TargetsPurgedItem says that it leads to what is removed for good, and ends with it.
	TargetsPurgedItem bool

	revokeCommand circlestate.DropLink
}

// findReferences fills in the albums and links that show some of the contents.
func (t Purger) findReferences(ctx context.Context, q *PurgePreview, contents []manifest.Fingerprint) error {
	var searches []*referenceSearch
	wanted, sizes := map[manifest.Fingerprint]bool{}, map[int64]bool{}
	for _, c := range contents {
		wanted[c], sizes[c.Size] = true, c.Size > 0 // empty files are not the same thing
	}
	err := t.Circle.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.SpacesOf(q.user) {
			s := &referenceSearch{preview: q, space: sp, wantedContents: wanted, wantedSizes: sizes, isAlbum: sp.ID != q.space.ID && !v.IsPersonalSpace(sp)}
			if sp.PermissionOf(q.user) == circlestate.PermissionManage {
				s.links = slices.DeleteFunc(v.ShareLinks(sp.ID), func(l circlestate.ShareLink) bool { return !l.AllowView || l.IsExpired(t.Now().UnixMilli()) })
			}
			if sp.DeletedAt == 0 && (s.isAlbum || len(s.links) > 0) {
				searches = append(searches, s)
			}
		}
		return nil
	})
	for _, s := range searches {
		s.run(ctx, t.OpenStore(s.space))
	}
	return err
}

// referenceSearch goes through one space.
type referenceSearch struct {
	preview        *PurgePreview
	space          circlestate.Space
	isAlbum        bool
	links          []circlestate.ShareLink
	wantedContents map[manifest.Fingerprint]bool
	wantedSizes    map[int64]bool // of the wanted: a list has no contents

	store  Store
	fs     *space.FS
	result AffectedAlbum
}

func (s *referenceSearch) run(ctx context.Context, store Store) {
	s.store, s.fs = store, space.New(space.Config{Store: store, Account: s.preview.user})
	s.result = AffectedAlbum{Key: s.space.Name, Title: cmp.Or(s.space.Title, s.space.Name), space: s.space}
	matches := s.visit(ctx, space.Info{Path: "/", Name: s.result.Title, IsDir: true})
	if s.isAlbum && matches || s.result.SearchFailed {
		s.preview.Albums = append(s.preview.Albums, s.result)
	}
	if s.space.ID == s.preview.space.ID {
		for _, r := range s.preview.Items {
			s.addLinksTo(r.Entry.Node, r.Entry.Name, true)
		}
	}
}

// visit reports whether a file, or something in a folder, is wanted.
func (s *referenceSearch) visit(ctx context.Context, entry space.Info) (matches bool) {
	switch {
	case entry.IsDir:
		children, err := s.fs.List(ctx, entry.Path)
		s.result.SearchFailed = s.result.SearchFailed || err != nil
		for _, info := range children {
			matches = s.visit(ctx, info) || matches
		}
	case s.wantedSizes[entry.Size]:
		e, err := s.store.Stat(ctx, entry.Path[1:])
		s.result.SearchFailed = s.result.SearchFailed || err != nil
		if matches = err == nil && s.wantedContents[e.Content.Fingerprint()]; matches && s.isAlbum {
			s.addMatch(entry)
		}
	}
	if matches {
		s.addLinksTo(entry.NodeID, entry.Name, false)
	}
	return matches
}

func (s *referenceSearch) addMatch(file space.Info) {
	if permission := s.space.PermissionOf(s.preview.user); permission == circlestate.PermissionManage || permission == circlestate.PermissionAdd && file.Author == s.preview.user {
		s.result.Removable = append(s.result.Removable, file)
	} else {
		s.result.NotRemovable = append(s.result.NotRemovable, file)
	}
}

func (s *referenceSearch) addLinksTo(node catalog.NodeID, name string, targetsPurgedItem bool) {
	for _, l := range s.links {
		if l.Node == node {
			s.preview.Links = append(s.preview.Links, AffectedLink{
				Key: fmt.Sprintf("link/%x", l.Hash[:8]), TargetName: name, CreatedAt: time.UnixMilli(l.Created), TargetsPurgedItem: targetsPurgedItem,
				revokeCommand: circlestate.DropLink{Space: l.Space, Hash: l.Hash},
			})
		}
	}
}

// purgeFromAlbum removes a person's files from an album, for good.
func (t Purger) purgeFromAlbum(ctx context.Context, user ident.AccountID, a AffectedAlbum) error {
	store, removedNodes := t.OpenStore(a.space), map[catalog.NodeID]bool{}
	fs := space.New(space.Config{Store: store, Account: user})
	_, errs := space.WriteConcurrently(a.Removable, func(file space.Info) (space.WriteResult, error) {
		return fs.Remove(ctx, file.Path, space.WriteOptions{IfMatch: []string{file.ETag()}})
	})
	for i, file := range a.Removable {
		if errs[i] != nil {
			return errs[i]
		}
		removedNodes[file.NodeID] = true
	}
	rows, err := listTrash(ctx, store, func(n catalog.NodeID) bool { return removedNodes[n] })
	if err != nil {
		return err
	}
	return purgeItems(ctx, store, user, rows)
}

func (t Purger) revokeLink(ctx context.Context, l AffectedLink) error {
	out, err := t.Circle.ProposeCommand(ctx, circlestate.Command{DropLink: &l.revokeCommand})
	if err != nil {
		return fmt.Errorf("end link: %w: %w", space.ErrTooFewHouses, err)
	}
	if out.Code != circlestate.Done {
		return fmt.Errorf("end link: %s", out.Code)
	}
	return nil
}
