package api

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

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
	// Copies is the number of houses that have the change.
	Copies    int   `json:"kept"`
	FileCount int   `json:"files"`
	Bytes     int64 `json:"bytes"`
	// HasFrontPage reports whether the site has a front page.
	HasFrontPage               bool     `json:"front"`
	RestoredVisitorRecordCount int      `json:"records,omitempty"` // records of visitor data restored from a site export
	SkippedFiles               []string `json:"left_out,omitempty"`
}

// SetAudienceRequest sets who can see a site. The audience is one of [AudienceNames].
type SetAudienceRequest struct {
	Audience string `json:"for"`
}

func (s *server) registerSiteRoutes(mux *http.ServeMux, handle func(string, func(*http.Request) (any, error))) {
	handle("GET /v1/sites", s.handleListSites)
	mux.HandleFunc("PUT /v1/sites/{site}", func(w http.ResponseWriter, r *http.Request) {
		out, err := s.handlePublishSite(r)
		s.writeResponse(w, out, err)
	})
	mux.HandleFunc("GET "+sitePagesPath("{site}")+"{path...}", s.sitePagesHandler())
	handle("POST /v1/sites/{site}/undo", s.handleUndoSitePublish)
	handle("PUT /v1/sites/{site}/audience", s.handleSetSiteAudience)
}

func (s *server) handleListSites(*http.Request) (any, error) {
	all, err := s.Sites.List()
	list := []Site{}
	for _, st := range all {
		if st.DeletedAt.IsZero() {
			list = append(list, s.toAPISite(st))
		}
	}
	return list, err
}

func (s *server) toAPISite(st site.Site) Site {
	logins, _ := s.loginNamesByID() // unlikely to fail: st was just read from the same replicated state
	out := Site{Name: st.Name, Title: st.Title, Audience: AudienceNames()[min(st.Audience, circlestate.AudiencePublic)], EditorLogins: []string{}, Path: access.SitePath(st.Name)}
	for _, id := range st.Editors {
		if logins[id] != "" {
			out.EditorLogins = append(out.EditorLogins, logins[id])
		}
	}
	return out
}

func siteNotFoundError(nameOrTitle string) error {
	return &Error{"no-site", fmt.Sprintf("The circle has no site %q. Nothing was changed. See which there are with redhen site.", nameOrTitle)}
}

// findSite returns the site that a request refers to by name or title, and the user on whose behalf
// the request acts. That user is the one in the "as" query parameter, or otherwise the site's first
// editor. If there is no such site, the returned site's ID is zero.
func (s *server) findSite(r *http.Request) (found site.Site, user ident.AccountID, err error) {
	nameOrTitle := r.PathValue("site")
	if as := r.URL.Query().Get("as"); as != "" {
		acc, err := s.Circle.Account(as)
		if user = acc.ID; err != nil {
			return found, "", err
		}
	}
	all, err := s.Sites.List()
	all = slices.DeleteFunc(all, func(st site.Site) bool { return !st.DeletedAt.IsZero() })
	i := slices.IndexFunc(all, func(st site.Site) bool { return st.Name == nameOrTitle })
	if i < 0 {
		i = slices.IndexFunc(all, func(st site.Site) bool {
			return strings.EqualFold(st.Title, nameOrTitle) && (user == "" || st.HasEditor(user))
		})
	}
	if i < 0 {
		return found, user, err
	}
	if found, user = all[i], cmp.Or(user, all[i].Editors[0]); !found.HasEditor(user) {
		err = &Error{"no-maker", fmt.Sprintf("Only its makers change the site %s. Nothing was changed. Name one of them with --as, or choose another name for a new site.", found.Name)}
	}
	return found, user, err
}

// findExistingSite is like findSite but returns an error if the site does not exist.
func (s *server) findExistingSite(r *http.Request) (site.Site, ident.AccountID, error) {
	found, user, err := s.findSite(r)
	if err == nil && found.ID == 0 {
		err = siteNotFoundError(r.PathValue("site"))
	}
	return found, user, err
}

