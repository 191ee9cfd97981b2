package activity

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/audience"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const (
	// maxCommentExcerptsPerAlbum is the number of an album's newest comments whose text is read.
	maxCommentExcerptsPerAlbum = 50
	// maxExcerptLength is the length of the excerpt of a comment, in characters.
	maxExcerptLength = 140
)

// Group holds the events of one kind that one person caused in one album on one day (UTC). Each
// comment and each share is a group of its own.
type Group struct {
	Kind album.EventKind
	// EventCount is the number of events. A Live Photo, or a photo with its raw file, counts once.
	EventCount int
	// FilePath is the file of the newest event, or of the newest one that concerns a photo. For a share
	// it is the album's newest photo, if there is one.
	FilePath string
	// CommentExcerpt is the beginning of a comment, in one line. It is empty for old comments.
	CommentExcerpt string

	key               uint32 // identifies the group at every box
	newestEventMillis int64  // time of the newest event, in Unix milliseconds
	actor             ident.AccountID
	recipient         ident.AccountID // set if the group concerns only this user
	guestName         string          // set if a guest uploaded the files through a share link; actor is then the user who hosts that link
	commentID         string
	hasNonMediaFiles  bool // some file is neither a photo nor a video
	hasFolders        bool // a folder was deleted or moved
}

// newGroup returns the empty group to which an event belongs.
func newGroup(albumID ident.ShardID, e album.Event) Group {
	g := Group{Kind: e.Kind, actor: e.Actor, recipient: e.Recipient, commentID: e.CommentID, newestEventMillis: e.UnixMilli}
	if e.Kind == album.EventAddFile {
		g.guestName = audience.CleanGuestName(string(e.FileProps[sharelink.GuestNameProp]))
	}
	id := strconv.AppendUint(make([]byte, 0, 24), uint64(albumID), 10)
	id = strconv.AppendInt(append(id, ' '), int64(e.Kind), 10)
	if e.Kind != album.EventShare {
		id = fmt.Appendf(id, " %s %d %s/%s", e.Actor, e.UnixMilli/(24*time.Hour).Milliseconds(), g.guestName, e.CommentID)
	}
	g.key = crc32.ChecksumIEEE(append(id, e.Recipient...))
	return g
}

// groupBuilder collects the events of one group.
type groupBuilder struct {
	Group
	lastPath        string // the file of the previous event
	pathEventMillis int64  // the time of the event that set Path
}

func (b *groupBuilder) add(e album.Event) {
	if e.Kind.IsRemovalOrMove() {
		b.addRemovalOrMove(e)
		return
	}
	isPhoto := photometa.IsPhotoOrVideo(e.FilePath)
	switch {
	case e.Kind == album.EventAddFile && arePartsOfSamePhoto(b.lastPath, e.FilePath):
		if b.FilePath == b.lastPath && photometa.KindOf(e.FilePath) == photometa.StillPhoto {
			b.FilePath = e.FilePath
		}
	default:
		b.EventCount++
		if hasPhoto := photometa.IsPhotoOrVideo(b.FilePath); b.FilePath == "" || isPhoto && !hasPhoto || isPhoto == hasPhoto && e.UnixMilli > b.pathEventMillis {
			b.FilePath, b.pathEventMillis = e.FilePath, e.UnixMilli
		}
	}
	b.lastPath, b.newestEventMillis, b.hasNonMediaFiles = e.FilePath, max(b.newestEventMillis, e.UnixMilli), b.hasNonMediaFiles || !isPhoto
}

// addRemovalOrMove is like add for an item whose former path must not become that of the group.
func (b *groupBuilder) addRemovalOrMove(e album.Event) {
	if !arePartsOfSamePhoto(b.lastPath, e.FormerPath) {
		b.EventCount++
	}
	if !e.IsDir {
		b.FilePath = cmp.Or(b.FilePath, e.FilePath)
	}
	b.lastPath = e.FormerPath
	b.newestEventMillis = max(b.newestEventMillis, e.UnixMilli)
	b.hasFolders = b.hasFolders || e.IsDir
	b.hasNonMediaFiles = b.hasNonMediaFiles || e.IsDir || !photometa.IsPhotoOrVideo(e.FormerPath)
}

