package filesui

import (
	"bytes"
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/account/cookie"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// rowsPerPage is the number of rows on one page of a listing.
const rowsPerPage = 200

// sortOrder is the sort order of a directory listing. Its values appear in URLs and in a cookie.
type sortOrder string

const (
	sortByName sortOrder = "name"
	sortByTime sortOrder = "new"  // newest first
	sortBySize sortOrder = "size" // largest first
)

func allSortOrders() []sortOrder { return []sortOrder{sortByName, sortByTime, sortBySize} }

// labelKey returns the message key of the order's label.
func (o sortOrder) labelKey() string {
	return map[sortOrder]string{sortByName: "files.by.name", sortByTime: "files.by.new", sortBySize: "files.by.size"}[o]
}

// valueOf returns what orders the entries of a group before their names do. Larger values come first.
func (o sortOrder) valueOf(entry space.Info) int64 {
	switch {
	case o == sortByTime && !entry.IsDir:
		return modTimeOrCreated(entry).UnixMilli()
	case o == sortBySize:
		return entry.Size
	}
	return 0
}

// requestedSortOrder returns the sort order that the URL requests, or else the order used last time.
func (p pathRequest) requestedSortOrder() sortOrder {
	return rememberedChoice(p, "by", cookie.SortOrderName, allSortOrders())
}

// These values of the query parameter "layout" say how a wide screen shows a listing.
const (
	layoutList = "list"
	layoutGrid = "grid"
)

// rememberedChoice returns the value of a query parameter, or else the value that the browser chose
// last time, or else the first of choices. A cookie remembers a new choice for a year.
func rememberedChoice[T ~string](p pathRequest, param, cookieName string, choices []T) T {
	requested := T(p.R.URL.Query().Get(param))
	last := choices[0]
	if c, err := p.R.Cookie(cookieName); err == nil && slices.Contains(choices, T(c.Value)) {
		last = T(c.Value)
	}
	if !slices.Contains(choices, requested) {
		return last
	}
	if requested != last && strings.HasPrefix(p.R.URL.Path, "/files/") { // an update of an older tab chooses nothing
		cookie.Set(p.W, p.R, http.Cookie{Name: cookieName, Value: string(requested), Path: "/files", MaxAge: 365 * 24 * 3600})
	}
	return requested
}

// pointersTo returns the addresses of the elements of list.
func pointersTo[T any](list []T) []*T {
	pointers := make([]*T, len(list))
	for i := range list {
		pointers[i] = &list[i]
	}
	return pointers
}

// reorder returns the elements of list at the given indexes.
func reorder[T any](list []T, indexes []int) []T {
	sorted := make([]T, len(indexes))
	for i, from := range indexes {
		sorted[i] = list[from]
	}
	return sorted
}

// sortedIndexes returns the indexes of list in the order of a listing: folders first, then files, then
// the junk files that operating systems and programs leave behind.
func sortedIndexes(list []space.Info, by sortOrder) []int {
	type sortKey struct {
		group            int
		value            int64 // larger values come first
		nameFrom, nameTo int   // range of the name's key in nameKeys
		originalIndex    int   // index in list, whose elements are too large to swap cheaply
	}
	ranks := make([]sortKey, len(list))
	nameKeys := make([]byte, 0, estimateNameKeyBytes(list))
	for i, info := range list {
		from := len(nameKeys)
		nameKeys = collation.AppendSortKey(nameKeys, info.Name)
		ranks[i] = sortKey{group: sortGroup(info), value: by.valueOf(info), nameFrom: from, nameTo: len(nameKeys), originalIndex: i}
	}
	slices.SortFunc(ranks, func(a, b sortKey) int {
		if order := cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(b.value, a.value)); order != 0 {
			return order
		}
		byName := bytes.Compare(nameKeys[a.nameFrom:a.nameTo], nameKeys[b.nameFrom:b.nameTo])
		if byName != 0 {
			return byName
		}
		return cmp.Or(strings.Compare(list[a.originalIndex].Name, list[b.originalIndex].Name), cmp.Compare(a.originalIndex, b.originalIndex))
	})
	indexes := make([]int, len(ranks))
	for i, r := range ranks {
		indexes[i] = r.originalIndex
	}
	return indexes
}

