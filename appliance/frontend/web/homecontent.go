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

// How long things are waited for: by the page, which has the calm line to show, and by its script.
const (
	homePageContentTimeout = 200 * time.Millisecond
	homeLiveContentTimeout = 3 * time.Second
)

// How many photos Home shows.
const (
	maxNewestPhotos = 24
	maxPhotosOfWeek = 8
)

// homeContent is what Home shows of a person's own, and what others show them.
type homeContent struct {
	photosui.PhotoSummary
	UnavailableText    string // why there is nothing yet
	Lost               bool   // and nothing can be added
	Files              []recentFileRow
	Onboarding         *onboardingChecklist
	OfferEmergencyCard bool // of the card for the fridge
	SharedAlbums       albumsui.SharedAlbums
	Sites              []filesui.SiteLink
}

type recentFileRow struct{ Name, URL, Kind, Where, When string }

func (q *request) loadHomeContent(timeout time.Duration) homeContent {
	t := q.loadOwnContent(timeout)
	if q.albumPages != nil {
		t.SharedAlbums = q.albumPages.SharedWithUser(q.Request)
	}
	if q.sitePages != nil {
		t.Sites = q.sitePages.HomePageSites(q.Request)
	}
	return t
}

// orphanedAlbumCards asks a keeper about albums that have nobody left.
func (q *request) orphanedAlbumCards() []actionCard {
	if q.albumPages == nil {
		return nil
	}
	if ask, ok := q.albumPages.PromptForOrphans(q.Request); ok {
		return []actionCard{{Key: "orphans", Head: ask.Heading, Text: ask.Text, Path: ask.Path, Button: q.Translate("deed.answer")}}
	}
	return nil
}

func (q *request) loadOwnContent(timeout time.Duration) (t homeContent) {
	if reason := q.checkOwnSpaceLost(); reason != nil { // what was seen last is remembered, and would be shown
		return q.unavailableContent(reason)
	}
	ctx, cancel := context.WithTimeout(q.R.Context(), timeout)
	defer cancel()
	fs, err := q.cfg.Spaces.Space(ctx, q.User.Account, q.User.LoginName)
	if err != nil {
		return q.unavailableContent(err)
	}
	if t.PhotoSummary, err = q.recentPhotos.ListForUser(ctx, fs, q.photoOverviewLoader()); err != nil {
		return q.unavailableContent(err)
	}
	files, err := q.recentFiles.ListForUser(ctx, fs, recent.LoadFiles)
	switch {
	case err != nil && t.Count == 0:
		return q.unavailableContent(err)
	case err != nil:
		return t
	}
	for _, info := range files.Newest {
		t.Files = append(t.Files, q.newRecentFileRow(info))
	}
	b := q.loadOnboardingProgress(t)
	b.AppConnected = files.RootFolder.Props[space.AppUploadedProp] != nil
	t.Onboarding = b.checklist(q.Translator)
	t.OfferEmergencyCard = t.Onboarding == nil && b.HasSecondHouse && !b.StorageAtRisk && files.RootFolder.Props[cardOfferAnsweredProp] == nil
	return t
}

// photoOverviewLoader goes on when the request has ended, and so has a copy of it that cannot answer.
func (q *request) photoOverviewLoader() recent.LoadFunc[photosui.PhotoSummary] {
	detached, pages := *q.Request, q.photoPages
	detached.W, detached.R = nil, q.R.WithContext(q.R.Context())
	return func(ctx context.Context, _ *space.FS) (photosui.PhotoSummary, error) {
		detached.R = detached.R.WithContext(ctx)
		return pages.LoadSummary(&detached, maxNewestPhotos, maxPhotosOfWeek)
	}
}

func (q *request) loadOnboardingProgress(t homeContent) onboardingProgress {
	b := onboardingProgress{Photos: t.Count, Files: len(t.Files) > 0, Keeper: q.IsKeeper(), HasSecondHouse: len(q.cfg.Circle.Roster().Houses()) > 1}
	if own, err := q.cfg.Circle.Account(q.User.LoginName); err == nil {
		b.Age = q.cfg.Now().Sub(fromUnixMilli(own.Created))
	}
	if r, ok := q.statusReport(); ok {
		own, _ := r.SpaceByName(q.User.LoginName)
		b.ReplicatedToTwoHouses, b.StorageAtRisk = r.WasEverReplicated(q.User.LoginName), q.isOutOfCircle() || len(own.Evictions) > 0 || own.LastHouse != ""
	}
	return b
}

// checkOwnSpaceLost says why no house of the circle has the files of whoever looks; nil if one has.
func (q *request) checkOwnSpaceLost() error {
	r, _ := q.statusReport() // an empty one has no spaces
	switch s, _ := r.SpaceByName(q.User.LoginName); {
	case len(s.OtherSideHouses) > 0:
		return space.ErrSpaceLeftInSplit
	case s.Lost:
		return space.ErrSpaceLost
	}
	return nil
}

func (q *request) unavailableContent(reason error) homeContent {
	if errors.Is(reason, context.DeadlineExceeded) {
		return homeContent{UnavailableText: q.Translate("home.coming")}
	}
	if errors.Is(reason, space.ErrSpaceLeftInSplit) {
		return homeContent{UnavailableText: q.Translate("behind.home")}
	}
	if errors.Is(reason, space.ErrSpaceLost) {
		return homeContent{UnavailableText: q.Translate("going.home"), Lost: true}
	}
	return homeContent{UnavailableText: q.Translate("home.away")}
}

func (q *request) newRecentFileRow(info space.Info) recentFileRow {
	k, _ := filetype.FromName(info.Name)
	at := url.URL{Path: path.Join("/files", q.User.LoginName, info.Path)}
	dir, _ := space.Split(info.Path)
	_, folder := space.Split(dir)
	changed := info.ModTime
	if changed.IsZero() {
		changed = info.Created
	}
	return recentFileRow{collation.DisplayName(info.Name), at.EscapedPath(), string(k.Category), collation.DisplayName(folder), q.FormatTime(changed)}
}
