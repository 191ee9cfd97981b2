package filesui

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// maxNameBytesInURL is the total length of the selected names that the URLs of the folder browser
// carry. The box remembers a longer selection for an hour instead.
const maxNameBytesInURL = 600

// storedSelection holds the names of a selection that is too long for a URL.
type storedSelection []string

// folderBrowser is the page on which the user chooses the folder to move or copy entries to. Its
// address is that of the entries' folder, with these query parameters:
//
//   - action is "move" or "copy".
//   - pick names an entry and may be repeated. A long list is replaced by the key "selection".
//   - into and to name the space and the folder that the page shows.
type folderBrowser struct {
	source pathRequest
	action string
	names  []string
	query  url.Values // the action and the selection
}

// folderBrowserBody is the template data of a [folderBrowser].
type folderBrowserBody struct {
	NewFolder              *nameDialog
	Heading, Action, Names string // Names are joined by slashes
	SourceURL              string
	SpaceName, Path        string // the folder that is shown
	Breadcrumbs            []breadcrumb
	Folders                []entryRow
	SharingText            string // who else can see the folder
	CanWrite, IsSource     bool
	pagination
}

func (p pathRequest) newFolderBrowser(action string, names []string) folderBrowser {
	b := folderBrowser{p, action, names, url.Values{"action": {action}}}
	if key := p.R.URL.Query().Get("selection"); key != "" {
		b.query.Set("selection", key)
	} else if len(strings.Join(names, "/")) > maxNameBytesInURL {
		b.query.Set("selection", p.FlashStore.Put(p.UserSession.Account, storedSelection(names), time.Hour))
	} else {
		b.query["pick"] = names
	}
	return b
}

// url returns the address at which the browser shows a folder of the named space.
func (b folderBrowser) url(spaceName, dir string) string {
	return b.source.urlFor("/files", b.source.path) + "?" + b.query.Encode() + "&" + url.Values{"into": {spaceName}, "to": {dir}}.Encode()
}

// startURL returns the address of the folder that the browser shows first.
func (b folderBrowser) startURL() string {
	if b.source.fs.ReadOnly() {
		return b.url(b.source.UserSession.LoginName, "/")
	}
	return b.url(b.source.spaceName, b.source.path)
}

// handleFolderBrowser shows the folder browser. A form that is posted to it creates a folder and
// opens it.
func (p pathRequest) handleFolderBrowser(f *page.Form) error {
	params := p.R.URL.Query()
	names, ok := page.GetFlash[storedSelection](p.FlashStore, p.UserSession.Account, params.Get("selection"))
	if !ok {
		names = params["pick"]
	}
	if len(names) == 0 {
		return p.redirectToListing(p.path, "", "", page.Flash{Text: p.Translate("selection.none"), IsError: true})
	}
	b := p.newFolderBrowser(params.Get("action"), names)
	if !params.Has("to") {
		p.Redirect(b.startURL())
		return nil
	}
	dest, err := p.resolveDestination(params.Get("into"), params.Get("to"))
	if err != nil {
		return err
	}
	if params.Get("do") == "browse" {
		if created, ok := dest.createFolder(f); ok {
			p.listingCache.invalidate()
			p.Redirect(b.url(dest.spaceName, space.Join(dest.path, created.Info.Name)))
			return nil
		}
	}
	return b.render(dest, f)
}

// resolveDestination returns the folder dir of the named space, or of this space if the name is
// empty.
func (p pathRequest) resolveDestination(spaceName, dir string) (pathRequest, error) {
	return p.resolve(cmp.Or(spaceName, p.spaceName), dir)
}

func (b folderBrowser) render(dest pathRequest, f *page.Form) error {
	p, self := b.source, b.url(dest.spaceName, dest.path)
	key := map[string]string{"move": "browse.move", "copy": "browse.copy"}[b.action]
	if key == "" {
		return space.ErrNotFound
	}
	folders, err := b.listFolders(dest)
	if err != nil {
		return err
	}
	body := folderBrowserBody{Heading: p.Translate(key, "n", len(b.names), "name", collation.DisplayName(b.names[0])), Action: b.action, Names: strings.Join(b.names, "/"),
		SourceURL: p.urlFor("/files", p.path), SpaceName: dest.spaceName, Path: dest.path, Breadcrumbs: b.breadcrumbs(dest),
		CanWrite: !dest.fs.ReadOnly(), IsSource: dest.isSameFolder(p)}
	body.NewFolder = p.newFolderDialog(f, self+"&do=browse", self)
	if p.cfg.Albums != nil {
		if line := dest.describeFolderSharing(dest.loadFolderReaders(nil)); line != nil {
			body.SharingText = line.Text
		}
	}
	body.pagination = p.newPagination(len(folders), p.requestedPage(), func(n string) string { return self + "&page=" + n })
	body.Folders = folders[body.offset:min(body.offset+rowsPerPage, len(folders))]
	return p.Render("destination", page.Page{Title: body.Heading, ActiveTab: "files", Form: f, Body: body, ExtraStylesheet: "files.css"})
}

func (p pathRequest) isSameFolder(o pathRequest) bool {
	return p.spaceName == o.spaceName && p.path == o.path
}

// listFolders returns the folders in dest that can receive the selection. At the top of the user's
// own files, they include the shared folders to which the user may add.
func (b folderBrowser) listFolders(dest pathRequest) (rows []entryRow, _ error) {
	listed, err := dest.listingCache.get(dest, sortByName)
	if err != nil {
		return nil, err
	}
	var folders []space.Info
	for _, info := range listed.entries {
		if !info.IsDir {
			continue
		}
		isSelected := dest.isSameFolder(b.source) && slices.Contains(b.names, info.Name)
		if !isSelected && dest.checkNotCalendarData(info.Path) == nil {
			folders = append(folders, *info)
		}
	}
	labeller := dest.newRowLabeller(listing{entries: folders}, 0, len(folders), true)
	for i, info := range folders {
		row := entryRow{DisplayName: collation.DisplayName(info.Name), PageURL: b.url(dest.spaceName, info.Path)}
		labeller.label(&row, listing{entries: folders}, i)
		row.Subtitle = row.SharingText
		rows = append(rows, row)
	}
	if !dest.isPersonalSpace() || dest.path != "/" {
		return rows, nil
	}
	shared, err := dest.listSharedFolders(func(album.Summary) bool { return true })
	for _, a := range shared {
		if a.UserPermission >= circlestate.PermissionAdd && !a.IsSharedFile() {
			rows = append(rows, entryRow{DisplayName: a.Title, PageURL: b.url(a.SpaceName, "/"), Subtitle: dest.DescribeAlbumSharing(dest.Request, a)})
		}
	}
	collation.Sort(rows, func(r entryRow) string { return r.DisplayName })
	return rows, err
}

// breadcrumbs returns the way from the user's own files to dest.
func (b folderBrowser) breadcrumbs(dest pathRequest) []breadcrumb {
	list := dest.breadcrumbsWith(func(dir string) string { return b.url(dest.spaceName, dir) })
	if dest.isPersonalSpace() {
		return list
	}
	return slices.Insert(list, 0, breadcrumb{dest.Translate("files.title"), b.url(dest.UserSession.LoginName, "/")})
}