// estimateNameKeyBytes returns a capacity that usually holds the sort keys of all names in list.
// Growing the buffer instead would allocate five times as much.
func estimateNameKeyBytes(list []space.Info) (n int) {
	for i := range list {
		n += 5*len(list[i].Name) + 8
	}
	return n
}

// sortGroup returns 0 for a folder, 1 for a file, and 2 for a junk file.
func sortGroup(i space.Info) int {
	switch {
	case filetype.IsSystemFile(i.Name):
		return 2
	case i.IsDir:
		return 0
	}
	return 1
}

// listingBody is the template data of a directory listing or of search results.
type listingBody struct {
	SpaceName, FolderName, URL, TrashURL string
	Breadcrumbs                          []breadcrumb
	Entries                              []entryRow
	JunkEntries                          []entryRow      // files that operating systems leave behind, shown collapsed
	RowRenderer                          *rowRenderer    // renders Entries and JunkEntries
	SearchQuery                          string          // the search query
	MayHaveMoreResults                   bool            // the search may have more matches than it returned
	SearchWarning                        string          // says which shared folders could not be searched
	HasEntriesBesidesSharedFolders       bool            // the folder itself has entries, not counting the shared folders listed beside them
	StorageBar                           page.StorageBar // set only at the root of the user's own files
	Replication                          replicationBody
	SortLinks                            []viewLink
	pagination

	// AllSharedFoldersURL is set if the listing omits some of the user's shared folders.
	AllSharedFoldersURL string

	IsGrid    bool   // a wide screen shows the entries as tiles
	LayoutURL string // switches between the list and the grid

	View          string // viewRecent, viewStarred, or "" for a folder or a search
	OffersViews   bool   // the page links to those views
	LiveUpdateURL string // set if the list updates itself

	ZipURL, UploadURL string // the URLs that download the folder and start an upload
	SelectionMode     bool   // the listing shows checkboxes
	CurrentDir        string

	Dialogs        []*nameDialog
	NewFileURL     string            // the editor for a new text file
	FileRequestURL string            // the page that lets guests upload into this folder
	CanShare       bool              // the selection can be shared
	ShareURL       string            // the Share sheet for this folder, if it can be shared
	MatchingAlbums []AlbumLink       // albums that match the search
	MatchingSites  []SiteLink        // sites that match the search
	Site           *SiteLink         // the site that these files belong to, or nil
	RewindURL      string            // "Go back in time" for this folder, if the user may use it
	NewSiteURL     string            // the page that creates a website from this folder
	Album          *albumListingInfo // nil unless the files belong to an album
	SharedWith     *sharingLine      // set for a folder that others can open
	PhotosSwitch   *photosSwitch     // set for one of the user's own folders
	ReadOnly       bool              // the user may only read
	ConflictText   string            // names the files of the folder that were changed in two places
}

// pagination is the template data of the links to the pages of a list.
type pagination struct {
	PageLinks    []viewLink
	RowRangeText string // says which rows are shown, if there are several pages
	PageNumber   int    // zero for the first page
	offset       int    // the index of the first row on the page
}

// viewLink is a link to another view of a listing: a sort order or a page.
type viewLink struct {
	Text, URL string
	IsCurrent bool // this view is the one shown
	Rel       string
}

func (p pathRequest) renderFolderPage(f *page.Form) error {
	return p.renderListing(f, p.renameDialog())
}

func (p pathRequest) renderListing(f *page.Form, rename *nameDialog) error {
	body, err := p.buildListingBody()
	if err != nil {
		return err
	}
	if !body.ReadOnly {
		body.Dialogs = []*nameDialog{rename, p.newFolderDialog(f, body.URL+"?do=mkdir", body.URL)}
	}
	if body.SearchQuery == "" && body.View == "" {
		body.PhotosSwitch = p.newPhotosSwitch()
	}
	p.allowEmbeddedPDF()
	return p.Render("files", page.Page{ExtraStylesheet: "files.css", Title: body.FolderName, ActiveTab: "files", Form: f, Body: body, IsWide: true, AutoUpdates: body.Replication.IsReplicating || body.Album != nil})
}

