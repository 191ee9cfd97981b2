package activity

import (
	"cmp"
	"fmt"
	"hash/crc32"

	"redhen/appliance/feature/albums/album"
	"redhen/raftnode/fsm/circlestate"
)

// newLostAccessEntry returns the entry that tells a user of an album or a share that they have lost.
func newLostAccessEntry(loss circlestate.LostAccess) Entry {
	g := Group{
		Kind:              album.EventLoseAccess,
		EventCount:        1,
		key:               crc32.ChecksumIEEE(fmt.Appendf(nil, "%d %d %d", uint64(loss.ID), album.EventLoseAccess, loss.Time)),
		newestEventMillis: loss.Time,
		actor:             cmp.Or(loss.Actor, loss.OwnerID),
	}
	return Entry{Group: g, Album: album.Album{Title: loss.Title, IsSharedFolder: !loss.IsAlbum && !loss.IsLibrary}, loss: loss}
}

// lossMessageKey returns the key of the message for a deletion, a move or lost access. It returns ""
// for other entries. No such message names a file or a destination.
func (e Entry) lossMessageKey() string {
	switch e.Kind {
	case album.EventLoseAccess:
		return lostAccessMessageKey(e.loss)
	case album.EventDelete:
		if !e.hasNonMediaFiles && !e.Album.IsSharedFolder {
			return "activity.deleted.photos"
		}
		return e.fileOrFolderKey("activity.deleted", "activity.deleted.folder")
	case album.EventRename:
		return e.fileOrFolderKey("activity.renamed", "activity.renamed.folder")
	case album.EventMove:
		return e.fileOrFolderKey("activity.moved", "activity.moved.folder")
	case album.EventMoveOut:
		return e.fileOrFolderKey("activity.moved-out", "activity.moved-out.folder")
	}
	return ""
}

func (e Entry) fileOrFolderKey(items, oneFolder string) string {
	if e.hasFolders && e.EventCount == 1 {
		return oneFolder
	}
	return items
}

func lostAccessMessageKey(loss circlestate.LostAccess) string {
	switch {
	case loss.IsLibrary:
		return "activity.unshared.library"
	case !loss.WasDeleted:
		return "activity.unshared"
	case loss.Actor == "": // a member of an enclosing folder may have deleted it
		return "activity.share-deleted"
	}
	return "activity.share-deleted.by"
}

// lossURL returns the page for a deletion, a move or lost access. It returns "" for other entries,
// and for a single moved file that the reader can open.
func (e Entry) lossURL() string {
	switch {
	case e.Kind == album.EventLoseAccess:
		return "/shared"
	case !e.Kind.IsRemovalOrMove(), e.EventCount == 1 && e.FilePath != "":
		return ""
	case e.Album.IsSharedFolder || e.hasNonMediaFiles:
		return "/files/" + e.Album.SpaceName
	}
	return "/albums/" + e.Album.SpaceName
}
