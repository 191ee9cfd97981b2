// Package filesui serves the pages for users' files: directory listings, a single file with its
// versions, search, uploads, downloads, ZIP archives, the text editor, the trash, and storage usage.
// Files are stored in spaces. A space is a tree of files that belongs to a user, an album or a site.
// Package web authenticates the requests.
package filesui

import (
	"context"
	"embed"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/files/trash"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/lru"
	"redhen/raftnode/fsm/circlestate"
)

// Templates holds the templates and assets of this package.
//
//go:embed templates fragments static
var Templates embed.FS

// SpaceOpener opens the spaces that an account may see.
type SpaceOpener interface {
	// Space returns the account's view of the named space. It returns [space.ErrNotFound] if the
	// account has no space of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// AccountLister lists the accounts of the circle. [circle.Circle] implements it.
type AccountLister interface {
	Accounts() ([]circlestate.Account, error)
}

// StatusReporter reports which houses store files, and which files were purged from the trash to
// free space. monitor.Monitor implements it.
type StatusReporter interface {
	BriefReport(ctx context.Context, spaces ...string) (status.Report, error)
	EarlyPurgeEvents(owner ident.AccountID, in *i18n.Translator, limit int) ([]eventlog.Line, error)
}

// Config holds the dependencies of the file pages. The fields in the first group are required, and
// the others are optional.
type Config struct {
	SpaceOpener   SpaceOpener
	AccountLister AccountLister
	Status        StatusReporter
	TrashPurger   trash.Purger
	Authenticator *account.Authenticator
	MonotonicNow  func() time.Time // clock for the expiry of cached listings and uploads

	// Albums holds the albums of the circle. If it is nil, users have only their own files.
	Albums *album.Albums
	// ThumbnailGenerator is the thumbnail generator that the whole box shares. If it is nil, the pages
	// create their own.
	ThumbnailGenerator *thumbnail.Generator
	// UploadManager is the upload tracker that the whole box shares. If it is nil, the pages create their
	// own.
	UploadManager *upload.Manager
	// PhotoLibrary has the thumbnails that were stored for photos before they were deleted. If it is
	// nil, the trash page generates all of its thumbnails.
	PhotoLibrary *photolib.Library
	// Rewind takes folders back in time. If it is nil, the pages do not offer that.
	Rewind *rewind.Service
	// Storage measures used and free storage. If it is nil, there is no storage bar or page.
	Storage StorageMeter
	// BoxSettings returns the settings of this box. If it is nil, the storage page does not name the
	// user's limit on this box.
	BoxSettings func() (circlestate.BoxSettings, error)
	// Export provides the contents of ZIP archives. The download of all of a user's data requires it.
	Export *export.Source
}

// Pages serves the file pages. It is safe for concurrent use.
type Pages struct {
	cfg           Config
	uploadManager *upload.Manager
	listingCache  *listingCache
	zipServer     zipstream.Server
	folderSizes   *folderSizeCache
	fileTables    fileTables
	fileLocks     fileLocks
	ownRecent     *recent.Cache[listing]
	recentCache   *recent.Cache[listing] // of shared folders
	ownGrants     *recent.Cache[*audience.Grants]
	copyIndexes   *recent.Cache[album.CopyIndex]
	storageScans  *recent.Cache[storageScan]
	rewindJobs    sync.Map // from ident.ShardID to *page.Job[rewindProgress]

	lastCopyIndexes sync.Map // from copyIndexKey to versionedCopyIndex

	// Other features set these fields before the box runs.
	sites          Sites     // nil without websites
	calendars      Calendars // nil if calendars and address books are ordinary files
	storageListers []StorageLister

	findCameraUploads CameraUploadFinder // nil if no phone is known
}

// New returns the file pages for cfg.
func New(cfg Config) *Pages {
	if cfg.ThumbnailGenerator == nil {
		cfg.ThumbnailGenerator = thumbnail.New(thumbnail.Config{})
	}
	if cfg.UploadManager == nil {
		cfg.UploadManager = upload.NewManager(cfg.MonotonicNow)
	}
	return &Pages{
		cfg:           cfg,
		uploadManager: cfg.UploadManager,
		listingCache:  &listingCache{now: cfg.MonotonicNow, listings: lru.New[listingKey, cachedListing](maxCachedEntries)},
		folderSizes:   &folderSizeCache{now: cfg.MonotonicNow, sizes: lru.New[folderKey, folderSize](maxCachedFolderSizes)},
		fileTables:    newFileTables(),
		ownRecent:     recent.NewCache[listing](cfg.MonotonicNow, time.Minute, 0),
		recentCache:   recent.NewCache[listing](cfg.MonotonicNow, time.Minute, 20),
		copyIndexes:   recent.NewCache[album.CopyIndex](cfg.MonotonicNow, time.Minute, 0),
		ownGrants:     recent.NewCache[*audience.Grants](cfg.MonotonicNow, ownGrantsMaxAge, 20),
		storageScans:  recent.NewCache[storageScan](cfg.MonotonicNow, time.Minute, 0),
	}
}

// Close aborts the uploads that are in progress.
func (p *Pages) Close() { p.uploadManager.Close() }

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{
		Templates:     Templates,
		Cards:         page.Cards{page.CardsFiles: p.rewindCards},
		Settings:      p.settings,
		Authenticated: p.authenticatedRoutes(),
		LoginOptional: map[string]page.Handler{
			"POST /edit/{space}":           p.wrapHandler((*pageRequest).handleSaveText),
			"POST /edit/{space}/{path...}": p.wrapHandler((*pageRequest).handleSaveText),
		},
	}
}