func (p pathRequest) buildListingBody() (listingBody, error) {
	body := listingBody{SpaceName: p.spaceName, URL: p.urlFor("/files", p.path), TrashURL: p.urlFor("/removed", ""), Breadcrumbs: p.breadcrumbs(),
		ZipURL: p.zipURL(p.path), UploadURL: p.urlFor("/upload", p.path), CurrentDir: p.path, Replication: p.buildReplicationBody(),
		Album: p.albumInfo(), ReadOnly: p.fs.ReadOnly(), CanShare: p.canShare(), ShareURL: p.shareURL(p.path), Site: p.site, NewSiteURL: p.newSiteURL(p.path), RewindURL: p.rewindURL(p.path)}
	body.RowRenderer = &rowRenderer{req: p.Request, iconCache: map[string]string{}}
	_, name := space.Split(p.path)
	if body.FolderName = collation.DisplayName(name); name == "" {
		body.FolderName = p.rootTitle()
	}
	params := p.R.URL.Query()
	body.SearchQuery = strings.TrimSpace(params.Get("q"))
	if body.View = p.requestedView(); body.View != "" {
		body.FolderName = p.Translate("files.view." + body.View)
	}
	isFolder := body.SearchQuery == "" && body.View == ""
	body.SelectionMode = params.Has("pick") && isFolder
	body.OffersViews = p.isPersonalSpace() && p.path == "/" && body.SearchQuery == ""
	body.NewFileURL = p.newFileURL()
	body.FileRequestURL = p.fileRequestURL()
	layout := rememberedChoice(p, "layout", cookie.LayoutName, []string{layoutList, layoutGrid})
	body.IsGrid = layout == layoutGrid
	body.LayoutURL = p.listingURLWith("layout", layoutGrid)
	if body.IsGrid {
		body.LayoutURL = p.listingURLWith("layout", layoutList)
	}
	by := p.requestedSortOrder()
	found, folder, err := p.listOrSearch(body.SearchQuery, by)
	list := folder.entries
	if !isFolder {
		list = pointersTo(found.entries)
	}
	if err == nil && p.isPersonalSpace() {
		body.MatchingAlbums, err = p.SearchAlbums(p.Request, body.SearchQuery)
	}
	if err == nil && p.isPersonalSpace() {
		body.MatchingSites, err = p.searchSites(p.Request, body.SearchQuery)
	}
	if err != nil {
		return body, err
	}
	body.pagination = p.paginate(list, body.SelectionMode)
	offset := body.offset
	body.MayHaveMoreResults = found.mayHaveMore && offset+rowsPerPage >= len(list)
	body.SearchWarning, body.HasEntriesBesidesSharedFolders = found.warning, len(list) > 0
	var shown []space.Info
	for _, info := range list[offset:min(offset+rowsPerPage, len(list))] {
		shown = append(shown, *info)
	}
	first, inConflict := offset, folder.conflicts // first is the index of the first shown entry in found
	if isFolder {
		found, first = listing{entries: slices.Clone(shown)}, 0
		p.folderSizes.fill(p, shown)
		body.ConflictText = p.describeConflicts(inConflict)
	}
	if body.Album != nil || slices.ContainsFunc(shown, func(i space.Info) bool { return i.Size == unknownSize }) {
		body.LiveUpdateURL = p.liveListingURL(by, layout)
	}
	body.Entries = make([]entryRow, 0, len(shown))
	labeller := p.newRowLabeller(found, first, len(shown), isFolder)
	body.SharedWith = labeller.describeFolder()
	for i, info := range shown {
		l := p.newListingRow(found, first+i)
		l.HasConflict = inConflict.includes(info)
		l.IsLost = body.Replication.lostNodes[info.NodeID]
		if isFolder {
			l.PageNumber, l.IsDraggable, l.Selected = body.PageNumber, !l.ReadOnly, body.SelectionMode && params.Get("pick") == info.Name
		}
		if isFolder && info.IsDir && info.Size != unknownSize {
			l.SizeText = p.Translator.FormatBytes(info.Size)
		}
		if body.View != "" {
			l.Subtitle = strings.TrimPrefix(l.ModifiedText+" · "+l.ParentName, " · ")
		}
		if body.IsGrid {
			l.enlargeThumbnail()
		}
		labeller.label(&l, found, first+i)
		if sortGroup(info) == 2 {
			body.JunkEntries = append(body.JunkEntries, l)
		} else {
			body.Entries = append(body.Entries, l)
		}
	}
	p.markReplacedShares(&body)
	if p.isPersonalSpace() && p.path == "/" && !body.SelectionMode && body.View == "" {
		if offset == 0 {
			p.addSharedFolderRows(&body)
		}
		if body.SearchQuery == "" {
			body.StorageBar = p.loadStorageBar()
		}
	}
	if len(list) > 1 && body.View != viewRecent {
		for _, o := range allSortOrders() {
			body.SortLinks = append(body.SortLinks, viewLink{Text: p.Translate(o.labelKey()), URL: p.listingURLWith("by", string(o), "page", ""), IsCurrent: o == by})
		}
	}
	return body, nil
}

