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

// Site is a website of the circle.
type Site struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	// For is who sees it: one of Audiences.
	For    string   `json:"for"`
	Makers []string `json:"makers"` // login names
	// Path is where it opens, behind the address of any box.
	Path string `json:"path"`
}

// Audiences returns the words for who sees a site, in the order of directory.Audience.
func Audiences() []string { return []string{"makers", "circle", "link", "everybody"} }

// Published is a site after a change of its pages.
type Published struct {
	Site
	// Same says that it had these pages already.
	Same bool `json:"same,omitempty"`
	// Kept is the number of houses that have the change.
	Kept  int   `json:"kept"`
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
	// Front says that it has a front page.
	Front   bool     `json:"front"`
	Records int      `json:"records,omitempty"` // that came back from an export
	LeftOut []string `json:"left_out,omitempty"`
}

// Showing says who shall see a site: one of Audiences.
type Showing struct {
	For string `json:"for"`
}

func (s *server) siteRoutes(mux *http.ServeMux, handle func(string, func(*http.Request) (any, error))) {
	handle("GET /v1/sites", s.sites)
	mux.HandleFunc("PUT /v1/sites/{site}", func(w http.ResponseWriter, r *http.Request) {
		out, err := s.publish(r)
		s.answer(w, out, err)
	})
	mux.HandleFunc("GET "+pagesOf("{site}")+"{path...}", s.sitePages())
	handle("POST /v1/sites/{site}/undo", s.undoSite)
	handle("PUT /v1/sites/{site}/audience", s.showSite)
}

func (s *server) sites(*http.Request) (any, error) {
	all, err := s.Sites.All()
	list := []Site{}
	for _, one := range all {
		if one.Ended.IsZero() {
			list = append(list, s.siteOf(one))
		}
	}
	return list, err
}

func (s *server) siteOf(one site.Site) Site {
	logins, _ := s.logins() // the site was read from the same records
	out := Site{Name: one.Name, Title: one.Title, For: Audiences()[min(one.Audience, circlestate.ForEverybody)], Makers: []string{}, Path: access.Path(one.Name)}
	for _, id := range one.Makers {
		if logins[id] != "" {
			out.Makers = append(out.Makers, logins[id])
		}
	}
	return out
}

func noSite(typed string) error {
	return &Error{"no-site", fmt.Sprintf("The circle has no site %q. Nothing was changed. See which there are with redhen site.", typed)}
}

// findSite returns the site that a request means by its name or title, and who acts: the person "as", else the
// first maker. Where there is no such site, its ID is zero.
func (s *server) findSite(r *http.Request) (found site.Site, who ident.AccountID, err error) {
	typed := r.PathValue("site")
	if as := r.URL.Query().Get("as"); as != "" {
		acc, err := s.Circle.Account(as)
		if who = acc.ID; err != nil {
			return found, "", err
		}
	}
	all, err := s.Sites.All()
	all = slices.DeleteFunc(all, func(one site.Site) bool { return !one.Ended.IsZero() })
	i := slices.IndexFunc(all, func(one site.Site) bool { return one.Name == typed })
	if i < 0 {
		i = slices.IndexFunc(all, func(one site.Site) bool { return strings.EqualFold(one.Title, typed) && (who == "" || one.MadeBy(who)) })
	}
	if i < 0 {
		return found, who, err
	}
	if found, who = all[i], cmp.Or(who, all[i].Makers[0]); !found.MadeBy(who) {
		err = &Error{"no-maker", fmt.Sprintf("Only its makers change the site %s. Nothing was changed. Name one of them with --as, or choose another name for a new site.", found.Name)}
	}
	return found, who, err
}

// existingSite is findSite for one that must be there.
func (s *server) existingSite(r *http.Request) (site.Site, ident.AccountID, error) {
	found, who, err := s.findSite(r)
	if err == nil && found.ID == 0 {
		err = noSite(r.PathValue("site"))
	}
	return found, who, err
}

// publish puts the ZIP in the body in the place of a site's pages, and first makes the site if need be.
func (s *server) publish(r *http.Request) (any, error) {
	found, who, err := s.findSite(r)
	if err != nil {
		return nil, err
	}
	body := bufio.NewReader(r.Body)
	if head, _ := body.Peek(2); string(head) != "PK" && found.ID == 0 { // a wrong file makes no empty site
		return nil, &space.Refusal{Is: catalog.ErrInvalid, Code: "site-no-zip"}
	}
	if found.ID == 0 {
		if found, err = s.makeSite(r.Context(), who, r.PathValue("site")); err == nil {
			who = found.Makers[0]
		}
	}
	if err != nil {
		return nil, err
	}
	return s.changeSite(found, who, func(d draft.Draft) (draft.Result, error) {
		return d.Replace(r.Context(), draft.Zip(space.Expect(body, r.ContentLength)))
	})
}

