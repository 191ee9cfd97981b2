package web

import (
	"context"
	"errors"
	"net/url"
	"path"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/health/status"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// These timeouts limit the wait for a user's photos and files. homePageContentTimeout applies to
// the home page itself, which must show the status summary promptly. homeLiveContentTimeout applies
// to the live updates that the page's script requests.
const (
	homePageContentTimeout = 200 * time.Millisecond
	homeLiveContentTimeout = 3 * time.Second
)

// homeContent is what the home page shows below the status: the user's photos, or, if there are
// none, recent files and what others share with the user.
type homeContent struct {
	page.HomePhotos
	UnavailableText    string // explains why there is no content yet
	IsSpaceLost        bool   // the user's space is lost, so nothing can be added either
	RecentFiles        []recentFileRow
	Checklist          *setupChecklist // nil if there is none to show
	SuggestsOnlyAtHome bool            // suggest the setting "Password only at home"
	Shared, Links      []page.Part     // of the slots [page.SlotHomeShared] and [page.SlotHomeLinks]
}

// recentFileRow is one file in the home page's list of recently changed files.
type recentFileRow struct{ Name, URL, Kind, FolderName, ModifiedAt string }

// loadHomeContent loads the content of the home page, including the photos if they are nil. It
// waits at most timeout for the user's space.
func (q *request) loadHomeContent(r status.Report, photos *page.HomePhotos, timeout time.Duration) homeContent {
	t, files := q.loadOwnContent(r, photos, timeout)
	if t.PhotoCount == 0 {
		t.Shared = q.featureRoutes.parts(q.Request, page.SlotHomeShared)
		t.Links = q.featureRoutes.parts(q.Request, page.SlotHomeLinks)
	}
	if files != nil {
		t.Checklist = q.loadSetupProgress(r, t, *files).checklist(q.Translator)
		t.SuggestsOnlyAtHome = q.suggestsOnlyAtHome(*files)
	}
	return t
}

// loadOwnContent loads the user's own photos and recent files. files is nil if the latter are not
// available yet.
func (q *request) loadOwnContent(r status.Report, photos *page.HomePhotos, timeout time.Duration) (t homeContent, files *recent.Files) {
	if reason := q.checkOwnSpaceLost(r); reason != nil { // check first, or cached content would be shown for a space that no house has any more
		return q.unavailableContent(reason), nil
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), timeout)
	defer cancel()
	fs, err := q.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	switch gallery := q.featureRoutes.gallery(); {
	case photos != nil:
		t.HomePhotos = *photos
		q.recentPhotos.InvalidateUser(q.UserSession.Account) // a live update must not bring back older photos
	case err == nil && gallery != nil:
		t.HomePhotos, err = q.recentPhotos.GetOrLoad(ctx, fs, q.photoOverviewLoader(gallery))
	}
	var loaded recent.Files
	if err == nil && t.PhotoCount > 0 { // the page then shows no other files
		loaded, err = q.rootFolders.GetOrLoad(ctx, fs, recent.LoadRootFolder)
	} else if err == nil {
		loaded, err = q.recentFiles.GetOrLoad(ctx, fs, recent.LoadFiles)
	}
	switch {
	case err != nil && t.PhotoCount == 0:
		return q.unavailableContent(err), nil
	case err != nil:
		return t, nil
	case t.PhotoCount == 0:
		for _, info := range loaded.NewestFiles {
			t.RecentFiles = append(t.RecentFiles, q.newRecentFileRow(info))
		}
	}
	return t, &loaded
}

// photoOverviewLoader returns a function that loads the user's photo overview. The function may
// outlive the request, so it uses a copy of the request that has no response writer.
func (q *request) photoOverviewLoader(gallery page.Gallery) recent.LoadFunc[page.HomePhotos] {
	detached := *q.Request
	detached.W, detached.R = nil, q.R.WithContext(q.R.Context())
	return func(ctx context.Context, _ *space.FS) (page.HomePhotos, error) {
		detached.R = detached.R.WithContext(ctx)
		return gallery.LoadHomePhotos(&detached)
	}
}

// checkOwnSpaceLost returns the reason why no house of the circle has the current user's files, or
// nil if a house has them.
func (q *request) checkOwnSpaceLost(r status.Report) error {
	switch s, _ := r.SpaceByName(q.UserSession.LoginName); {
	case len(s.OtherSideHouses) > 0:
		return space.ErrSpaceOnOtherSideOfSplit
	case s.Lost:
		return space.ErrSpaceLost
	}
	return nil
}

// unavailableContent returns content that only explains why the user's files cannot be shown.
func (q *request) unavailableContent(reason error) homeContent {
	if errors.Is(reason, context.DeadlineExceeded) {
		return homeContent{UnavailableText: q.Translate("home.coming")}
	}
	if errors.Is(reason, space.ErrSpaceOnOtherSideOfSplit) {
		return homeContent{UnavailableText: q.Translate("left-behind.home")}
	}
	if errors.Is(reason, space.ErrSpaceLost) {
		return homeContent{UnavailableText: q.Translate("eviction.home"), IsSpaceLost: true}
	}
	return homeContent{UnavailableText: q.Translate("home.away")}
}

func (q *request) newRecentFileRow(info space.Info) recentFileRow {
	k, _ := filetype.FromName(info.Name)
	at := url.URL{Path: path.Join("/files", q.UserSession.LoginName, info.Path)}
	dir, _ := space.Split(info.Path)
	_, folder := space.Split(dir)
	changed := info.ModTime
	if changed.IsZero() {
		changed = info.CreatedAt
	}
	return recentFileRow{collation.DisplayName(info.Name), at.EscapedPath(), string(k.Category), collation.DisplayName(folder), q.FormatTime(changed)}
}
