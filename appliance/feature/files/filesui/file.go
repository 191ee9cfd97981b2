package filesui

import (
	"cmp"
	"context"
	"errors"
	"html/template"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/frontend/download"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/safeimage"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// pathRequest is a request for one file or folder in a space.
type pathRequest struct {
	*pageRequest
	spaceName    string
	path         string // the cleaned path within the space
	fs           *space.FS
	album        *album.Album  // nil unless the space is an album
	site         *SiteLink     // nil unless the space is a site
	uploadTarget *UploadTarget // chooses the destination folder of each uploaded file; if nil, uploads are stored at path

	sharedStars func() album.Stars // the user's stars in shared folders; may be nil
}

// resolvePath resolves the space and path in a URL under /files/, /get/ or /removed/.
func (r *pageRequest) resolvePath() (pathRequest, error) {
	return r.resolve(r.R.PathValue("space"), "/"+r.R.PathValue("path"))
}

// resolve opens the user's view of the named space, for a request about filePath.
func (r *pageRequest) resolve(spaceName, filePath string) (p pathRequest, err error) {
	p = pathRequest{pageRequest: r, spaceName: spaceName, sharedStars: r.lazySharedStars()}
	if p.path, err = space.Clean(filePath); err != nil {
		return p, err
	}
	if p.fs, err = r.cfg.SpaceOpener.Space(r.R.Context(), r.UserSession.Account, p.spaceName); err != nil {
		return p, err
	}
	if p.site = r.Pages.findSiteLink(p.spaceName); p.site == nil {
		p.album, err = r.FindAlbum(r.Request, p.spaceName)
	}
	return p, err
}

// urlFor returns the URL of a path in this space under a prefix such as /files, /get or /removed.
func (p pathRequest) urlFor(prefix, filePath string) string {
	u := url.URL{Path: path.Join(prefix, p.spaceName, filePath)}
	return u.EscapedPath()
}

func (r *pageRequest) handleOwnFilesRedirect() error {
	own := url.URL{Path: "/files/" + r.UserSession.LoginName}
	if r.R.URL.Query().Has("view") {
		own.RawQuery = r.R.URL.RawQuery
	}
	r.Redirect(own.String())
	return nil
}

// entryRow is one file or folder in a directory listing.
type entryRow struct {
	Name, DisplayName               string // the stored name, and the name as it is displayed
	PageURL, ContentURL, ParentName string
	ZipURL                          string
	IsRotated                       bool   // users have rotated the photo
	EditURL                         string // the text editor, if the user can edit the file
	Kind                            string // folder, picture, film, sound, text or other
	ThumbnailURL                    string // empty if the file has no thumbnail
	SizeText                        string
	ModifiedText                    string
	IsDir                           bool
	ReadOnly                        bool   // the user may not change the entry
	ShareURL                        string // the page that shares the entry; empty in an album
	NewSiteURL                      string // the page that creates a website from this folder; only in the user's own files
	RewindURL                       string // "Go back in time" for this folder, if the user may use it
	CopyToOwnURL                    string // copies the entry to the user's own files; only in an album

	// MembersURL and Subtitle are set only in the row of a shared folder. They lead to its members
	// and say who shares it.
	MembersURL, Subtitle string
	// SharingText says who else can see the entry.
	SharingText string

	// ListingURL is the URL of the folder whose listing contains the row. PageNumber is the page of
	// that listing, or zero for the first page.
	ListingURL string
	PageNumber int
	Selected   bool

	HasConflict bool // another version of the file was saved beside it
	IsLost      bool // no house has the content of the file

	CanStar, IsStarred bool
	IsSharedFile       bool // the entry is shared on its own with the user, who cannot rename, move or delete it
	IsDraggable        bool // the row is in the listing of its folder, and the user may move it
}

// breadcrumb is one link in the breadcrumb trail of a folder.
type breadcrumb struct{ Name, URL string }

func (r *pageRequest) handleFilesPage() error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	if IsOwnShare(r.Request, p.album) {
		return r.RedirectToOwnFolder(r.Request, *p.album, "/files", p.path)
	}
	info, err := p.fs.Stat(r.R.Context(), p.path)
	if err != nil {
		return err
	}
	if r.R.URL.Query().Get("do") == "rename" {
		return p.renderRenameDialog(r.NewForm())
	}
	if !info.IsDir {
		return p.renderFilePage(info, r.NewForm())
	}
	if p.fs.IsSingleFile() && !r.R.URL.Query().Has("action") {
		return p.redirectToSharedFile()
	}
	if r.R.URL.Query().Has("action") {
		return p.handleFolderBrowser(r.NewForm())
	}
	return p.renderFolderPage(r.NewForm())
}