func (s *server) makeSite(ctx context.Context, who ident.AccountID, title string) (site.Site, error) {
	if _, err := sharedspace.CleanTitle(title); err != nil {
		return site.Site{}, &Error{CodeBadRequest, fmt.Sprintf("The name of a site has 1 to %d letters. Nothing was changed. Choose another.", sharedspace.MaxTitle)}
	}
	if who == "" {
		all, err := s.Circle.Accounts()
		if err != nil || len(all) != 1 {
			return site.Site{}, cmp.Or[error](err, &Error{CodeBadRequest, "A new site needs a maker. Nothing was changed. Say whose it is with --as LOGIN."})
		}
		who = all[0].ID
	}
	return s.Sites.Make(ctx, who, site.Wish{Title: title})
}

func (s *server) undoSite(r *http.Request) (any, error) {
	found, who, err := s.existingSite(r)
	if err != nil {
		return nil, err
	}
	return s.changeSite(found, who, func(d draft.Draft) (draft.Result, error) { return d.Undo(r.Context(), "") })
}

func (s *server) changeSite(found site.Site, who ident.AccountID, change func(draft.Draft) (draft.Result, error)) (any, error) {
	files, err := s.Sites.View(who, found.Name)
	if err != nil {
		return nil, err
	}
	r, err := change(draft.Of(files))
	return Published{s.siteOf(found), r.Same, r.Kept, r.Files, r.Bytes, r.Front, r.Records, r.LeftOut}, err
}

func (s *server) showSite(r *http.Request) (any, error) {
	var to Showing
	if err := decode(r, &to); err != nil {
		return nil, err
	}
	audience := slices.Index(Audiences(), to.For)
	if audience < 0 {
		return nil, &Error{CodeBadRequest, fmt.Sprintf("A site cannot be for %q. Nothing was changed. Choose one of: %s.", to.For, strings.Join(Audiences(), ", "))}
	}
	found, who, err := s.existingSite(r)
	if err != nil {
		return nil, err
	}
	found.Audience = circlestate.Audience(audience)
	return s.siteOf(found), s.Sites.ShowTo(r.Context(), who, found.Name, found.Audience)
}

// Sites lists those of the circle.
func (c *Client) Sites(ctx context.Context) ([]Site, error) {
	return got[[]Site](ctx, c, "GET", "/v1/sites", nil)
}

func sitePath(name, what, as string) string {
	return "/v1/sites/" + url.PathEscape(name) + what + "?as=" + url.QueryEscape(as)
}

// PublishZip publishes a ZIP or an .xdc file as the site of a name or title, which is made if there is none.
// As is the login name of the maker; empty means its first, or the only person of the circle.
func (c *Client) PublishZip(ctx context.Context, name, as string, zip io.Reader) (out Published, err error) {
	body := &lent{r: zip}
	defer body.takeBack()
	req, err := http.NewRequestWithContext(ctx, "PUT", "http://redhen"+sitePath(name, "", as), body)
	if err != nil {
		return out, fmt.Errorf("ask the box: %w", err)
	}
	req.Header.Set("Expect", "100-continue") // a refusal is heard before the pages are sent
	resp, err := c.send(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxBody)).Decode(&out); err != nil {
		return out, c.noAnswer(ctx, err)
	}
	return out, nil
}

// PublishFolder is PublishZip for a folder. What cannot be read there is an *fs.PathError.
func (c *Client) PublishFolder(ctx context.Context, name, as string, folder fs.FS) (Published, error) {
	r, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := draft.Pack(w, folder)
		w.CloseWithError(err)
		packed <- err
	}()
	out, err := c.PublishZip(ctx, name, as, r)
	r.Close()
	if unread, ok := errors.AsType[*fs.PathError](<-packed); ok {
		return out, unread
	}
	return out, err
}

// UndoSite puts back what a site showed before.
func (c *Client) UndoSite(ctx context.Context, name, as string) (Published, error) {
	return got[Published](ctx, c, "POST", sitePath(name, "/undo", as), nil)
}

// ShowSite says who sees a site: one of Audiences.
func (c *Client) ShowSite(ctx context.Context, name, as, audience string) (Site, error) {
	return got[Site](ctx, c, "PUT", sitePath(name, "/audience", as), Showing{audience})
}
