package photosui

import (
	"errors"
	"net/url"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/circlestate"
)

// discussionData is the template data for the likes (hearts) and comments of a photo in an album.
type discussionData struct {
	URL, LiveUpdateURL string
	CaptionText        string // the photo's caption
	LikesText          string // says who liked the photo
	Comments           []commentEntry
	OmittedCount       int // the number of older comments that are not shown
	LatestComment      *commentEntry
	IsUnavailable      bool // the likes and comments cannot be read at the moment
	likedByUser        bool // the requesting user has liked the photo

	// The remaining fields describe the comment form.
	IsExpanded           bool
	DraftText            string
	FormRenderedAtMillis int64 // when the form was rendered, in Unix milliseconds
	MaxCommentLength     int
}

type commentEntry struct {
	album.Comment
	AuthorName, TimeText string
}

// rejectedComment is the text of a comment that was not accepted. It is kept so that the form can
// show it again.
type rejectedComment string

// addSharingData fills in the fields of b that concern sharing the photo ph: its caption and Info
// sheet, the URLs that copy it into or out of an album, who added it, and its likes and comments.
func (v *request) addSharingData(o *photolib.Timeline, ph photolib.Photo, b *photoViewerData) error {
	info, err := v.spaceFS.Stat(v.R.Context(), ph.Path)
	if err != nil {
		return err
	}
	b.Info = v.newPhotoInfo(ph, info)
	b.Info.ReadersText = v.describeReaders(o, info)
	b.Info.Albums = v.albumsOf(o, info)
	b.Info.ImportedAlbums = slices.DeleteFunc(b.Info.ImportedAlbums, func(imported searchLink) bool {
		return slices.ContainsFunc(b.Info.Albums, func(a filesui.AlbumLink) bool { return a.Title == imported.Text })
	})
	b.CaptionText, b.ReadOnly = string(info.Props[photometa.CaptionProp]), !v.spaceFS.CanModify(info.Author)
	selectionQuery := "?photos&space=" + url.QueryEscape(v.spaceName) + "&pick=" + url.QueryEscape(ph.Path)
	if v.Albums != nil && ph.Visibility != photometa.Hidden && (v.album == nil || v.album.UserPermission == circlestate.PermissionManage) {
		b.ShareURL, b.AddToAlbumURL = "/share"+selectionQuery, "/share/album"+selectionQuery
	}
	if v.album == nil {
		return nil
	}
	if b.SaveCopyURL = "/albums/keep" + selectionQuery; v.album.Share != nil {
		b.IsInFolderShare, b.AddedBy = true, v.addedByText(info)
		if v.Albums.CanAddOthersPhotos() {
			b.AddToAlbumURL = "/share/album" + selectionQuery
		}
		return nil
	}
	b.Discussion, b.Original = v.loadDiscussion(info), v.loadOriginalActions(ph)
	if !b.ReadOnly {
		b.MoveURL = v.gridURL() + "/move" + selectionQuery
	}
	if info.Author == v.UserSession.Account || v.Albums.CanAddOthersPhotos() {
		b.AddToAlbumURL = "/share/album" + selectionQuery
	}
	if v.album.UserPermission == circlestate.PermissionManage && !v.album.IsSharedFolder {
		b.CoverURL = v.gridURL() + "/cover"
	}
	b.IsFavourite, b.AddedBy = b.Discussion.likedByUser, v.addedByText(info)
	draftText, _ := page.GetFlash[rejectedComment](v.FlashStore, v.UserSession.Account, v.R.URL.Query().Get("talk"))
	b.Discussion.IsExpanded, b.Discussion.DraftText, b.Discussion.FormRenderedAtMillis, b.Discussion.MaxCommentLength = v.R.URL.Query().Has("talk"), string(draftText), v.Now().UnixMilli(), album.MaxCommentLength
	return nil
}

// addedByText returns a line that names who added the file to the album: a guest or an album
// member.
func (v *request) addedByText(info space.Info) string {
	if guest := audience.CleanGuestName(string(info.Props[audience.GuestNameProp])); guest != "" {
		return v.Translate("album.from.guest", "name", guest)
	}
	users, _ := v.Albums.Users() // on error, no name is shown
	if name := users.DisplayNames[info.Author]; name != "" {
		return v.Translate("album.from", "name", name)
	}
	return ""
}

