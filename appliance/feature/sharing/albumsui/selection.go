package albumsui

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/feature/photos/photosui"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

// fileSelection is the set of files that a user selected. Each "pick" field of the form or URL
// holds one path, relative to the folder that the field "in" names, in the space that the field
// "space" names. If the field "photos" is present, each path is a photo and also selects that
// photo's live video and raw file.
type fileSelection struct {
	form             *page.Form
	SpaceName        string
	fs               *space.FS
	PickedPaths      []string // the selected paths, cleaned
	expandedPaths    []string // PickedPaths plus the live videos and raw files of selected photos
	IsPhotoSelection bool
	// loadTimeline returns the photo timeline of the space. It loads the timeline at most once.
	loadTimeline func() (*photolib.Timeline, error)
}

func (pr *pageRequest) parseSelection() (c fileSelection, err error) {
	pr.AllowLongForm()
	if c.form, err = pr.ParseForm(); err != nil {
		return c, err
	}
	c.SpaceName, c.IsPhotoSelection = cmp.Or(c.form.Get("space"), pr.UserSession.LoginName), pr.R.Form.Has("photos")
	if c.fs, err = pr.photoPages.SpaceOpener.Space(pr.R.Context(), pr.UserSession.Account, c.SpaceName); err != nil {
		return c, err
	}
	c.loadTimeline = sync.OnceValues(func() (*photolib.Timeline, error) { return pr.photoPages.Library.LoadTimeline(pr.R.Context(), c.fs) })
	if len(pr.R.Form["pick"]) > photosui.MaxSelectedPhotos {
		return c, space.LimitError("photo-limit", photosui.MaxSelectedPhotos)
	}
	for _, pick := range pr.R.Form["pick"] {
		clean, err := space.Clean(c.form.Values["in"] + "/" + pick)
		if err != nil {
			return c, err
		}
		if c.IsPhotoSelection && timeline.SourceOf(clean) != "" {
			return c, i18n.NewError("partner.theirs")
		}
		if !slices.Contains(c.PickedPaths, clean) {
			c.PickedPaths = append(c.PickedPaths, clean)
		}
	}
	if c.expandedPaths = c.PickedPaths; c.IsPhotoSelection && len(c.PickedPaths) > 0 {
		o, err := c.loadTimeline()
		if err != nil {
			return c, err
		}
		c.expandedPaths = photosui.PathsWithCompanions(o, c.PickedPaths)
	}
	return c, nil
}

// expandSingleFolder returns the contents of the selected folder and true if the selection is a
// single folder. Otherwise it returns the selected paths and false.
func (pr *pageRequest) expandSingleFolder(c fileSelection) (paths []string, isFolder bool, err error) {
	if len(c.expandedPaths) != 1 {
		return c.expandedPaths, false, nil
	}
	if info, err := c.fs.Stat(pr.R.Context(), c.expandedPaths[0]); err != nil || !info.IsDir {
		return c.expandedPaths, false, err
	}
	list, err := c.fs.List(pr.R.Context(), c.expandedPaths[0])
	for _, info := range list {
		paths = append(paths, info.Path)
	}
	return paths, true, err
}

// backURL returns the URL to which the user returns after acting on the selection c. It prefers the
// form's "back" field, then a Referer on this host, and then fallback. It removes the query
// parameter that carries a flash message.
func (pr *pageRequest) backURL(c fileSelection, fallback string) string {
	back := c.form.Get("back")
	if from, err := url.Parse(pr.R.Referer()); back == "" && err == nil && strings.EqualFold(from.Host, pr.R.Host) && from.Path != pr.R.URL.Path {
		back = from.RequestURI()
	}
	u, err := url.Parse(page.SafeRedirectPath(back))
	if back == "" || err != nil {
		return fallback
	}
	params := u.Query()
	params.Del("m")
	u.RawQuery = params.Encode()
	return page.SafeRedirectPath(u.RequestURI())
}

func stringIf(cond bool, a, b string) string {
	if cond {
		return a
	}
	return b
}
