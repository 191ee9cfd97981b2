// Package filesui is the pages of people's files: folders, one file with its versions, uploads,
// downloads, zips, and what was removed. Package web has checked who asks.
package filesui

import (
	"context"
	"embed"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// SpaceOpener finds the spaces that an account may see.
type SpaceOpener interface {
	// Space returns the account's view of one, space.ErrNotFound when it has none of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// AccountLister are the accounts of the circle; *circle.Circle has them.
type AccountLister interface {
	Accounts() ([]circlestate.Account, error)
}

// StatusReporter say in which houses files are, and which removed ones went to make room; *status.Monitor does.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
	EarlyPurgeEvents(owner ident.AccountID, in *i18n.Translator, limit int) ([]status.EventLine, error)
}

// Config is what the pages stand on. All of it is needed, but for the last group.
type Config struct {
	Spaces       SpaceOpener
	Accounts     AccountLister
	Status       StatusReporter
	Trash        trash.Purger
	MonotonicNow func() time.Time // with a monotonic reading, by which things in memory end

	// Albums are those of the circle; with nil people have their own files alone.
	Albums *album.Albums
	// Sites are those of the circle, whose makers see them as folders, too; may be nil.
	Sites *site.Sites
	// Thumbnails makes the small pictures of the whole box; with nil the pages have their own.
	Thumbnails *thumbnail.Generator
	// Uploads are those of the whole box; with nil the pages have their own.
	Uploads *upload.Manager
}

// Pages are the pages. They are safe for concurrent use.
type Pages struct {
	cfg      Config
	uploads  *upload.Manager
	listings *listingCache
}

// New returns the pages.
func New(cfg Config) *Pages {
	if cfg.Thumbnails == nil {
		cfg.Thumbnails = thumbnail.New(thumbnail.Config{})
	}
	if cfg.Uploads == nil {
		cfg.Uploads = upload.NewManager(cfg.MonotonicNow)
	}
	return &Pages{cfg: cfg, uploads: cfg.Uploads, listings: &listingCache{now: cfg.MonotonicNow}}
}

// Close ends the uploads that are under way.
func (p *Pages) Close() { p.uploads.Close() }

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /files":                        p.wrapHandler((*pageRequest).handleOwnFilesRedirect),
		"GET /files/{space}":                p.wrapHandler((*pageRequest).handleFilesPage),
		"GET /files/{space}/{path...}":      p.wrapHandler((*pageRequest).handleFilesPage),
		"POST /files/{space}":               p.wrapHandler((*pageRequest).handleFileAction),
		"POST /files/{space}/{path...}":     p.wrapHandler((*pageRequest).handleFileAction),
		"GET /get/{space}/{path...}":        p.wrapHandler((*pageRequest).handleDownload),
		"GET /small/{space}/{path...}":      p.wrapHandler((*pageRequest).handleThumbnail),
		"GET /removed/{space}":              p.wrapHandler((*pageRequest).handleTrashPage),
		"GET /removed/{space}/{which}":      p.wrapHandler((*pageRequest).handlePurge),
		"POST /removed/{space}/{which}":     p.wrapHandler((*pageRequest).handlePurge),
		"GET /zip/{space}/{path...}":        p.wrapHandler((*pageRequest).handleZipDownload),
		"GET /live/kept/{space}":            p.wrapHandler((*pageRequest).handleLiveSpaceReplication),
		"GET /live/files/{space}":           p.wrapHandler((*pageRequest).handleLiveListing),
		"GET /live/files/{space}/{path...}": p.wrapHandler((*pageRequest).handleLiveListing),
		"GET /live/where/{space}/{path...}": p.wrapHandler((*pageRequest).handleLiveFileReplication),

		"POST /upload/{space}/{path...}": p.wrapHandler((*pageRequest).handleBeginUpload),
		"GET /uploads/{id}":              p.wrapHandler((*pageRequest).handleUploadStatus),
		"PUT /uploads/{id}":              p.wrapHandler((*pageRequest).handleUploadPiece),
		"POST /uploads/{id}/stop":        p.wrapHandler((*pageRequest).handleAbortUpload),
	}
}

// pageRequest is one request to these pages.
type pageRequest struct {
	*Pages
	*page.Request
}

func (p *Pages) wrapHandler(fn func(*pageRequest) error) page.Handler {
	return func(q *page.Request) error { return fn(&pageRequest{p, q}) }
}

// userNames gives each account its name.
func (q *pageRequest) userNames() map[ident.AccountID]string {
	accounts, err := q.cfg.Accounts.Accounts()
	if err != nil {
		return nil // a list without names is still a list
	}
	return page.DisplayNames(accounts)
}
