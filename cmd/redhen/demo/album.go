package demo

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// albumPhotos is how many of the newest photos the person shows.
const albumPhotos = 9

// ticks finds the people on the page that asks who sees something.
var ticks = regexp.MustCompile(`name="who" value="(\w+)"`)

// showAlbum has the person show photos to all keepers, by the pages. The first of them gives a heart, and comments.
func (d *demo) showAlbum(ctx context.Context, uploads []sample) error {
	robin, err := d.visit(ctx, 0, person)
	if err != nil {
		return err
	}
	form := url.Values{"title": {"Out and about"}, "photos": {"yes"}}
	for _, s := range uploads {
		if s.method == http.MethodPut && len(form["pick"]) < albumPhotos {
			form.Add("pick", s.path)
		}
	}
	for len(form["who"]) == 0 { // the boxes may still be agreeing on their level
		time.Sleep(100 * time.Millisecond)
		_, body, err := robin.send(ctx, http.MethodGet, "/albums/show", nil)
		if err != nil {
			return err
		}
		for _, who := range ticks.FindAllStringSubmatch(body, -1) {
			form.Add("who", who[1])
			form.Add("may-"+who[1], "add")
		}
	}
	album, _, err := robin.send(ctx, http.MethodPost, "/albums/show", form)
	if err != nil {
		return err
	}
	keeper, err := d.visit(ctx, 0, keeperOf(0))
	if err != nil {
		return err
	}
	first := form.Get("pick")
	photo := "/photo" + strings.TrimPrefix(album, "/albums") + first[strings.LastIndexByte(first, '/'):]
	if _, _, err := keeper.send(ctx, http.MethodPost, photo, url.Values{"what": {"like"}, "on": {"yes"}}); err != nil {
		return err
	}
	_, _, err = keeper.send(ctx, http.MethodPost, photo, url.Values{"what": {"say"}, "comment": {"What a fine hen! Does she lay?"}})
	return err
}

// visitor is somebody who is logged in at a box.
type visitor struct {
	client http.Client
	base   string
}

func (d *demo) visit(ctx context.Context, box int, login string) (*visitor, error) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, fmt.Errorf("demo: %w", err)
	}
	v := &visitor{http.Client{Jar: jar}, d.boxes[box].URL()}
	_, _, err = v.send(ctx, http.MethodPost, "/login", url.Values{"login": {login}, "password": {password}})
	return v, err
}

// send returns the path and the text of the page that a request leads to.
func (v *visitor) send(ctx context.Context, method, path string, form url.Values) (at, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, v.base+path, reader(form.Encode()))
	if err != nil {
		return "", "", fmt.Errorf("demo: %w", err)
	}
	req.Header.Set("Origin", v.base)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := v.client.Do(req)
	if err != nil {
		return "", "", fmt.Errorf("demo: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", "", fmt.Errorf("demo: %s %s: %s", method, path, resp.Status)
	}
	text, err := io.ReadAll(resp.Body)
	return resp.Request.URL.Path, string(text), err
}
