package albumsui

import (
	"context"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
)

const (
	// cacheWaitTimeout is how long a page waits for what it can do without; its next look has it.
	cacheWaitTimeout = 200 * time.Millisecond
	// maxHomePageAlbums is how many albums Home shows; for newAlbumMaxAge one is news there.
	maxHomePageAlbums = 4
	newAlbumMaxAge    = 7 * 24 * time.Hour
	// deletedAlbumRetention is how long an ended album can come back, at least.
	deletedAlbumRetention = 30 * 24 * time.Hour
)

// AlbumTile is one album among others.
type AlbumTile struct {
	filesui.AlbumLink
	IsSharedFolder bool
	// ThumbnailURL is the address of its newest photo, Count says how many it has; both may be empty.
	ThumbnailURL, PhotoCountText string
	SharingText                  string
}

// albumCover is what a tile needs of an album's files.
type albumCover struct {
	photoCount       int
	path, versionTag string
}

func (q *pageRequest) buildTiles(list []album.Album) (tiles []AlbumTile) {
	ctx, cancel := context.WithTimeout(q.R.Context(), cacheWaitTimeout)
	defer cancel()
	users, _ := q.albums.Users() // the list came from the same records
	for _, a := range list {
		t := AlbumTile{AlbumLink: filesui.NewAlbumLink(a), IsSharedFolder: a.IsSharedFolder, SharingText: q.Translate("album.whose", "name", users.DisplayNames[a.Owner])}
		if a.Owner == q.User.Account {
			t.SharingText = q.photoPages.Files.DescribeAlbumSharing(q.Request, a)
		}
		if c := q.loadCover(ctx, a); c.photoCount > 0 {
			at := url.URL{Path: "/print/" + a.Name + c.path}
			t.ThumbnailURL, t.PhotoCountText = at.EscapedPath()+"?v="+c.versionTag, q.Translate("album.count", "n", c.photoCount)
		}
		tiles = append(tiles, t)
	}
	return tiles
}

// loadCover returns what is known of an album so quickly; a shared folder has none.
func (q *pageRequest) loadCover(ctx context.Context, a album.Album) albumCover {
	fs, err := q.albums.UserFS(q.User.Account, a.Name)
	if err != nil || a.IsSharedFolder {
		return albumCover{}
	}
	library := q.photoPages.Library
	c, _ := q.coverCache.ListForUser(ctx, fs, func(ctx context.Context, fs *space.FS) (albumCover, error) {
		o, err := library.LoadTimeline(ctx, fs)
		if err != nil || o.Len() == 0 {
			return albumCover{}, err
		}
		return albumCover{o.Len(), o.At(0).Path, o.At(0).VersionTag}, nil
	})
	return c
}

// SharedAlbums is the newest albums that others show a person.
type SharedAlbums struct {
	Tiles []AlbumTile
	// HasNewAlbum says that one of them was made in the last days.
	HasNewAlbum bool
}

// SharedWithUser returns those of whoever asks, for Home.
func (p *Pages) SharedWithUser(q *page.Request) SharedAlbums {
	list, _ := p.albums.ListForUser(q.User.Account) // Home has its own word for records that cannot be read
	list = slices.DeleteFunc(list, func(a album.Album) bool { return a.Owner == q.User.Account })
	return SharedAlbums{(&pageRequest{p, q}).buildTiles(list[:min(len(list), maxHomePageAlbums)]), len(list) > 0 && q.Now().Sub(list[0].CreatedAt) < newAlbumMaxAge}
}

// albumListBody is all albums of a person.
type albumListBody struct {
	Query, LiveURL   string
	ShowSearch       bool // enough for a search
	Tiles            []AlbumTile
	DeletedAlbums    []deletedAlbum
	BlockedReason    string
	UncreatedImports int // albums of imports that are none yet
	JobMessages      []page.Flash
}

type deletedAlbum struct{ SpaceName, Title, RestorableUntil string }

func (q *pageRequest) buildAlbumListBody() (b albumListBody, err error) {
	all, err := q.albums.ListForUser(q.User.Account)
	list := all
	if b.Query = q.R.URL.Query().Get("q"); err == nil && b.Query != "" {
		list, err = q.albums.Search(q.User.Account, b.Query)
	}
	if err != nil {
		return b, err
	}
	b.LiveURL, b.ShowSearch, b.Tiles = "/live/albums?q="+url.QueryEscape(b.Query), len(all) > 8 || b.Query != "", q.buildTiles(list)
	b.BlockedReason, b.JobMessages = q.describeBlocker(q.albums.CheckCanCommit()), q.copyJobs.statusMessages(q.Request, "")
	deleted, err := q.albums.ListRestorable(q.User.Account)
	for _, a := range deleted {
		b.DeletedAlbums = append(b.DeletedAlbums, deletedAlbum{a.Name, a.Title, q.Translator.FormatLongDate(a.EndedAt.Add(deletedAlbumRetention).In(q.Now().Location()))})
	}
	b.UncreatedImports = q.countUncreatedImports(slices.Concat(all, deleted))
	return b, err
}

func (q *pageRequest) handleAlbumList() error {
	b, err := q.buildAlbumListBody()
	if err != nil {
		return err
	}
	return q.Render("albums", page.Page{Title: q.Translate("albums.title"), ActiveTab: "files", Body: b, Wide: true, AutoUpdates: true, ExtraStylesheet: "albums.css"})
}

func (q *pageRequest) handleLiveAlbumList() error {
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		b, err := q.buildAlbumListBody()
		if err != nil {
			return "", nil, err
		}
		html, err := q.RenderFragment("albums", "live", b)
		return html, nil, err
	})
}

func (q *pageRequest) handleRestoreAlbum() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if err := q.albums.Undelete(q.R.Context(), q.User.Account, f.Get("album")); err != nil {
		return q.redirectWithResult(err, "/albums", "", page.Flash{})
	}
	a, err := q.albums.FindByName(q.User.Account, f.Get("album"))
	return q.redirectWithResult(err, "/albums", filesui.NewAlbumLink(a).URL, page.Flash{Text: q.Translate("album.back.done", "title", a.Title)})
}
