package activity

import (
	"cmp"
	"fmt"
	"net/url"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Entry is one line of a user's activity, such as "Ben added 12 photos to Summer".
type Entry struct {
	Group
	// One of Album, Collection and IsLibrary is set.
	Album      album.Album
	Collection SharedCollection
	IsLibrary  bool
	// ActorName is the display name of the user or guest who acted.
	ActorName string
	// IsUploadViaReadersLink is true if a guest uploaded through a link of the user who reads the entry.
	IsUploadViaReadersLink bool
	// Time is when the newest event happened. It is never in the future, and is zero if the clock of
	// the box that accepted the event was obviously wrong.
	Time     time.Time
	IsUnread bool

	// albumID is set if Album is an album or a folder share.
	albumID ident.ShardID
	// guestFolder is set for uploads to a file request. Album then describes the request.
	guestFolder string
	// loss is set for [album.EventLoseAccess]. Album then has only a title.
	loss circlestate.LostAccess
	// isAddition is true if the actor has added the reader's photos to an album. Album is then zero.
	isAddition bool
	// otherAlbum is set instead of Album for an album that has photos of the reader, and that the entry
	// must not name.
	otherAlbum ident.ShardID
}

// VersionKey identifies the entry in its current state. It changes when the entry gains an event.
func (e Entry) VersionKey() string {
	return fmt.Sprint("activity ", e.key, e.EventCount, e.newestEventMillis)
}

// Describe returns the sentence that says what happened, without a full stop.
func (e Entry) Describe(tr *i18n.Translator) string {
	return tr.Translate(cmp.Or(e.lossMessageKey(), e.messageKey()), "name", e.ActorName, "title", cmp.Or(e.Collection.Title, e.Album.Title), "n", e.EventCount)
}

func (e Entry) messageKey() string {
	switch {
	case e.isAddition:
		return "activity.added.yours"
	case e.Kind == album.EventEditorLink:
		return "activity.editor-link"
	case e.Kind == album.EventNewReader && e.otherAlbum != 0:
		return "activity.new-readers.other-album"
	case e.Kind == album.EventNewReader:
		return "activity.new-readers"
	case e.Kind == album.EventNewLink && e.otherAlbum != 0:
		return "activity.new-link.other-album"
	case e.Kind == album.EventNewLink:
		return "activity.new-link"
	case e.IsLibrary:
		return "activity.shared.library"
	case e.IsCollection():
		return e.Collection.Kind.MessageKey
	case e.Kind == album.EventShare && e.Album.IsSharedFile():
		return "activity.shared.file"
	case (e.Kind == album.EventAddFile || e.Kind == album.EventUpdateFile) && e.Album.IsSharedFile():
		return "activity.updated.file"
	case e.Kind == album.EventShare && e.Album.IsSharedFolder:
		return "activity.shared.folder"
	case e.Kind == album.EventShare:
		return "activity.shared.album"
	case e.Kind == album.EventComment:
		return "activity.commented"
	case e.Kind == album.EventHeart:
		return "activity.liked"
	case e.Kind == album.EventUpdateFile:
		return "activity.updated"
	case e.IsUploadViaReadersLink && e.hasNonMediaFiles:
		return "activity.uploaded.files"
	case e.IsUploadViaReadersLink:
		return "activity.uploaded"
	case e.hasNonMediaFiles:
		return "activity.added.files"
	}
	return "activity.added.photos"
}

// URL returns the path of the web page that shows what the entry is about.
func (e Entry) URL() string {
	isPhoto := photometa.IsPhotoOrVideo(e.FilePath)
	switch {
	case e.lossURL() != "":
		return e.lossURL()
	case e.otherAlbum != 0:
		return AddedPhotosURL
	case e.Kind == album.EventEditorLink:
		return "/links"
	case e.Kind == album.EventNewReader, e.Kind == album.EventNewLink:
		return "/albums/" + e.Album.SpaceName + "/people"
	case e.guestFolder != "":
		return (&url.URL{Path: "/files/" + e.Album.SpaceName + e.guestFolder}).EscapedPath()
	case e.IsLibrary:
		return "/photos?with=" + string(e.actor)
	case e.IsCollection():
		return e.Collection.Kind.URL
	case e.Kind == album.EventComment && isPhoto:
		return e.fileURL("/photo/") + "?talk="
	case e.Kind != album.EventShare && isPhoto && (e.EventCount == 1 || e.Kind == album.EventHeart):
		return e.fileURL("/photo/")
	case e.Kind != album.EventShare && e.EventCount == 1:
		return e.fileURL("/files/")
	case e.Album.IsSharedFolder || e.hasNonMediaFiles:
		return "/files/" + e.Album.SpaceName
	}
	return "/albums/" + e.Album.SpaceName
}

// ThumbnailURL returns the path of a thumbnail for the entry, or "" if it concerns no photo.
func (e Entry) ThumbnailURL() string {
	if !photometa.IsPhotoOrVideo(e.FilePath) {
		return ""
	}
	return e.fileURL("/print/")
}

func (e Entry) fileURL(prefix string) string {
	return (&url.URL{Path: prefix + e.Album.SpaceName + e.FilePath}).EscapedPath()
}
