package albumsui

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode"
)

const (
	// maxListedBroughtBack is the number of photos that the page lists at a time.
	maxListedBroughtBack = 200
	// A request shares no further photos after broughtBackWorkTime, and the page then lists the rest.
	broughtBackWorkTime = 20 * time.Second
)

// broughtBackBody is the template data of the page with the photos that have come back from a backup.
type broughtBackBody struct {
	PageURL      string
	Photos       []broughtBackRow
	PhotoCount   int
	IsIncomplete bool
}

type broughtBackRow struct{ ID, Name, Place, ThumbnailURL string }

func broughtBackID(photo album.BroughtBackPhoto) string { return photo.Files[0].NodeID.String() }

// namedSpaces returns the spaces that the address names, each once.
func (pr *pageRequest) namedSpaces() (spaces []ident.ShardID) {
	for _, text := range pr.R.URL.Query()["space"] {
		id, err := ident.ParseShardID(text)
		if err == nil && !slices.Contains(spaces, id) {
			spaces = append(spaces, id)
		}
	}
	return spaces
}

// listBroughtBack returns the user's photos in the spaces that the address names, or else in all spaces.
// isIncomplete means that one of them could not be read.
func (pr *pageRequest) listBroughtBack() (photos []album.BroughtBackPhoto, isIncomplete bool) {
	spaces := pr.namedSpaces()
	if len(spaces) == 0 {
		spaces = pr.albums.AllSpaceIDs()
	}
	ctx := raftnode.WithFailFast(pr.R.Context())
	for _, id := range spaces {
		found, err := pr.albums.ListBroughtBack(ctx, pr.UserSession.Account, id)
		isIncomplete = isIncomplete || err != nil
		photos = append(photos, found...)
	}
	return photos, isIncomplete
}

func (pr *pageRequest) handleBroughtBackPage() error {
	photos, isIncomplete := pr.listBroughtBack()
	b := broughtBackBody{
		PageURL:      album.BroughtBackURL(pr.namedSpaces()...),
		PhotoCount:   len(photos),
		IsIncomplete: isIncomplete,
	}
	for _, photo := range photos[:min(len(photos), maxListedBroughtBack)] {
		b.Photos = append(b.Photos, pr.describeBroughtBack(photo))
	}
	return pr.Render("album-brought-back", page.Page{
		Title:           pr.Translate("brought-back.title"),
		ActiveTab:       "shared",
		Body:            b,
		ExtraStylesheet: "albums.css",
	})
}

func (pr *pageRequest) describeBroughtBack(photo album.BroughtBackPhoto) broughtBackRow {
	file := photo.Files[0]
	row := broughtBackRow{ID: broughtBackID(photo), Name: collation.DisplayName(file.Name)}
	if photo.SpaceName == "" {
		row.Place = pr.Translate("brought-back.other-album")
		return row
	}
	folder, _ := space.Split(file.Path)
	row.Place = collation.DisplayName(cmp.Or(photo.AlbumTitle, folder))
	row.ThumbnailURL = escapePath("/print/" + photo.SpaceName + file.Path)
	return row
}

// handleShareBroughtBack keeps the ticked photos hidden. It shares the others that the page has listed
// again, or with the field "all" every other one.
func (pr *pageRequest) handleShareBroughtBack(f *page.Form) error {
	photos, _ := pr.listBroughtBack() // the page reports a space that cannot be read
	var hidden, shared []album.BroughtBackPhoto
	for _, photo := range photos {
		id := broughtBackID(photo)
		if slices.Contains(pr.R.PostForm["hide"], id) {
			hidden = append(hidden, photo)
		} else if f.Get("all") != "" || slices.Contains(pr.R.PostForm["listed"], id) {
			shared = append(shared, photo)
		}
	}
	if pr.photoPages.OnVisibilityChange != nil {
		defer pr.photoPages.OnVisibilityChange(pr.UserSession.Account)
	}
	if err := pr.decideAbout(hidden, false); err != nil {
		return err
	}
	start := time.Now()
	sharedCount := 0
	for batch := range slices.Chunk(shared, maxListedBroughtBack) {
		if time.Since(start) > broughtBackWorkTime {
			break
		}
		if err := pr.decideAbout(batch, true); err != nil {
			return err
		}
		sharedCount += len(batch)
	}
	text := pr.Translate("brought-back.shared.none")
	if sharedCount > 0 {
		text = pr.Translate("brought-back.shared", "n", sharedCount)
	}
	return pr.RedirectWithMessage(album.BroughtBackURL(pr.namedSpaces()...), text)
}

func (pr *pageRequest) decideAbout(photos []album.BroughtBackPhoto, isShared bool) error {
	_, errs := space.WriteConcurrently(photos, func(photo album.BroughtBackPhoto) (space.WriteResult, error) {
		return space.WriteResult{}, photo.Decide(pr.R.Context(), isShared)
	})
	return cmp.Or(errs...)
}
