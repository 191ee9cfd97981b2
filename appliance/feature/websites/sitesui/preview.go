package sitesui

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
)

// assetBaseURL returns the URL below which the editor and its preview load the site's images and
// stylesheets.
func (q *request) assetBaseURL() string {
	return "/site/" + url.PathEscape(q.R.PathValue("site")) + "/asset/"
}

// previewVisit returns the site.Visit (the description of a page request) that the site renderer
// needs to show file to the requesting editor.
func (s *siteRequest) previewVisit(file string) site.Visit {
	return site.Visit{Site: s.site, Path: "/" + file, BasePath: s.assetBaseURL(), IsDraft: true, Translator: s.Translator}
}

// handlePreview renders the submitted edit form as visitors would see it, and stores nothing. The
// page is wrapped in JSON, so that no browser opens it in the origin of the web UI.
func (s *siteRequest) handlePreview() error {
	file, err := cleanSitePath(s.R.URL.Query().Get("file"))
	if err != nil {
		return err
	}
	_, text, err := s.readEditForm(file)
	if err != nil {
		return err
	}
	if !isMarkdown(file) || len(text) > maxTextBytes {
		return page.ErrFormTooLarge
	}
	if err := budget.Reserve(s.R.Context(), budget.EstimateParseMemory(int64(len(text)))); err != nil {
		return err
	}
	rendered, err := s.SiteRenderer.Preview(s.R.Context(), s.previewVisit(file), text)
	if err == nil {
		s.writeJSON(http.StatusOK, map[string]string{"page": string(rendered)})
	}
	return err
}

// handlePreviewAsset serves an image or stylesheet of the site to its editors.
func (s *siteRequest) handlePreviewAsset() error {
	s.SiteRenderer.ServePreviewAsset(s.W, s.R, s.previewVisit(s.R.PathValue("path")))
	return nil
}

func (q *request) writeJSON(status int, body any) {
	q.W.Header().Set("Content-Type", "application/json")
	q.W.WriteHeader(status)
	_ = json.NewEncoder(q.W).Encode(body) // fails only if the browser has disconnected
}

// linkTarget is an image or a page of the site that can be inserted into a page.
type linkTarget struct {
	// Destination is the destination as it is written in the page.
	Destination string `json:"to"`
	// ImageURL is where the editor loads an image, and ThumbnailURL is a smaller version if there
	// is one.
	ImageURL     string `json:"src"`
	ThumbnailURL string `json:"-"`
	Name         string `json:"-"`
}

// relativeURL returns the URL of the file target as seen from the page file. Both are paths within
// the site.
func relativeURL(file, target string) string {
	return strings.Repeat("../", strings.Count(file, "/")) + (&url.URL{Path: target}).String()
}

func (q *request) newImageTarget(file, image string) linkTarget {
	return linkTarget{Destination: relativeURL(file, image), ImageURL: q.assetBaseURL() + escapePath(image), Name: path.Base(image)}
}

// listLinkTargets returns up to maxListedFiles of the site's images, and all pages, for use in the
// page file. It ignores errors, because the editor works without the lists.
func (s *siteRequest) listLinkTargets(file string) (images, pages []linkTarget, hasMoreImages bool) {
	ctx := s.R.Context()
	root, _ := s.draftOrPublishedRoot(ctx)
	extensions := []string{".md", ".html", ".htm", ".jpg", ".jpeg", ".png", ".gif", ".webp", ".avif", ".svg"}
	for info, err := range s.spaceFS.Find(ctx, root, catalog.FileQuery{Extensions: extensions}) {
		if err != nil {
			break
		}
		switch e := s.newFileEntry(root, info); {
		case isPage(e.Path):
			to := escapePath("/" + trimExtension(e.Path))
			if isFrontPage(info.Name) {
				to, _ = path.Split(to)
			}
			pages = append(pages, linkTarget{Destination: to, Name: e.Name})
		case len(images) == maxListedFiles:
			hasMoreImages = true
		default:
			image := s.newImageTarget(file, e.Path)
			image.ThumbnailURL = e.ThumbnailURL
			images = append(images, image)
		}
	}
	slices.SortFunc(pages, func(a, b linkTarget) int { return strings.Compare(a.Destination, b.Destination) })
	return images, pages, hasMoreImages
}