// loadDiscussion reads the likes and comments of a photo. A read error only sets Unavailable, so
// that the photo is still shown.
func (v *request) loadDiscussion(photo space.Info) *discussionData {
	t := &discussionData{URL: v.fileURL("/photo", photo.Path), LiveUpdateURL: v.fileURL("/live/photo", photo.Path), CaptionText: string(photo.Props[photometa.CaptionProp])}
	users, errUsers := v.Albums.Users()
	thread, err := v.Reactions.ForFile(v.R.Context(), v.UserSession.Account, v.spaceName, photo.Path)
	var reactions album.ReactionList
	if err == nil {
		reactions, err = thread.ListReactions(v.R.Context())
	}
	t.IsUnavailable, t.likedByUser = err != nil || errUsers != nil, slices.Contains(reactions.HeartedBy, v.UserSession.Account)
	var names []string
	for _, user := range reactions.HeartedBy {
		names = append(names, users.DisplayNames[user])
	}
	if len(names) > 0 {
		t.LikesText = v.Translate("comments.hearts", "n", len(names), "names", v.Translator.JoinList(names))
	}
	t.OmittedCount = reactions.OmittedCommentCount
	for _, c := range reactions.Comments {
		t.LatestComment = &commentEntry{c, users.DisplayNames[c.AuthorID], v.FormatTime(c.CreatedAt)}
		t.Comments = append(t.Comments, *t.LatestComment)
	}
	return t
}

func (v *request) handleLiveDiscussion() error {
	if v.album == nil {
		return space.ErrNotFound
	}
	return v.ServeLiveFragment("photo", "talk", func() (any, <-chan struct{}, error) {
		changed := v.spaceFS.Changed()
		if _, err := v.FilePages.FindAlbum(v.Request, v.spaceName); err != nil { // access may be revoked while the stream is open
			return nil, nil, err
		}
		info, err := v.spaceFS.Stat(v.R.Context(), v.path)
		if err != nil {
			return nil, nil, err
		}
		return v.loadDiscussion(info), changed, nil
	})
}

// applyReaction adds or removes a like or a comment.
func (v *request) applyReaction(ph photolib.Photo, f *page.Form) error {
	ctx, photoURL := v.R.Context(), v.fileURL("/photo", ph.Path)
	thread, err := v.Reactions.ForFile(ctx, v.UserSession.Account, v.spaceName, ph.Path)
	if err != nil {
		return err
	}
	switch f.Get("what") {
	case "like":
		err = thread.SetHeart(ctx, f.Get("on") == "yes")
	case "unsay":
		photoURL, err = photoURL+"?talk=", thread.DeleteComment(ctx, f.Get("said"))
	default:
		if photoURL, err = photoURL+"?talk=", thread.AddComment(ctx, f.Get("comment"), v.formIssuedAt(f)); err != nil {
			photoURL += v.FlashStore.Put(v.UserSession.Account, rejectedComment(f.Get("comment")), time.Hour)
		}
	}
	switch {
	case err == nil:
		v.Redirect(photoURL)
	case errors.Is(err, album.ErrInvalidComment):
		v.RedirectFlash(photoURL, page.Flash{IsError: true, Text: v.Translate("comments.long", "most", v.Translator.Number(album.MaxCommentLength))})
	case errors.Is(err, album.ErrRateLimited):
		v.RedirectFlash(photoURL, page.Flash{IsError: true, Text: v.Translate("comments.many", "most", album.MaxReactionsPerHour)})
	default:
		v.RedirectFlash(photoURL, page.Flash{IsError: true, Text: space.ExplainErrorIn(v.Translator.WithLinks(), err).String()})
	}
	return nil
}

// formIssuedAt returns the time at which the form was rendered, or the current time if the form has
// no valid time.
func (v *request) formIssuedAt(f *page.Form) time.Time {
	ms, err := strconv.ParseInt(f.Get("begun"), 10, 64)
	if at := time.UnixMilli(ms); err == nil && space.IsValidFileTime(at) {
		return at
	}
	return v.Now()
}