// describeReplication says which houses store the files of a space.
func (p pathRequest) describeReplication(s status.Space) string {
	backlogs := status.DescribeBacklogs(p.Translator, s.Backlogs)
	switch {
	case s.HasStrandedWrites():
		return strings.TrimSpace(backlogs)
	case !s.ReplicationKnown:
		return p.Translate("kept.unknown")
	case s.AwaitsBackup:
		return p.Translate("restore.space.short")
	case s.AllEvicted:
		return p.Translate("kept.ending")
	case s.UnreplicatedWrites > 0 && s.IsTooLargeForSecondHouse():
		return p.Translate("kept.no-room", "n", s.UnreplicatedWrites) + backlogs
	case s.SoleHolderHouse != "":
		return p.TranslateWithLinks("kept.last", "house", s.SoleHolderHouse)
	case s.UnreplicatedWrites > 0:
		return p.Translate("kept.waiting", "n", s.UnreplicatedWrites) + backlogs
	case len(s.HousesWithCompleteCopy) == 0:
		return p.Translate("kept.none")
	case s.Repair == status.RepairRunning:
		return p.listCompleteCopies(s) + " " + p.Translate("summary.repair.running")
	case slices.ContainsFunc(s.LaggingReplicas, func(l status.LaggingReplica) bool { return l.Offline }):
		return p.listCompleteCopies(s) + " " + p.Translate("kept.offline")
	case len(s.HousesWithCompleteCopy) < s.PossibleCopies:
		return p.Translate("kept.growing", "n", len(s.HousesWithCompleteCopy), "all", s.PossibleCopies, "houses", p.Translator.JoinList(s.HousesWithCompleteCopy))
	}
	return p.listCompleteCopies(s)
}

func (p pathRequest) listCompleteCopies(s status.Space) string {
	return p.Translate("kept.houses", "n", len(s.HousesWithCompleteCopy), "houses", p.Translator.JoinList(s.HousesWithCompleteCopy))
}

// DownloadURL returns the target of a file's download button.
func (l entryRow) DownloadURL() string {
	if l.IsRotated {
		return l.ContentURL + "?save&" + download.UprightParam
	}
	return l.ContentURL + "?save"
}

// newEntryRow returns the row for a file or folder. If withParent is true, the row names the parent
// folder.
func (p pathRequest) newEntryRow(info space.Info, withParent bool) entryRow {
	l := entryRow{Name: info.Name, DisplayName: collation.DisplayName(info.Name), PageURL: p.urlFor("/files", info.Path), ContentURL: p.urlFor("/get", info.Path), ZipURL: p.zipURL(info.Path), Kind: "folder",
		IsDir: info.IsDir, ModifiedText: p.FormatTime(info.ModTime), ReadOnly: !p.fs.CanModify(info.Author)}
	dir, _ := space.Split(info.Path)
	l.ListingURL, l.CanStar, l.IsStarred = p.urlFor("/files", dir), p.isPersonalSpace() || p.isInSharedFolder(), p.hasStar(info)
	l.IsSharedFile = p.fs.IsSingleFile()
	if l.ShareURL = p.shareURL(info.Path); p.album != nil {
		l.CopyToOwnURL = "/albums/keep" + p.selectionQuery(info.Path)
	}
	if info.IsDir {
		l.NewSiteURL, l.RewindURL = p.newSiteURL(info.Path), p.rewindURL(info.Path)
	}
	if !info.IsDir {
		k, known := filetype.FromName(info.Name)
		l.SizeText, l.Kind = p.Translator.FormatBytes(info.Size), string(k.Category)
		l.EditURL = p.editURL(info, k)
		l.IsRotated = photolib.RotationOf(info).QuarterTurns() != 0
		mayHaveThumbnail := thumbnail.MayHaveThumbnail(info.Name, info.Size) || !known && info.Size > 0 && info.Size <= safeimage.MaxFileBytes // without a known extension, only the content tells the type
		if mayHaveThumbnail && !visibility.IsConcealed(info.Props) {
			l.ThumbnailURL = p.urlFor("/small", info.Path) + "?version=" + url.QueryEscape(info.VersionID.String()) + "&r=" + thumbnailRevision
			if r := photolib.RotationOf(info); r != 0 { // browsers cache thumbnails by URL
				l.ThumbnailURL += "&turns=" + strconv.Itoa(int(r))
			}
		}
	}
	if info.ModTime.IsZero() {
		l.ModifiedText = ""
	}
	if withParent {
		if l.ParentName = collation.DisplayName(dir); dir == "/" {
			l.ParentName = p.rootTitle()
		}
	}
	return l
}

