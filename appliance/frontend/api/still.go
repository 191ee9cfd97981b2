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

func pagesOf(name string) string { return "/v1/sites/" + name + "/pages/" }

// sitePages answers as a site answers a visitor who may see it.
func (s *server) sitePages() http.HandlerFunc {
	pages := render.New(s.Sites)
	return func(w http.ResponseWriter, r *http.Request) {
		found, err := s.Sites.Named(r.PathValue("site"))
		if err != nil {
			s.answer(w, nil, err)
			return
		}
		pages.ServeSite(w, r, site.Visit{Site: found, Path: "/" + r.PathValue("path"), Base: pagesOf(found.Name)})
	}
}

// Still returns the pages of the site of a name, to be written as plain files.
func (c *Client) Still(name string) staticexport.Site {
	return staticexport.Site{Base: pagesOf(name), Ask: func(ctx context.Context, method, path string) (*http.Response, error) {
		at := url.URL{Scheme: "http", Host: "redhen", Path: pagesOf(name) + path}
		req, err := http.NewRequestWithContext(ctx, method, at.String(), nil)
		if err != nil {
			return nil, fmt.Errorf("ask the box: %w", err)
		}
		req.Header.Set("Accept", "text/html")
		resp, err := c.http.Do(req)
		if err != nil {
			return nil, c.noAnswer(ctx, err)
		}
		return resp, nil
	}}
}
