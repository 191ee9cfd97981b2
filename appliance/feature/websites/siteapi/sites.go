package siteapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"

	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/staticexport"
	"redhen/appliance/frontend/api"
)

var (
	// ListSites lists the websites that the caller may edit.
	ListSites = api.Op[api.None, []Site]{Route: "GET /v1/sites", Access: api.User, Harmless: true}
	// PublishSite replaces the pages of a site. It first creates the site if necessary.
	PublishSite = api.Op[PublishRequest, PublishResult]{Route: "PUT /v1/sites/{site}", Access: api.User}
	// UndoSitePublish restores the previous pages of a site.
	UndoSitePublish = api.Op[SiteRequest, PublishResult]{Route: "POST /v1/sites/{site}/undo", Access: api.User}
	// SetSiteAudience sets who can see a site.
	SetSiteAudience = api.Op[SetAudienceRequest, Site]{Route: "PUT /v1/sites/{site}/audience", Access: api.User}
	// DeleteSite takes a site offline, and deletes it after 30 days. Until then, its editors can restore
	// it on the pages. Only the site's name is accepted, because titles are not unique.
	DeleteSite = api.Op[SiteRequest, api.None]{Route: "DELETE /v1/sites/{site}", Access: api.User}
	// GetSitePage returns a page of a site as an authorized visitor would see it. Its headers keep a
	// browser from displaying or running the page.
	GetSitePage = api.RawOp[SitePageRequest]{Route: "GET /v1/sites/{site}/pages/{path...}", Access: api.User}
)

// CodeUnlinkedFiles is the error code for a site that was not published because of [draft.UnlinkedAsk].
const CodeUnlinkedFiles = "unlinked-files"

// Site describes a website of the circle.
type Site struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// Audience says who can see the site. It is one of [AudienceNames].
	Audience     string   `json:"for"`
	EditorLogins []string `json:"makers"` // login names of the users who may edit the site
	// Path is the URL path at which every box serves the site.
	Path string `json:"path"`
}

// AudienceNames returns the names of the possible audiences of a site, in the order of the
// [circlestate.SiteAudience] values.
func AudienceNames() []string { return []string{"makers", "circle", "link", "everybody"} }

// SiteRequest names a site. If no user is named, the site's first editor acts.
type SiteRequest struct {
	Site string `json:"-" path:"site"`            // its name or title
	As   string `json:"-" query:"as" self:"true"` // the login name of the user who acts
}

// PublishRequest has a ZIP or .xdc file as its body. If no user is named, the site's first editor
// publishes, or the only user of the circle.
type PublishRequest struct {
	Site string `json:"-" path:"site"`            // its name or title
	As   string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	// Unlinked is private, public or ask. With ask, the request fails with the code unlinked-files if a
	// new file starts with an underscore and no page refers to it.
	Unlinked draft.UnlinkedPolicy `json:"-" query:"unlinked"`
	api.Upload
}

// SitePageRequest names a page of a site.
type SitePageRequest struct {
	Site string `json:"-" path:"site"`
	Path string `json:"-" path:"path"`
}

// PublishResult describes a site after its pages were changed.
type PublishResult struct {
	Site
	// Unchanged reports that the site already had exactly these pages.
	Unchanged bool `json:"same,omitempty"`
	// DurableCopyCount is the number of houses that have the change.
	DurableCopyCount int   `json:"kept"`
	FileCount        int   `json:"files"`
	Bytes            int64 `json:"bytes"`
	// HasFrontPage reports whether the site has a front page.
	HasFrontPage               bool     `json:"front"`
	RestoredVisitorRecordCount int      `json:"records,omitempty"` // records of visitor data restored from a site export
	SkippedFiles               []string `json:"left_out,omitempty"`
	Warnings                   []string `json:"warnings,omitempty"` // a name that was taken, and what visitors cannot see or use, in English
	UnlinkedFiles              []string `json:"unlinked,omitempty"` // served files with an underscore to which no page refers
}

// SetAudienceRequest sets who can see a site. The audience is one of [AudienceNames].
type SetAudienceRequest struct {
	Site     string `json:"-" path:"site"`            // its name or title
	As       string `json:"-" query:"as" self:"true"` // the login name of the user who acts
	Audience string `json:"for"`                      // one of makers, circle, link and everybody
}

// PublishFolder is like [PublishSite] for a folder. If something in the folder cannot be
// read, the error is an *fs.PathError.
func PublishFolder(ctx context.Context, c *api.Client, name, as string, unlinked draft.UnlinkedPolicy, folder fs.FS) (PublishResult, error) {
	r, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := draft.WriteZip(w, folder)
		w.CloseWithError(err)
		packed <- err
	}()
	out, err := PublishSite.Call(ctx, c, PublishRequest{name, as, unlinked, api.Upload{Content: r}})
	r.Close()
	if pathErr, ok := errors.AsType[*fs.PathError](<-packed); ok {
		return out, pathErr
	}
	return out, err
}

// SitePagesPath returns the URL path below which the API serves the pages of the named site.
func SitePagesPath(name string) string { return "/v1/sites/" + name + "/pages/" }

// StaticExportSource returns a source for the pages of the named site, from which they can be
// exported as static files.
func StaticExportSource(c *api.Client, name string) staticexport.Source {
	return staticexport.Source{BasePath: SitePagesPath(name), Fetch: func(ctx context.Context, method, path string) (*http.Response, error) {
		pageURL := url.URL{Scheme: "http", Host: "redhen", Path: SitePagesPath(name) + path}
		req, err := http.NewRequestWithContext(ctx, method, pageURL.String(), nil)
		if err != nil {
			return nil, fmt.Errorf("send request to the box: %w", err)
		}
		req.Header.Set("Accept", "text/html")
		return c.Send(req)
	}}
}
