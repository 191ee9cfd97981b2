package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/sitehost/render"
	"redhen/appliance/frontend/sitehost/staticexport"
)

func sitePagesPath(name string) string { return "/v1/sites/" + name + "/pages/" }

// sitePagesHandler returns a handler that serves the pages of a site as an authorized visitor would
// see them.
func (s *server) sitePagesHandler() http.HandlerFunc {
	pages := render.New(s.Sites)
	return func(w http.ResponseWriter, r *http.Request) {
		found, err := s.Sites.ByName(r.PathValue("site"))
		if err != nil {
			s.writeResponse(w, nil, err)
			return
		}
		pages.ServeSite(w, r, site.Visit{Site: found, Path: "/" + r.PathValue("path"), BasePath: sitePagesPath(found.Name)})
	}
}

// StaticExportSource returns a source for the pages of the named site, from which they can be
// exported as static files.
func (c *Client) StaticExportSource(name string) staticexport.Source {
	return staticexport.Source{BasePath: sitePagesPath(name), Fetch: func(ctx context.Context, method, path string) (*http.Response, error) {
		pageURL := url.URL{Scheme: "http", Host: "redhen", Path: sitePagesPath(name) + path}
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
