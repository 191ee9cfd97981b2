package sitesui

import (
	"context"
	"encoding/hex"
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// maxListedFiles is the maximum number of web pages in the list of a site's files. The same limit
// applies separately to the site's other files.
const maxListedFiles = 200

// fileListData is the template data for the list of a site's pages and files. It lists the draft if
// there is one.
type fileListData struct {
	siteHeader
	PageFiles, Files      []fileEntry
	OmittedFileCount      int
	HasUnpublishedChanges bool
	PreviewURL            string
}

// fileEntry is one file in the listing. Path is relative to the site's root and has no leading
// slash. ThumbnailURL is empty if the file has no thumbnail.
type fileEntry struct{ Path, Name, Detail, URL, Kind, ThumbnailURL, RemoveURL string }

// draftOrPublishedRoot returns the folder that editors work on: the draft, or the published folder if there
// is no draft. It waits until a partial draft is complete.
func (s *siteRequest) draftOrPublishedRoot(ctx context.Context) (string, error) {
	if err := s.DraftPreparer.CompleteDraft(ctx, s.draftPublisher); err != nil {
		return site.DraftDir, err
	}
	_, err := s.spaceFS.Stat(ctx, site.DraftDir)
	if errors.Is(err, space.ErrNotFound) {
		return site.PublicDir, nil
	}
	return site.DraftDir, err
}

func (s *siteRequest) handleFileList() error {
	ctx := s.R.Context()
	root, err := s.draftOrPublishedRoot(ctx)
	if err != nil {
		return err
	}
	state, err := s.draftPublisher.State(ctx)
	if err != nil {
		return err
	}
	s.DraftPreparer.Prepare(ctx, s.draftPublisher)
	var all []space.Info
	for info, err := range s.spaceFS.Find(ctx, root, catalog.FileQuery{}) {
		if errors.Is(err, space.ErrNotFound) {
			break
		} else if err != nil {
			return err
		}
		all = append(all, info)
	}
	collation.Sort(all, func(info space.Info) string { return info.Path })
	b := fileListData{siteHeader: s.newSiteHeader(), HasUnpublishedChanges: state.DraftDiffers, PreviewURL: access.DraftPath(s.site.Name)}
	for _, info := range all {
		switch e := s.newFileEntry(root, info); {
		case isFrontPage(e.Path):
			b.PageFiles = slices.Insert(b.PageFiles, 0, e)
		case isPage(e.Path) && len(b.PageFiles) < maxListedFiles:
			b.PageFiles = append(b.PageFiles, e)
		case !isPage(e.Path) && len(b.Files) < maxListedFiles:
			b.Files = append(b.Files, e)
		default:
			b.OmittedFileCount++
		}
	}
	s.labelDraftPages(ctx, root, b.PageFiles)
	return s.renderSitePage("site-pages", s.Translate("sites.pages"), nil, b)
}

func (s *siteRequest) newFileEntry(root string, info space.Info) fileEntry {
	file, escapedPath := strings.TrimPrefix(info.Path, root+"/"), escapePath("/"+s.site.Name+info.Path)
	k, _ := filetype.FromName(info.Name)
	e := fileEntry{Path: file, Name: s.displayName(file), Detail: s.Translator.FormatBytes(info.Size), URL: "/files" + escapedPath, Kind: string(k.Category)}
	if !isFrontPage(file) {
		e.RemoveURL = s.overviewURL() + "/pages"
	}
	if isEditableText(file) && info.Size <= maxTextBytes {
		e.URL, e.Kind = s.editURL(file), string(filetype.Text)
	}
	if isPage(file) {
		e.Detail = s.FormatTime(info.ModTime)
	}
	if thumbnail.MayHaveThumbnail(info.Name, info.Size) {
		e.ThumbnailURL = "/small" + escapedPath + "?version=" + url.QueryEscape(info.VersionID.String())
	}
	return e
}

// displayName returns the name under which file is displayed.
func (q *request) displayName(file string) string {
	switch {
	case isFrontPage(file):
		return q.Translate("sites.page.first")
	case isMarkdown(file):
		return collation.DisplayName(trimExtension(file))
	}
	return collation.DisplayName(file)
}

// frontPageEditURL returns the target of the "Edit" button. That is the edit form for the front
// page if the front page is Markdown. For any other site, such as an app, it is the list of pages.
func (s *siteRequest) frontPageEditURL(ctx context.Context, state draft.State) string {
	root := site.PublicDir
	if state.HasDraft && !state.DraftIsPartial {
		root = site.DraftDir
	}
	list, _ := s.spaceFS.List(ctx, root) // on error, link to the list of pages, which reports it
	frontPages := slices.DeleteFunc(list, func(info space.Info) bool { return !isFrontPage(info.Name) })
	if len(frontPages) == 1 && isMarkdown(frontPages[0].Name) {
		return s.editURL(frontPages[0].Name)
	}
	return s.overviewURL() + "/pages"
}

func (s *siteRequest) editURL(file string) string {
	return s.overviewURL() + "/edit?file=" + url.QueryEscape(file)
}

// handleRemoveFile removes a file from the draft. The confirmation message has a button that
// restores the file.
func (s *siteRequest) handleRemoveFile(f *page.Form) error {
	file, err := cleanSitePath(f.Values["file"])
	if err != nil {
		return err
	}
	ctx, pageURL := s.R.Context(), s.overviewURL()+"/pages"
	n := page.Flash{Text: s.Translate("sites.page.removed", "name", s.displayName(file))}
	var info space.Info
	if err = s.DraftPreparer.BeginDraft(ctx, s.draftPublisher); err == nil {
		info, err = s.spaceFS.Stat(ctx, site.DraftDir+"/"+file)
	}
	switch {
	case errors.Is(err, space.ErrNotFound):
		err = nil // the file is already gone, because the form was submitted twice
	case err == nil:
		_, err = s.spaceFS.Remove(ctx, info.Path, space.WriteOptions{})
		root, _ := s.spaceFS.Stat(ctx, site.DraftDir) // on error, the undo button will report that the draft is gone
		n.SetUndo(s.overviewURL()+"/back", s.Translate("undo"), "node", info.NodeID.String(), "draft", root.NodeID.String())
	}
	return s.redirectWithResult(err, pageURL, pageURL, n)
}

// handleRestoreFile restores a file to the draft from which it was removed, unless that draft has
// since been published or discarded.
func (s *siteRequest) handleRestoreFile(f *page.Form) error {
	ctx, pageURL := s.R.Context(), s.overviewURL()+"/pages"
	node, err := hex.DecodeString(f.Get("node"))
	if err != nil || len(node) != len(catalog.NodeID{}) {
		return space.ErrNotFound
	}
	if root, err := s.spaceFS.Stat(ctx, site.DraftDir); err != nil || root.NodeID.String() != f.Get("draft") {
		s.RedirectFlash(pageURL, page.Flash{IsError: true, Text: s.Translate("sites.undo.late")})
		return nil
	}
	if _, err = s.spaceFS.Locate(ctx, node); err != nil {
		_, err = s.spaceFS.RestoreFromTrash(ctx, catalog.NodeID(node), space.WriteOptions{})
	}
	return s.redirectWithResult(err, pageURL, pageURL, page.Flash{Text: s.Translate("sites.page.back")})
}

// cleanSitePath returns the cleaned path of a file within a site, without a leading slash.
func cleanSitePath(file string) (string, error) {
	cleaned, err := space.Clean("/" + file)
	if err == nil && cleaned == "/" {
		err = space.ErrNotFound
	}
	return strings.TrimPrefix(cleaned, "/"), err
}

func trimExtension(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

func isFrontPage(file string) bool {
	return isPage(file) && strings.EqualFold(trimExtension(file), "index")
}

// isEditableText reports whether the name of file suggests that it can be edited as text.
func isEditableText(file string) bool {
	k, _ := filetype.FromName(path.Base(file))
	return isPage(file) || k.Category == filetype.Text || slices.Contains([]string{".css", ".js", ".mjs", ".json", ".toml", ".svg"}, strings.ToLower(path.Ext(file)))
}

func escapePath(path string) string { return (&url.URL{Path: path}).EscapedPath() }
