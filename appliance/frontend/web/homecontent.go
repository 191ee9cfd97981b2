package web

import (
	"context"
	"errors"
	"net/url"
	"path"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/frontend/web/user/albumsui"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/photosui"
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

// These limits say how many photos the home page shows: the newest ones, and those from this week
// in earlier years.
const (
	maxNewestPhotos           = 24
	maxPhotosFromEarlierYears = 8
)

// homeContent is what the home page shows of a user's own photos and files, and of what others
// share with the user.
type homeContent struct {
	photosui.PhotoSummary
	UnavailableText    string // explains why there is no content yet
	IsSpaceLost        bool   // the user's space is lost, so nothing can be added either
	RecentFiles        []recentFileRow
	Onboarding         *onboardingChecklist
	OfferEmergencyCard bool // offer to print a card that says whom to contact if the user's box is lost
	SharedAlbums       albumsui.SharedAlbums
	Sites              []filesui.SiteLink
}

// recentFileRow is one file in the home page's list of recently changed files.
type recentFileRow struct{ Name, URL, Kind, FolderName, ModifiedAt string }

func (q *request) loadHomeContent(timeout time.Duration) homeContent {
	t := q.loadOwnContent(timeout)
	if q.features.AlbumPages != nil {
		t.SharedAlbums = q.features.AlbumPages.SharedWithUser(q.Request)
	}
	if q.features.SitePages != nil {
		t.Sites = q.features.SitePages.HomePageSites(q.Request)
	}
	return t
}

// orphanedAlbumCards returns a card that asks a keeper about albums that have no members left.
func (q *request) orphanedAlbumCards() []actionCard {
	if q.features.AlbumPages == nil {
		return nil
	}
	if ask, ok := q.features.AlbumPages.PromptForOrphanedAlbums(q.Request); ok {
		return []actionCard{{Key: "orphans", Head: ask.Heading, Text: ask.Text, Path: ask.Path, Button: q.Translate("deed.answer")}}
	}
	return nil
}

// loadOwnContent loads the user's own photos, recent files and onboarding checklist. It waits at
// most timeout for the user's space.
func (q *request) loadOwnContent(timeout time.Duration) (t homeContent) {
	if reason := q.checkOwnSpaceLost(); reason != nil { // check first, or cached content would be shown for a space that no house has any more
		return q.unavailableContent(reason)
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), timeout)
	defer cancel()
	fs, err := q.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return q.unavailableContent(err)
	}
	if t.PhotoSummary, err = q.recentPhotos.GetOrLoad(ctx, fs, q.photoOverviewLoader()); err != nil {
		return q.unavailableContent(err)
	}
	files, err := q.recentFiles.GetOrLoad(ctx, fs, recent.LoadFiles)
	switch {
	case err != nil && t.Count == 0:
		return q.unavailableContent(err)
	case err != nil:
		return t
	}
	for _, info := range files.Newest {
		t.RecentFiles = append(t.RecentFiles, q.newRecentFileRow(info))
	}
	b := q.loadOnboardingProgress(t)
	b.AppConnected = files.RootFolder.Props[space.AppUploadedProp] != nil
	t.Onboarding = b.checklist(q.Translator)
	t.OfferEmergencyCard = t.Onboarding == nil && b.HasSecondHouse && !b.StorageAtRisk && files.RootFolder.Props[emergencyCardOfferAnsweredProp] == nil
	return t
}

// photoOverviewLoader returns a function that loads the user's photo overview. The function may
// outlive the request, so it uses a copy of the request that has no response writer.
func (q *request) photoOverviewLoader() recent.LoadFunc[photosui.PhotoSummary] {
	detached, pages := *q.Request, q.features.PhotoPages
	detached.W, detached.R = nil, q.R.WithContext(q.R.Context())
	return func(ctx context.Context, _ *space.FS) (photosui.PhotoSummary, error) {
		detached.R = detached.R.WithContext(ctx)
		return pages.LoadSummary(&detached, maxNewestPhotos, maxPhotosFromEarlierYears)
	}
}

func (q *request) loadOnboardingProgress(t homeContent) onboardingProgress {
	b := onboardingProgress{PhotoCount: t.Count, HasNonPhotoFiles: len(t.RecentFiles) > 0, IsKeeper: q.IsKeeper(), HasSecondHouse: len(q.cfg.Circle.Roster().ActiveHouses()) > 1}
	if own, err := q.cfg.AccountService.Account(q.UserSession.LoginName); err == nil {
		b.AccountAge = q.cfg.Now().Sub(fromUnixMilli(own.CreatedAt))
	}
	if r, ok := q.statusReport(); ok {
		own, _ := r.SpaceByName(q.UserSession.LoginName)
		b.ReplicatedToTwoHouses, b.StorageAtRisk = r.WasEverReplicated(q.UserSession.LoginName), q.isOutOfCircle() || len(own.PendingEvictions) > 0 || own.SoleHolderHouse != ""
	}
	return b
}

// checkOwnSpaceLost returns the reason why no house of the circle has the current user's files, or
// nil if a house has them.
func (q *request) checkOwnSpaceLost() error {
	r, _ := q.statusReport() // on error, the empty report has no spaces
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
		return homeContent{UnavailableText: q.Translate("behind.home")}
	}
	if errors.Is(reason, space.ErrSpaceLost) {
		return homeContent{UnavailableText: q.Translate("going.home"), IsSpaceLost: true}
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
