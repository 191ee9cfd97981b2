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

// Spaces finds the spaces that an account may see.
type Spaces interface {
	// Space returns the account's view of one, space.ErrNotFound when it has none of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// People are the accounts of the circle; *circle.Circle has them.
type People interface {
	Accounts() ([]circlestate.Account, error)
}

// Reports say in which houses files are, and which removed ones went to make room; *status.Watch does.
type Reports interface {
	Report(ctx context.Context) (status.Report, error)
	RoomMade(whose ident.AccountID, in *i18n.Words, limit int) ([]status.Line, error)
}

// Config is what the pages stand on. All of it is needed, but for the last group.
type Config struct {
	Spaces Spaces
	People People
	Status Reports
	Trash  trash.Trash
	Ran    func() time.Time // with a monotonic reading, by which things in memory end

	// Albums are those of the circle; with nil people have their own files alone.
	Albums *album.Albums
	// Sites are those of the circle, whose makers see them as folders, too; may be nil.
	Sites *site.Sites
	// Previews makes the small pictures of the whole box; with nil the pages have their own.
	Previews *thumbnail.Maker
	// Uploads are those of the whole box; with nil the pages have their own.
	Uploads *upload.Uploads
}

// Pages are the pages. They are safe for concurrent use.
type Pages struct {
	cfg     Config
	uploads *upload.Uploads
	lists   *listCache
}

// New returns the pages.
func New(cfg Config) *Pages {
	if cfg.Previews == nil {
		cfg.Previews = thumbnail.New(thumbnail.Config{})
	}
	if cfg.Uploads == nil {
		cfg.Uploads = upload.New(cfg.Ran)
	}
	return &Pages{cfg: cfg, uploads: cfg.Uploads, lists: &listCache{now: cfg.Ran}}
}

// Close ends the uploads that are under way.
func (p *Pages) Close() { p.uploads.Close() }

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /files":                        p.handler((*request).ownFiles),
		"GET /files/{space}":                p.handler((*request).filesPage),
		"GET /files/{space}/{path...}":      p.handler((*request).filesPage),
		"POST /files/{space}":               p.handler((*request).changeFiles),
		"POST /files/{space}/{path...}":     p.handler((*request).changeFiles),
		"GET /get/{space}/{path...}":        p.handler((*request).download),
		"GET /small/{space}/{path...}":      p.handler((*request).thumbnail),
		"GET /removed/{space}":              p.handler((*request).removedPage),
		"GET /removed/{space}/{which}":      p.handler((*request).forGood),
		"POST /removed/{space}/{which}":     p.handler((*request).forGood),
		"GET /zip/{space}/{path...}":        p.handler((*request).asZip),
		"GET /live/kept/{space}":            p.handler((*request).liveKept),
		"GET /live/files/{space}":           p.handler((*request).liveList),
		"GET /live/files/{space}/{path...}": p.handler((*request).liveList),
		"GET /live/where/{space}/{path...}": p.handler((*request).liveWhere),

		"POST /upload/{space}/{path...}": p.handler((*request).beginUpload),
		"GET /uploads/{id}":              p.handler((*request).lookUpload),
		"PUT /uploads/{id}":              p.handler((*request).takePiece),
		"POST /uploads/{id}/stop":        p.handler((*request).stopUpload),
	}
}

// request is one request to these pages.
type request struct {
	*Pages
	*page.Request
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error { return fn(&request{p, q}) }
}

// people gives each account its name.
func (q *request) people() map[ident.AccountID]string {
	accounts, err := q.cfg.People.Accounts()
	if err != nil {
		return nil // a list without names is still a list
	}
	return page.People(accounts)
}
