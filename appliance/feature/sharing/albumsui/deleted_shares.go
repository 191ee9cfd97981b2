package albumsui

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
)

const (
	// maxListedDeletedFiles is the number of files that the page lists for each deleted folder.
	maxListedDeletedFiles = 200
	// deletedShareTimeout limits how long the page waits for each folder.
	deletedShareTimeout = 10 * time.Second
)

// deletedShareSection is one folder on the page of the user's files in deleted shared folders.
type deletedShareSection struct {
	SpaceName, Title string
	// Destination is the folder of the user's own files that gets the files. ReaderNotes say who else
	// can see that folder.
	Destination string
	ReaderNotes []string
	Files       []deletedShareFile
	HasMore     bool
	ErrorText   string // set instead of the other fields if the folder could not be read
}

type deletedShareFile struct{ ID, Path string }

// handleDeletedSharesPage lists the user's own files in the shared folders that are in the trash.
func (pr *pageRequest) handleDeletedSharesPage() error {
	shares, err := pr.albums.ListDeletedShares(pr.UserSession.Account)
	if err != nil {
		return err
	}
	var body []deletedShareSection
	for _, share := range shares {
		section := pr.describeDeletedShare(share)
		if len(section.Files) > 0 || section.ErrorText != "" {
			body = append(body, section)
		}
	}
	return pr.Render("deleted-shares", page.Page{Title: pr.Translate("deleted-share.title"), ActiveTab: "shared", Body: body, ExtraStylesheet: "albums.css"})
}

func (pr *pageRequest) describeDeletedShare(share album.DeletedShare) deletedShareSection {
	ctx, cancel := context.WithTimeout(pr.R.Context(), deletedShareTimeout)
	defer cancel()
	section := deletedShareSection{SpaceName: share.SpaceName, Title: share.Title, Destination: pr.restoredFolderName(share)}
	err := share.ForEachFile(ctx, func(file catalog.SearchResult) bool {
		section.HasMore = len(section.Files) == maxListedDeletedFiles
		if !section.HasMore {
			section.Files = append(section.Files, deletedShareFile{file.Entry.Node.String(), file.Path[1:]})
		}
		return !section.HasMore
	})
	switch {
	case errors.Is(err, space.ErrBoxOutdated):
		return deletedShareSection{ErrorText: pr.Translate("deleted-share.outdated")}
	case err != nil:
		return deletedShareSection{ErrorText: pr.Translate("deleted-share.unavailable")}
	case len(section.Files) > 0:
		section.ReaderNotes = pr.photoPages.FilePages.DescribeUploadReaders(pr.Request, section.Destination)
	}
	return section
}

func (pr *pageRequest) restoredFolderName(share album.DeletedShare) string {
	return album.FolderNameForTitle(pr.Translate("deleted-share.folder", "title", share.Title))
}

// handleRestoreOwnFiles restores the file "pick" of a deleted shared folder, or else all of the
// user's files in it.
func (pr *pageRequest) handleRestoreOwnFiles(f *page.Form) error {
	shares, err := pr.albums.ListDeletedShares(pr.UserSession.Account)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(shares, func(s album.DeletedShare) bool { return s.SpaceName == f.Get("space") })
	if i < 0 {
		return space.ErrNotFound
	}
	dir := "/" + pr.restoredFolderName(shares[i])
	count, err := shares[i].Restore(pr.R.Context(), dir, func(node catalog.NodeID) bool {
		return f.Get("pick") == "" || f.Get("pick") == node.String()
	})
	if err != nil {
		return err
	}
	if count == 0 {
		return space.ErrNotFound
	}
	return pr.RedirectWithMessage(escapePath("/files/"+pr.UserSession.LoginName+dir), pr.Translate("selection.undone", "n", count))
}