func (p pathRequest) breadcrumbs() []breadcrumb {
	return p.breadcrumbsWith(func(dir string) string { return p.urlFor("/files", dir) })
}

func (p pathRequest) breadcrumbsWith(urlOf func(dir string) string) []breadcrumb {
	list := []breadcrumb{{p.rootTitle(), urlOf("/")}}
	filePath := "/"
	for _, name := range strings.Split(strings.Trim(p.path, "/"), "/") {
		if name != "" {
			filePath = space.Join(filePath, name)
			list = append(list, breadcrumb{collation.DisplayName(name), urlOf(filePath)})
		}
	}
	return list
}

// fileBody is the template data of the page of one file.
type fileBody struct {
	entryRow
	Breadcrumbs        []breadcrumb
	Markdown           *markdownBody // set if the file is shown formatted
	IsPlainMarkdown    bool          // the file is too large or too complex to be shown formatted
	TextPreview        string        // the beginning of a text file
	PreviewTruncated   bool          // TextPreview is not the whole file
	MediaType          string        // set only if a browser may display the file
	RenditionURL       string        // a JPEG of a picture that browsers cannot display, such as a HEIC photo
	Versions           []versionRow
	MoreVersions       []versionRow // those after the first shownVersionCount, which are collapsed
	ListedVersionCount int          // set if the file has more versions than are listed
	IsPDF              bool
	MenuItems          template.HTML // the actions that the row of buttons lacks
	RenameDialog       *nameDialog   // nil if the user cannot rename the file
	AuthorName         string
	FullScreenURL      string // the full-screen page of a photo or video
	Replication        replicationBody
	SharedBy           *sharingLine // set if IsSharedFile
	OtherVersions      []entryRow   // the files that are in conflict with this one
	HasBackups         bool         // set only if IsLost
}

// shownVersionCount is the number of versions that a page shows at first. Each checked task adds one.
const shownVersionCount = 5

type versionRow struct {
	ID, ModifiedText, SizeText, AuthorName, ContentURL string
	RestoreURL                                         string // empty if the user cannot restore the version
	IsCurrent                                          bool
}