// liveListingURL returns the URL of the updates of this listing. It names the remembered choices,
// because their cookies are sent only to /files.
func (p pathRequest) liveListingURL(by sortOrder, layout string) string {
	params := p.R.URL.Query()
	params.Set("by", string(by))
	params.Set("layout", layout)
	return p.urlFor("/live/files", p.path) + "?" + params.Encode()
}

// listOrSearch returns the search results if query is not empty, or the entries of the requested view.
// For any other request, it returns the folder instead.
func (p pathRequest) listOrSearch(query string, by sortOrder) (found listing, folder sortedFolder, err error) {
	switch view := p.requestedView(); {
	case query != "":
		found, err = p.search(query, by)
	case view == viewRecent:
		found, err = p.listRecent()
	case view == viewStarred:
		found, err = p.listStarred(by)
	default:
		folder, err = p.listingCache.get(p, by)
	}
	return found, folder, err
}

// paginate returns the requested page of a listing. The request selects a page by its number or by
// the name of an entry on it.
func (p pathRequest) paginate(list []*space.Info, isSelecting bool) pagination {
	params, current := p.R.URL.Query(), p.requestedPage()
	name := params.Get("at")
	if isSelecting && !params.Has("page") {
		name = params.Get("pick")
	}
	if name != "" {
		if i := slices.IndexFunc(list, func(i *space.Info) bool { return i.Name == name }); i >= 0 {
			current = i / rowsPerPage
		}
	}
	return p.newPagination(len(list), current, func(n string) string { return p.listingURLWith("page", n, "at", "") })
}

// requestedPage returns the index of the page that the URL names. An invalid number selects the
// first page.
func (p pathRequest) requestedPage() int {
	n, _ := strconv.Atoi(p.R.URL.Query().Get("page"))
	return max(n, 1) - 1
}

// newPagination describes the page with the index current, or the last page, of a list of rowCount
// rows. urlOf returns the address of the page with a given number.
func (p pathRequest) newPagination(rowCount, current int, urlOf func(number string) string) pagination {
	last := max(0, rowCount-1) / rowsPerPage
	current = min(current, last)
	pages := pagination{offset: current * rowsPerPage}
	if current > 0 {
		pages.PageNumber = current + 1
	}
	if last > 0 {
		pages.RowRangeText = p.Translate("files.range", "from", pages.offset+1, "to", min(pages.offset+rowsPerPage, rowCount), "all", rowCount)
	}
	for _, n := range pageLinkIndexes(current, last) {
		c := viewLink{Text: strconv.Itoa(n + 1), URL: urlOf(strconv.Itoa(n + 1)), IsCurrent: n == current}
		c.Rel = map[int]string{current - 1: "prev", current + 1: "next"}[n]
		pages.PageLinks = append(pages.PageLinks, c)
	}
	return pages
}

// pageLinkIndexes returns the indexes of the first page, the last page, and the pages near the
// current one. It returns nil if there is only one page.
func pageLinkIndexes(current, last int) (list []int) {
	for n := 0; n <= last && last > 0; n++ {
		if n == 0 || n == last || n >= current-2 && n <= current+2 {
			list = append(list, n)
		}
	}
	return list
}

// listingURLWith returns the URL of this listing with changed query parameters. The arguments are
// pairs of name and value, and an empty value removes the parameter.
func (p pathRequest) listingURLWith(pairs ...string) string {
	params := url.Values{}
	for _, name := range []string{"q", "by", "page", "pick", "at", "view"} {
		if p.R.URL.Query().Has(name) {
			params.Set(name, p.R.URL.Query().Get(name))
		}
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		if params.Set(pairs[i], pairs[i+1]); pairs[i+1] == "" {
			params.Del(pairs[i])
		}
	}
	return p.urlFor("/files", p.path) + "?" + params.Encode()
}
