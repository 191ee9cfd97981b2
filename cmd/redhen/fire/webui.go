package fire

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"redhen/cmd/redhen/boxproc"
)

// newWebClient is the person at the pages of one box; it follows no redirects.
func newWebClient() *http.Client {
	return &http.Client{
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// logIn fills in the login page of a box and returns the cookie that it gives.
func logIn(ctx context.Context, box *boxproc.Box) (*http.Cookie, error) {
	return logInAs(ctx, box, testUser)
}

func logInAs(ctx context.Context, box *boxproc.Box, login string) (*http.Cookie, error) {
	resp, err := postForm(ctx, box, nil, "/login", url.Values{"login": {login}, "password": {password}})
	if err != nil {
		return nil, err
	}
	if cookies := resp.Cookies(); len(cookies) > 0 { // the session comes first
		return cookies[0], nil
	}
	return nil, fmt.Errorf("log in at %s: the page gives no session", box.URL())
}

// postForm sends a form, which must lead on. The answer has no body; it is nil where none came.
func postForm(ctx context.Context, box *boxproc.Box, cookie *http.Cookie, path string, form url.Values) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, box.URL()+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", box.URL())
	if cookie != nil {
		req.AddCookie(cookie)
	}
	resp, err := newWebClient().Do(req)
	if err != nil {
		return nil, fmt.Errorf("send %s: %w", path, err)
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusSeeOther {
		return resp, fmt.Errorf("send %s at %s: the page answers %s", path, box.URL(), resp.Status)
	}
	return resp, nil
}

// checkFilesPage opens the person's files at a box with a cookie that any box gave.
func checkFilesPage(ctx context.Context, box *boxproc.Box, cookie *http.Cookie) error {
	page, err := getPage(ctx, box, cookie, "/files/"+testUser)
	if err == nil && !strings.Contains(string(page), "Album") {
		err = fmt.Errorf("open files at %s: the page is without the albums", box.URL())
	}
	return err
}

// getPage returns what a box has at a path.
func getPage(ctx context.Context, box *boxproc.Box, cookie *http.Cookie, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, box.URL()+path, nil)
	if err != nil {
		return nil, err
	}
	if cookie != nil {
		req.AddCookie(cookie)
	}
	resp, err := newWebClient().Do(req)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("open %s at %s: the page answers %s", path, box.URL(), resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, 8<<20))
}