// handlePublishSite replaces the pages of a site with the ZIP archive in the request body. It first
// creates the site if necessary.
func (s *server) handlePublishSite(r *http.Request) (any, error) {
	found, user, err := s.findSite(r)
	if err != nil {
		return nil, err
	}
	body := bufio.NewReader(r.Body)
	if head, _ := body.Peek(2); string(head) != "PK" && found.ID == 0 { // do not create an empty site for a file that is not a ZIP
		return nil, &space.CodedError{Cause: catalog.ErrInvalidWrite, Code: "site-no-zip"}
	}
	if found.ID == 0 {
		if found, err = s.createSite(r.Context(), user, r.PathValue("site")); err == nil {
			user = found.Editors[0]
		}
	}
	if err != nil {
		return nil, err
	}
	return s.applySiteChange(found, user, func(d draft.Publisher) (draft.Result, error) {
		return d.PublishSource(r.Context(), draft.FromZip(space.WithSizeHint(body, r.ContentLength)))
	})
}

func (s *server) createSite(ctx context.Context, user ident.AccountID, title string) (site.Site, error) {
	if _, err := sharedspace.CleanTitle(title); err != nil {
		return site.Site{}, &Error{CodeBadRequest, fmt.Sprintf("The name of a site has 1 to %d letters. Nothing was changed. Choose another.", sharedspace.MaxTitleLength)}
	}
	if user == "" {
		all, err := s.Circle.Accounts()
		if err != nil || len(all) != 1 {
			return site.Site{}, cmp.Or[error](err, &Error{CodeBadRequest, "A new site needs a maker. Nothing was changed. Say whose it is with --as LOGIN."})
		}
		user = all[0].ID
	}
	return s.Sites.Create(ctx, user, site.CreateOptions{Title: title})
}

func (s *server) handleUndoSitePublish(r *http.Request) (any, error) {
	found, user, err := s.findExistingSite(r)
	if err != nil {
		return nil, err
	}
	return s.applySiteChange(found, user, func(d draft.Publisher) (draft.Result, error) { return d.Undo(r.Context(), "") })
}

func (s *server) applySiteChange(found site.Site, user ident.AccountID, change func(draft.Publisher) (draft.Result, error)) (any, error) {
	files, err := s.Sites.EditorView(user, found.Name)
	if err != nil {
		return nil, err
	}
	r, err := change(draft.NewPublisher(files))
	return PublishResult{s.toAPISite(found), r.Unchanged, r.Copies, r.FileCount, r.Bytes, r.HasIndexPage, r.RestoredVisitorRecordCount, r.SkippedHidden}, err
}

func (s *server) handleSetSiteAudience(r *http.Request) (any, error) {
	var to SetAudienceRequest
	if err := decodeRequest(r, &to); err != nil {
		return nil, err
	}
	audience := slices.Index(AudienceNames(), to.Audience)
	if audience < 0 {
		return nil, &Error{CodeBadRequest, fmt.Sprintf("A site cannot be for %q. Nothing was changed. Choose one of: %s.", to.Audience, strings.Join(AudienceNames(), ", "))}
	}
	found, user, err := s.findExistingSite(r)
	if err != nil {
		return nil, err
	}
	found.Audience = circlestate.SiteAudience(audience)
	return s.toAPISite(found), s.Sites.SetAudience(r.Context(), user, found.Name, found.Audience)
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
func (c *Client) PublishZip(ctx context.Context, name, as string, zip io.Reader) (out PublishResult, err error) {
	body := &detachableReader{r: zip}
	defer body.detach()
	req, err := http.NewRequestWithContext(ctx, "PUT", "http://redhen"+siteURLPath(name, "", as), body)
	if err != nil {
		return out, fmt.Errorf("send request to the box: %w", err)
	}
	req.Header.Set("Expect", "100-continue") // learn of a rejection before sending the pages
	resp, err := c.sendRequest(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxBodyBytes)).Decode(&out); err != nil {
		return out, c.connectionError(ctx, err)
	}
	return out, nil
}

// PublishFolder is like [Client.PublishZip] for a folder. If something in the folder cannot be
// read, the error is an *fs.PathError.
func (c *Client) PublishFolder(ctx context.Context, name, as string, folder fs.FS) (PublishResult, error) {
	r, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := draft.WriteZip(w, folder)
		w.CloseWithError(err)
		packed <- err
	}()
	out, err := c.PublishZip(ctx, name, as, r)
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