func (p pathRequest) renderFilePage(info space.Info, f *page.Form) error {
	body := fileBody{entryRow: p.newEntryRow(info, false), Breadcrumbs: p.breadcrumbs(), Replication: p.buildReplicationBody()}
	body.Breadcrumbs = body.Breadcrumbs[:len(body.Breadcrumbs)-1]                        // the heading has the name
	body.Breadcrumbs[len(body.Breadcrumbs)-1].URL += "?at=" + url.QueryEscape(info.Name) // link back to the file's position in the listing
	p.addSharing(&body)
	body.OtherVersions = p.listOtherVersions(info)
	body.IsLost = body.Replication.lostNodes[info.NodeID]
	body.HasBackups = body.IsLost && p.hasBackups()
	sniffed := p.sniffContent()
	body.EditURL = p.editURL(info, sniffed.FileType)
	body.IsPDF = sniffed.FileType.MediaType == pdfMediaType && info.Size > 0
	if body.Kind = string(sniffed.FileType.Category); sniffed.FileType.CanDisplayInline() {
		body.MediaType, body.TextPreview, body.PreviewTruncated = sniffed.FileType.MediaType, sniffed.TextPreview(), sniffed.Truncated
	}
	if sniffed.FileType.Category == filetype.Video && body.MediaType != "" && p.hasUnplayableCodec() {
		body.MediaType = ""
	}
	if photometa.IsPhotoOrVideo(info.Name) {
		body.FullScreenURL = p.urlFor("/photo", info.Path)
		needsRendition := body.MediaType == "" || body.MediaType == "image/bmp" // a BMP file is uncompressed and slow to load
		if needsRendition && sniffed.FileType.Category == filetype.Image && sniffed.FileType.CanThumbnail() {
			body.RenditionURL = p.urlFor("/screen", info.Path)
		}
	}
	users := p.userNames()
	body.AuthorName = users[info.Author]
	body.SharingText = p.DescribeReaders(p.Request, p.fs, info)
	versions, err := p.fs.Versions(p.R.Context(), p.path)
	if err != nil {
		return err
	}
	p.addVersions(&body, versions, info, users)
	if body.TextPreview != "" && !body.IsLost && isMarkdownName(info.Name) {
		body.Markdown, err = p.renderMarkdown(info) // the preview remains if this fails
		body.IsPlainMarkdown = errors.Is(err, errNotFormatted)
	}
	renderer := rowRenderer{req: p.Request}
	body.MenuItems = renderer.renderMoreActions(&body.entryRow)
	if renderer.canChange(&body.entryRow) {
		body.RenameDialog = p.renameDialog()
	}
	p.allowEmbeddedPDF()
	return p.Render("file", page.Page{Title: collation.DisplayName(info.Name), ActiveTab: "files", Form: f, Body: body, IsWide: true, ExtraStylesheet: "files.css"})
}

// addVersions fills in the version history of the file whose current version is info.
func (p pathRequest) addVersions(body *fileBody, versions []space.Info, info space.Info, users map[ident.AccountID]string) {
	if len(versions) >= catalog.MaxListedVersions {
		body.ListedVersionCount = len(versions)
	}
	rows := make([]versionRow, len(versions))
	for i, v := range versions {
		id := v.VersionID.String()
		rows[i] = versionRow{
			ID:           id,
			ModifiedText: p.FormatTime(cmp.Or(v.CreatedAt, v.ModTime)), // a restored version keeps its old ModTime
			SizeText:     p.Translator.FormatBytes(v.Size),
			AuthorName:   users[v.Author],
			IsCurrent:    v.VersionID == info.VersionID,
			ContentURL:   body.ContentURL + "?version=" + url.QueryEscape(id),
		}
		if !body.ReadOnly {
			rows[i].RestoreURL = body.PageURL + "?do=restore"
		}
	}
	shown := min(len(rows), shownVersionCount)
	body.Versions, body.MoreVersions = rows[:shown], rows[shown:]
}

// sniffContent detects the type of the file's current version from its content. If the content
// cannot be read at the moment, it derives the type from the name.
func (p pathRequest) sniffContent() (s space.SniffResult) {
	_, name := space.Split(p.path)
	s.FileType, _ = filetype.FromName(name)
	if file, err := p.fs.Open(p.R.Context(), p.path); err == nil {
		defer file.Close()
		if seen, err := file.Sniff(); err == nil {
			return seen
		}
	}
	return s
}

// codecCheckTimeout limits how long the page of a video waits for content from another house.
const codecCheckTimeout = 2 * time.Second

// hasUnplayableCodec reports whether the file is a video that browsers are known not to play.
func (p pathRequest) hasUnplayableCodec() bool {
	ctx, cancel := context.WithTimeout(p.R.Context(), codecCheckTimeout)
	defer cancel()
	file, err := p.fs.Open(ctx, p.path)
	if err != nil {
		return false
	}
	defer file.Close()
	return photometa.ReadMetadata("", file, file.Info().Size).Codec.IsUnplayable()
}
