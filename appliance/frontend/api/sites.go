package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"

	"redhen/appliance/feature/site/draft"
	"redhen/appliance/frontend/sitehost/staticexport"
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
	Warnings                   []string `json:"warnings,omitempty"` // what visitors cannot see or use, in English
	UnlinkedFiles              []string `json:"unlinked,omitempty"` // served files with an underscore to which no page refers
}

// SetAudienceRequest sets who can see a site. The audience is one of [AudienceNames].
type SetAudienceRequest struct {
	Audience string `json:"for"`
}

// Sites lists the websites of the circle.
func (c *Client) Sites(ctx context.Context) ([]Site, error) {
	return fetchJSON[[]Site](ctx, c, "GET", "/v1/sites", nil)
}

func siteURLPath(name, suffix, as string) string {
	return "/v1/sites/" + url.PathEscape(name) + suffix + "?as=" + url.QueryEscape(as)
}

// PublishZip publishes a ZIP or .xdc file as the site with the given name or title. The site is
// created if it does not exist.
//
// The parameter as is the login name of the editor who publishes. If it is empty, the site's first
// editor is used, or the only user of the circle.
func (c *Client) PublishZip(ctx context.Context, name, as string, unlinked draft.UnlinkedPolicy, zip io.Reader) (out PublishResult, err error) {
	body := &detachableReader{r: zip}
	defer body.detach()
	req, err := http.NewRequestWithContext(ctx, "PUT", "http://redhen"+siteURLPath(name, "", as)+"&unlinked="+url.QueryEscape(string(unlinked)), body)
	if err != nil {
		return out, fmt.Errorf("send request to the box: %w", err)
	}
	req.Header.Set("Expect", "100-continue") // learn of a rejection before sending the pages
	resp, err := c.sendRequest(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(&out); err != nil {
		return out, c.connectionError(ctx, err)
	}
	return out, nil
}

// PublishFolder is like [Client.PublishZip] for a folder. If something in the folder cannot be
// read, the error is an *fs.PathError.
func (c *Client) PublishFolder(ctx context.Context, name, as string, unlinked draft.UnlinkedPolicy, folder fs.FS) (PublishResult, error) {
	r, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := draft.WriteZip(w, folder)
		w.CloseWithError(err)
		packed <- err
	}()
	out, err := c.PublishZip(ctx, name, as, unlinked, r)
	r.Close()
	if pathErr, ok := errors.AsType[*fs.PathError](<-packed); ok {
		return out, pathErr
	}
	return out, err
}

// UndoSitePublish restores the previous pages of a site.
func (c *Client) UndoSitePublish(ctx context.Context, name, as string) (PublishResult, error) {
	return fetchJSON[PublishResult](ctx, c, "POST", siteURLPath(name, "/undo", as), nil)
}

// SetSiteAudience sets who can see a site. The audience is one of [AudienceNames].
func (c *Client) SetSiteAudience(ctx context.Context, name, as, audience string) (Site, error) {
	return fetchJSON[Site](ctx, c, "PUT", siteURLPath(name, "/audience", as), SetAudienceRequest{audience})
}

// SitePagesPath returns the URL path below which the API serves the pages of the named site.
func SitePagesPath(name string) string { return "/v1/sites/" + name + "/pages/" }

// StaticExportSource returns a source for the pages of the named site, from which they can be
// exported as static files.
func (c *Client) StaticExportSource(name string) staticexport.Source {
	return staticexport.Source{BasePath: SitePagesPath(name), Fetch: func(ctx context.Context, method, path string) (*http.Response, error) {
		pageURL := url.URL{Scheme: "http", Host: "redhen", Path: SitePagesPath(name) + path}
		req, err := http.NewRequestWithContext(ctx, method, pageURL.String(), nil)
		if err != nil {
			return nil, fmt.Errorf("send request to the box: %w", err)
		}
		req.Header.Set("Accept", "text/html")
		resp, err := c.httpClient.Do(req)
		if err != nil {
			return nil, c.connectionError(ctx, err)
		}
		return resp, nil
	}}
}