func (p *Pages) authenticatedRoutes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /files":                        p.wrapHandler((*pageRequest).handleOwnFilesRedirect),
		"GET /files/{space}":                p.wrapHandler((*pageRequest).handleFilesPage),
		"GET /files/{space}/{path...}":      p.wrapHandler((*pageRequest).handleFilesPage),
		"POST /files/{space}":               p.wrapHandler((*pageRequest).handleFileAction),
		"POST /files/{space}/{path...}":     p.wrapHandler((*pageRequest).handleFileAction),
		"GET /get/{space}/{path...}":        p.wrapHandler((*pageRequest).handleDownload),
		"GET /small/{space}/{path...}":      p.wrapHandler((*pageRequest).handleThumbnail),
		"GET /removed":                      p.wrapHandler((*pageRequest).handleTrashPage),
		"GET /removed/{space}":              p.wrapHandler((*pageRequest).handleTrashPage),
		"GET /removed/{space}/{which}":      p.wrapHandler((*pageRequest).handlePurge),
		"POST /removed/{space}/{which}":     p.wrapHandler((*pageRequest).handlePurge),
		"GET /zip/{space}/{path...}":        p.wrapHandler((*pageRequest).handleZipDownload),
		"GET /me/export":                    p.wrapHandler((*pageRequest).handleExport),
		"GET /live/kept/{space}":            p.wrapHandler((*pageRequest).handleLiveSpaceReplication),
		"GET /live/files/{space}":           p.wrapHandler((*pageRequest).handleLiveListing),
		"GET /live/files/{space}/{path...}": p.wrapHandler((*pageRequest).handleLiveListing),
		"GET /live/where/{space}/{path...}": p.wrapHandler((*pageRequest).handleLiveFileReplication),

		"GET /removed/{space}/{which}/thumbnail": p.wrapHandler((*pageRequest).handleTrashThumbnail),
		"GET /storage":                           p.wrapHandler((*pageRequest).handleStoragePage),
		"GET /storage/{list}":                    p.wrapHandler((*pageRequest).handleStorageList),
		"POST /storage/{list}":                   p.wrapHandler(page.WithForm((*pageRequest).handleStorageDeletion)),

		"GET /edit/{space}":           p.wrapHandler((*pageRequest).handleEditorPage),
		"GET /edit/{space}/{path...}": p.wrapHandler((*pageRequest).handleEditorPage),

		"GET /rewind/{space}":            p.wrapRewindHandler(rewindPage.handleRewindPage),
		"GET /rewind/{space}/{path...}":  p.wrapRewindHandler(rewindPage.handleRewindPage),
		"POST /rewind/{space}":           p.wrapRewindHandler(page.WithForm(rewindPage.handleRewindAction)),
		"POST /rewind/{space}/{path...}": p.wrapRewindHandler(page.WithForm(rewindPage.handleRewindAction)),
		"GET /rewinding/{space}":         p.wrapRewindHandler(rewindPage.handleRewindJobPage),
		"GET /live/rewinding/{space}":    p.wrapRewindHandler(rewindPage.handleLiveRewindJob),
		"POST " + rewindsSeenPath:        page.WithCommitTimeout(p.handleRewindsSeen),

		"POST /upload/{space}/{path...}": p.wrapHandler((*pageRequest).handleBeginUpload),
		"GET /uploads/{id}":              p.wrapHandler((*pageRequest).handleUploadStatus),
		"PUT /uploads/{id}":              p.wrapHandler((*pageRequest).handleUploadPiece),
		"POST /uploads/{id}/stop":        p.wrapHandler((*pageRequest).handleAbortUpload),
	}
}

// pageRequest is one request to the file pages.
type pageRequest struct {
	*Pages
	*page.Request
}

func (p *Pages) wrapHandler(fn func(*pageRequest) error) page.Handler {
	return func(q *page.Request) error { return fn(&pageRequest{p, q}) }
}

// clearCaches makes the next pages show a change that the user has just made.
func (r *pageRequest) clearCaches() {
	r.listingCache.invalidate()
	r.ownRecent.InvalidateUser(r.UserSession.Account)
	r.recentCache.InvalidateUser(r.UserSession.Account)
}

// userNames returns the display name of each account.
func (r *pageRequest) userNames() map[ident.AccountID]string {
	accounts, err := r.cfg.AccountLister.Accounts()
	if err != nil {
		return nil // a listing is still useful without user names
	}
	return account.DisplayNames(accounts)
}
