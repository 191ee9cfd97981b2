package filesui

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/safeimage"
	"redhen/provision/text/collation"
)

// pathRequest is a folder or file on its way to a page.
type pathRequest struct {
	*pageRequest
	spaceName    string
	path         string // clean
	fs           *space.FS
	album        *album.Album  // nil: they are the person's own, or a site's
	site         *SiteLink     // nil: the same, or an album's
	uploadTarget *UploadTarget // nil: what is uploaded goes to path
}

// resolvePath finds what a path under /files/, /get/ or /removed/ means.
func (q *pageRequest) resolvePath() (p pathRequest, err error) {
	p = pathRequest{pageRequest: q, spaceName: q.R.PathValue("space")}
	if p.path, err = space.Clean("/" + q.R.PathValue("path")); err != nil {
		return p, err
	}
	if p.fs, err = q.cfg.Spaces.Space(q.R.Context(), q.User.Account, p.spaceName); err != nil {
		return p, err
	}
	if p.site = q.Pages.findSiteLink(p.spaceName); p.site == nil {
		p.album, err = q.FindAlbum(q.Request, p.spaceName)
	}
	return p, err
}

// urlFor is the address of a path below /files, /get or /removed.
func (p pathRequest) urlFor(prefix, filePath string) string {
	u := url.URL{Path: path.Join(prefix, p.spaceName, filePath)}
	return u.EscapedPath()
}

func (q *pageRequest) handleOwnFilesRedirect() error {
	q.Redirect("/files/" + url.PathEscape(q.User.LoginName))
	return nil
}

// entryRow is one file or folder of a list.
type entryRow struct {
	Name, DisplayName               string // as it is, and as people see it
	PageURL, ContentURL, ParentName string
	ZipURL                          string
	Kind                            string // folder, picture, film, sound, text, other
	ThumbnailURL                    string // the address of a small picture; empty: there is none
	Size                            string
	ModifiedText                    string
	IsDir                           bool
	ReadOnly                        bool   // it is not the person's to change
	ShareURL                        string // the page that shows it to somebody; empty in an album
	NewSiteURL                      string // the page that makes a site of it; empty but for one's own folders
	CopyToOwnURL                    string // takes it from an album into one's own files; else empty

	// In a list: the folder that it is, and its page, if that is not the first.
	ListingURL string
	PageNumber int
	Selected   bool
}

// breadcrumb is one step of the way to a folder.
type breadcrumb struct{ Name, URL string }

func (q *pageRequest) handleFilesPage() error {
	p, err := q.resolvePath()
	if err != nil {
		return err
	}
	info, err := p.fs.Stat(q.R.Context(), p.path)
	if err != nil {
		return err
	}
	if !info.IsDir {
		return p.renderFilePage(info, q.NewForm())
	}
	return p.renderFolderPage(q.NewForm())
}

// describeReplication says where the files of a space are.
func (p pathRequest) describeReplication(s status.Space) string {
	switch {
	case !s.Known:
		return p.Translate("kept.unknown")
	case s.AllEvicted:
		return p.Translate("kept.ending")
	case s.UnreplicatedWrites > 0 && s.FitsNoSecondHouse():
		return p.Translate("kept.no-room", "n", s.UnreplicatedWrites)
	case s.LastHouse != "":
		return p.Translate("kept.last", "house", s.LastHouse)
	case s.UnreplicatedWrites > 0:
		return p.Translate("kept.waiting", "n", s.UnreplicatedWrites)
	case len(s.Houses) == 0:
		return p.Translate("kept.none")
	case slices.ContainsFunc(s.Lagging, func(l status.LaggingReplica) bool { return l.Offline }):
		return p.Translate("kept.houses", "n", len(s.Houses), "houses", p.Translator.JoinList(s.Houses)) + " " + p.Translate("kept.offline")
	case len(s.Houses) < s.PossibleCopies:
		return p.Translate("kept.growing", "n", len(s.Houses), "all", s.PossibleCopies, "houses", p.Translator.JoinList(s.Houses))
	}
	return p.Translate("kept.houses", "n", len(s.Houses), "houses", p.Translator.JoinList(s.Houses))
}

