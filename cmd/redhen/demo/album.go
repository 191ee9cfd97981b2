package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// sharedAlbumPhotoCount is the number of newest photos that the demo user shares.
const sharedAlbumPhotoCount = 9

// userCheckboxPattern matches the checkboxes for users on the form that asks who may see an album.
var userCheckboxPattern = regexp.MustCompile(`name="who" value="(\w+)"`)

// shareAlbum uses the web UI to share an album of the demo user's photos with all keepers. The
// first keeper then likes a photo and comments on it, and shares a folder with the demo user.
func (d *demoCircle) shareAlbum(ctx context.Context, uploads []davRequest) error {
	robin, err := d.logIn(ctx, 0, demoUserLogin)
	if err != nil {
		return err
	}
	form := url.Values{"title": {"Out and about"}, "photos": {"yes"}}
	for _, s := range uploads {
		if s.method == http.MethodPut && len(form["pick"]) < sharedAlbumPhotoCount {
			form.Add("pick", s.path)
		}
	}
	if err := robin.selectAllUsers(ctx, form); err != nil {
		return err
	}
	album, _, err := robin.sendForm(ctx, http.MethodPost, "/albums/show", form)
	if err != nil {
		return err
	}
	keeper, err := d.logIn(ctx, 0, keeperLogin(0))
	if err != nil {
		return err
	}
	first := form.Get("pick")
	photo := "/photo" + strings.TrimPrefix(album, "/albums") + first[strings.LastIndexByte(first, '/'):]
	if _, _, err := keeper.sendForm(ctx, http.MethodPost, photo, url.Values{"what": {"like"}, "on": {"yes"}}); err != nil {
		return err
	}
	if _, _, err := keeper.sendForm(ctx, http.MethodPost, photo, url.Values{"what": {"say"}, "comment": {"What a fine hen! Does she lay?"}}); err != nil {
		return err
	}
	return keeper.shareFolder(ctx)
}

// shareFolder creates a shared folder with one document, for all other users.
func (s *webSession) shareFolder(ctx context.Context) error {
	form := url.Values{"title": {"Family recipes"}, "listed": {"yes"}}
	if err := s.selectAllUsers(ctx, form); err != nil {
		return err
	}
	folder, _, err := s.sendForm(ctx, http.MethodPost, "/albums/show", form)
	if err != nil {
		return err
	}
	var body bytes.Buffer
	upload := multipart.NewWriter(&body)
	file, _ := upload.CreateFormFile("files", "Pancakes.txt") // writing to a buffer never fails
	io.WriteString(file, "Whisk 3 eggs, 250 g of flour and 500 ml of milk. Fry in butter.\n")
	upload.Close()
	_, _, err = s.sendBody(ctx, http.MethodPost, "/albums/"+strings.TrimPrefix(folder, "/files/")+"/add", upload.FormDataContentType(), body.String())
	return err
}

// selectAllUsers fills in the form of a new album so that all other users may add to it.
func (s *webSession) selectAllUsers(ctx context.Context, form url.Values) error {
	for len(form["who"]) == 0 { // retry: the form may list no users until the boxes agree on a data format version
		time.Sleep(100 * time.Millisecond)
		_, body, err := s.sendForm(ctx, http.MethodGet, "/albums/show", nil)
		if err != nil {
			return err
		}
		for _, who := range userCheckboxPattern.FindAllStringSubmatch(body, -1) {
			form.Add("who", who[1])
			form.Add("may-"+who[1], "add")
		}
	}
	return nil
}

// webSession is the session of a user who is logged in to a box's web UI.
type webSession struct {
	client  http.Client
	baseURL string
}

func (d *demoCircle) logIn(ctx context.Context, box int, login string) (*webSession, error) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, fmt.Errorf("demo: %w", err)
	}
	v := &webSession{http.Client{Jar: jar}, d.boxes[box].URL()}
	_, _, err = v.sendForm(ctx, http.MethodPost, "/login", url.Values{"login": {login}, "password": {demoPassword}})
	return v, err
}

// sendForm sends a request with a form, follows redirects, and returns the path and the body of the
// final page.
func (s *webSession) sendForm(ctx context.Context, method, path string, form url.Values) (finalPath, body string, err error) {
	return s.sendBody(ctx, method, path, "application/x-www-form-urlencoded", form.Encode())
}

// sendBody sends a request, follows redirects, and returns the path and the body of the final page.
func (s *webSession) sendBody(ctx context.Context, method, path, contentType, content string) (finalPath, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, s.baseURL+path, strings.NewReader(content))
	if err != nil {
		return "", "", fmt.Errorf("demo: %w", err)
	}
	req.Header.Set("Origin", s.baseURL)
	req.Header.Set("Content-Type", contentType)
	resp, err := s.client.Do(req)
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
