package spaceprovider

import (
	"context"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
)

var (
	_ album.MemberTrashLister = localContentStore{}
	_ album.ChangeLister      = localContentStore{}
	_ album.ChangeLister      = folderStore{}

	_ album.OwnTrashedFileLister = folderStore{}
)

// ListTrashFor implements [album.MemberTrashLister].
func (s raftSpaceStore) ListTrashFor(ctx context.Context, r catalog.TrashReader, from string, limit int) ([]catalog.TrashEntry, error) {
	list, err := s.Space.ListTrashFor(ctx, r, from, limit)
	return list, s.translateError(err)
}

// ListChanges implements [album.ChangeLister] for a whole space.
func (s raftSpaceStore) ListChanges(ctx context.Context) ([]catalog.Change, error) {
	scope := catalog.Scope{HiddenProp: photometa.VisibilityProp, VisibleValue: string(photometa.FormatVisibility(photometa.Archived))}
	list, err := s.Folder(scope).ListChanges(ctx)
	return list, s.translateError(err)
}

// ListChanges implements [album.ChangeLister].
func (s folderStore) ListChanges(ctx context.Context) ([]catalog.Change, error) {
	list, err := s.folder.ListChanges(ctx)
	return list, s.whole.translateError(err)
}

// ListOwnTrashedFiles implements [album.OwnTrashedFileLister].
func (s folderStore) ListOwnTrashedFiles(ctx context.Context, after catalog.SearchResult, limit int) ([]catalog.SearchResult, error) {
	list, err := s.folder.ListOwnTrashedFiles(ctx, after, limit)
	return stripResults(list), s.whole.translateError(err)
}
