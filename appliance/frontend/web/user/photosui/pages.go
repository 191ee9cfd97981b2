// Package photosui is the pages of people's photos: all of them by month, one on the whole screen,
// adding some, and duplicates. Package web has checked who asks.
//
// Any other page can show photos in the same rows. Its handler asks for a Glance, and its
// template has "photo-needs" once, and then some of:
//
//	{{template "photo-months" .Months}}   rows below the names of their months
//	{{template "photo-strip" .Week}}      one row that is moved sideways
//	{{template "photo-add"}}              the form "Add photos"; once, and beside no other upload
package photosui

import (
	"cmp"
	"embed"
	"net/url"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// Pages are the pages; all fields but the last two are needed. They are safe for concurrent use.
type Pages struct {
	Library *photos.Library
	Spaces  filesui.SpaceOpener
	// Files takes the uploads and packs the zips.
	Files *filesui.Pages
	// Albums and Talk are nil where people have their own photos alone.
	Albums    *album.Albums
	Reactions *album.ReactionStore
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /photos":            p.handler((*request).handleGrid),
		"POST /photos/several":   p.handler((*request).handleBulkAction),
		"GET /photos/duplicates": p.handler((*request).handleDuplicates),

		"GET /photo/{space}/{path...}":      p.handler((*request).handlePhoto),
		"POST /photo/{space}/{path...}":     p.handler((*request).handlePhotoAction),
		"GET /live/photo/{space}/{path...}": p.handler((*request).handleLiveDiscussion),
		"GET /print/{space}/{path...}":      p.handler((*request).handleThumbnail),
		"POST /print/{space}/{path...}":     p.handler((*request).handleThumbnailUpload),
		"GET /screen/{space}/{path...}":     p.handler((*request).handleFullScreenImage),

		"POST /photos/add":           func(q *page.Request) error { return p.Files.ReceiveFormUpload(q, newUploadInbox(q)) },
		"POST /photos/add/{path...}": func(q *page.Request) error { return p.Files.BeginUpload(q, newUploadInbox(q)) },
		"POST /photos/added":         func(q *page.Request) error { return p.Files.FinishUploads(q, newUploadInbox(q)) },
		"POST /photos/drawn/{id}":    p.handler((*request).handleThumbnailForUploadID),
	}
}

// request is one request, and the space that it is about as the person may see it.
type request struct {
	*Pages
	*page.Request
	spaceName   string
	path        string // clean
	fs          *space.FS
	album       *album.Album // nil: the photos are the person's own
	searchQuery string       // what is searched for; links keep it
}

func (p *Pages) handler(fn func(*request) error) page.Handler {
	return func(q *page.Request) error {
		v, err := p.newRequest(q, cmp.Or(q.R.PathValue("space"), q.R.URL.Query().Get("space"), q.User.LoginName))
		if err != nil {
			return err
		}
		if v.path, err = space.Clean("/" + q.R.PathValue("path")); err != nil {
			return err
		}
		v.searchQuery = normalizeQuery(q.R.URL.Query().Get("q"))
		return fn(v)
	}
}

func (p *Pages) newRequest(q *page.Request, name string) (*request, error) {
	fs, err := p.Spaces.Space(q.R.Context(), q.User.Account, name)
	if err != nil {
		return nil, err
	}
	a, err := p.Files.FindAlbum(q, name)
	return &request{Pages: p, Request: q, spaceName: name, fs: fs, album: a}, err
}

// gridURL is the address of the page that has all photos of the space.
func (v *request) gridURL() string {
	if v.album != nil {
		return "/albums/" + v.spaceName
	}
	return "/photos"
}

func (v *request) loadTimeline() (*photos.Timeline, error) {
	return v.Library.LoadTimeline(v.R.Context(), v.fs)
}

// fileURL is the address of a clean path below a door, such as "/photo".
func (v *request) fileURL(route, path string) string {
	u := url.URL{Path: route + "/" + v.spaceName + path}
	return u.EscapedPath()
}

// withQuery returns an address that asks for pairs of name and value, and keeps the search.
func (v *request) withQuery(address string, pairs ...string) string {
	if len(pairs) == 0 && v.searchQuery == "" {
		return address
	}
	params := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		params.Set(pairs[i], pairs[i+1])
	}
	if v.searchQuery != "" {
		params.Set("q", v.searchQuery)
	}
	return address + "?" + params.Encode()
}