// arePartsOfSamePhoto reports whether two files are parts of one photo, such as IMG_1.HEIC and IMG_1.MOV.
func arePartsOfSamePhoto(a, b string) bool {
	kindA, kindB := photometa.KindOf(a), photometa.KindOf(b)
	return kindA != kindB && kindA != photometa.NotMedia && kindB != photometa.NotMedia &&
		path.Dir(a) == path.Dir(b) && photometa.Stem(path.Base(a)) == photometa.Stem(path.Base(b))
}

// albumActivity is the immutable activity of one album, for all its members.
type albumActivity struct {
	digest              catalog.Digest
	eventGroups         []Group                         // all events except those of sharing the album with a user
	shareEventsByMember map[ident.AccountID]album.Event // the event in which the album was shared with each member
	coverPhotoPath      string                          // the photo that was added last
}

// eventSource is the part of [album.EventSource] from which activity is read.
type eventSource interface {
	ForEach(context.Context, func(album.Event)) error
	CommentText(ctx context.Context, id string) (string, error)
}

// readAlbumActivity groups the events of an album and keeps the newest limit groups. It reuses the
// excerpts of old, which may be nil.
func readAlbumActivity(ctx context.Context, id ident.ShardID, source eventSource, limit int, old *albumActivity) (*albumActivity, error) {
	a, builders := &albumActivity{shareEventsByMember: map[ident.AccountID]album.Event{}}, map[uint32]*groupBuilder{}
	var coverTime int64
	err := source.ForEach(ctx, func(e album.Event) {
		if e.Kind == album.EventShare {
			a.shareEventsByMember[e.NewMember] = e
			return
		}
		if e.Kind == album.EventAddFile && e.UnixMilli >= coverTime && photometa.KindOf(e.FilePath) == photometa.StillPhoto {
			a.coverPhotoPath, coverTime = e.FilePath, e.UnixMilli
		}
		g := newGroup(id, e)
		if builders[g.key] == nil {
			builders[g.key] = &groupBuilder{Group: g}
		}
		builders[g.key].add(e)
	})
	if err != nil {
		return nil, err
	}
	sorted := slices.SortedFunc(maps.Values(builders), func(a, b *groupBuilder) int {
		return cmp.Or(compareForRetention(a.newestEventMillis, b.newestEventMillis), cmp.Compare(a.key, b.key))
	})
	for _, b := range sorted[:min(len(sorted), limit)] {
		a.eventGroups = append(a.eventGroups, b.Group)
	}
	return a, a.loadExcerpts(ctx, source, old)
}

// loadExcerpts sets the Excerpt of the newest comments.
func (a *albumActivity) loadExcerpts(ctx context.Context, source eventSource, old *albumActivity) error {
	known := map[string]string{}
	for _, g := range cmp.Or(old, &albumActivity{}).eventGroups {
		known[g.commentID] = g.CommentExcerpt
	}
	for i, left := 0, maxCommentExcerptsPerAlbum; i < len(a.eventGroups) && left > 0; i++ {
		g := &a.eventGroups[i]
		if g.Kind != album.EventComment {
			continue
		}
		if left, g.CommentExcerpt = left-1, known[g.commentID]; g.CommentExcerpt != "" {
			continue
		}
		text, err := source.CommentText(ctx, g.commentID)
		if err != nil {
			return fmt.Errorf("read comment: %w", err)
		}
		g.CommentExcerpt = excerpt(text)
	}
	return nil
}

func excerpt(text string) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) > maxExcerptLength {
		return string(runes[:maxExcerptLength-1]) + "…"
	}
	return string(runes)
}