func (p pathRequest) newEntryRow(info space.Info, withParent bool) entryRow {
	l := entryRow{Name: info.Name, DisplayName: collation.DisplayName(info.Name), PageURL: p.urlFor("/files", info.Path), ContentURL: p.urlFor("/get", info.Path), ZipURL: p.urlFor("/zip", info.Path), Kind: "folder",
		IsDir: info.IsDir, ModifiedText: p.FormatTime(info.ModTime), ReadOnly: !p.fs.CanModify(info.Author)}
	if pickQuery := "?space=" + url.QueryEscape(p.spaceName) + "&pick=" + url.QueryEscape(info.Path); p.album != nil {
		l.CopyToOwnURL = "/albums/keep" + pickQuery
	} else if p.cfg.Albums != nil && p.isPersonalSpace() {
		l.ShareURL = "/albums/show" + pickQuery
	}
	if info.IsDir && p.cfg.Sites != nil && p.isPersonalSpace() {
		l.NewSiteURL = "/sites/new?folder=" + url.QueryEscape(info.Path)
	}
	if !info.IsDir {
		k, known := filetype.FromName(info.Name)
		l.Size, l.Kind = p.Translator.FormatBytes(info.Size), string(k.Category)
		if thumbnail.MayHaveThumbnail(info.Name, info.Size) || !known && info.Size > 0 && info.Size <= safeimage.MaxBytes { // what a file without an ending is, only its bytes tell
			l.ThumbnailURL = p.urlFor("/small", info.Path) + "?version=" + url.QueryEscape(info.Version.String())
		}
	}
	if info.ModTime.IsZero() {
		l.ModifiedText = ""
	}
	if withParent {
		dir, _ := space.Split(info.Path)
		if l.ParentName = collation.DisplayName(dir); dir == "/" {
			l.ParentName = p.rootTitle()
		}
	}
	return l
}

func (p pathRequest) breadcrumbs() []breadcrumb {
	list := []breadcrumb{{p.rootTitle(), p.urlFor("/files", "/")}}
	filePath := "/"
	for _, name := range strings.Split(strings.Trim(p.path, "/"), "/") {
		if name != "" {
			filePath = space.Join(filePath, name)
			list = append(list, breadcrumb{collation.DisplayName(name), p.urlFor("/files", filePath)})
		}
	}
	return list
}

// fileBody is one file.
type fileBody struct {
	entryRow
	Breadcrumbs      []breadcrumb
	TextPreview      string // its beginning, of a text
	PreviewTruncated bool   // Text is not all
	MediaType        string // media type, if a browser may show it
	Versions         []versionRow
	MoveTargets      []string // where it can go
	ParentDir        string   // the folder it is in
	Author           string
	FullScreenURL    string // the page that has it on the whole screen, if it is a photo or a film
	Replication      replicationBody
}

type versionRow struct {
	ID, ModifiedText, Size, Author, ContentURL string
	IsCurrent                                  bool
}

func (p pathRequest) renderFilePage(info space.Info, f *page.Form) error {
	dir, _ := space.Split(p.path)
	body := fileBody{entryRow: p.newEntryRow(info, false), Breadcrumbs: p.breadcrumbs(), ParentDir: dir, Replication: p.buildReplicationBody()}
	body.Breadcrumbs[len(body.Breadcrumbs)-2].URL += "?at=" + url.QueryEscape(info.Name) // back to where it is in the list
	sniffed := p.sniffContent()
	if body.Kind = string(sniffed.Kind.Category); sniffed.Kind.CanDisplayInline() {
		body.MediaType, body.TextPreview, body.PreviewTruncated = sniffed.Kind.MediaType, sniffed.TextPreview, sniffed.Truncated
	}
	if photometa.IsPhotoOrVideo(info.Name) {
		body.FullScreenURL = p.urlFor("/photo", info.Path)
	}
	users := p.userNames()
	body.Author = users[info.Author]
	versions, err := p.fs.Versions(p.R.Context(), p.path)
	if err != nil {
		return err
	}
	for _, v := range versions {
		id := v.Version.String()
		body.Versions = append(body.Versions, versionRow{ID: id, ModifiedText: p.FormatTime(v.ModTime), Size: p.Translator.FormatBytes(v.Size),
			Author: users[v.Author], IsCurrent: v.Version == info.Version, ContentURL: body.ContentURL + "?version=" + url.QueryEscape(id)})
	}
	if body.MoveTargets, err = p.listMoveTargets(); err != nil {
		return err
	}
	return p.Render("file", page.Page{Title: collation.DisplayName(info.Name), ActiveTab: "files", Form: f, Body: body})
}

// sniffContent is what the newest version tells, or its name when that cannot be read now.
func (p pathRequest) sniffContent() (s space.SniffResult) {
	_, name := space.Split(p.path)
	s.Kind, _ = filetype.FromName(name)
	if file, err := p.fs.Open(p.R.Context(), p.path); err == nil {
		defer file.Close()
		if seen, err := file.Sniff(); err == nil {
			return seen
		}
	}
	return s
}

// listMoveTargets lists where a file can be moved to: at most maxMoveTargets folders, the upper ones first.
func (p pathRequest) listMoveTargets() (list []string, err error) {
	list = []string{"/"}
	for i := 0; i < len(list) && len(list) < maxMoveTargets; i++ {
		in := p
		in.path = list[i]
		infos, err := p.listings.getStale(in)
		if errors.Is(err, space.ErrNotFound) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		for _, info := range infos {
			if info.IsDir && len(list) < maxMoveTargets {
				list = append(list, info.Path)
			}
		}
	}
	collation.Sort(list, func(path string) string { return path })
	return list, nil
}
