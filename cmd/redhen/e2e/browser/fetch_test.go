//go:build e2e

package browser

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// chooseFiles returns an action that selects files in the upload form of a folder.
func chooseFiles(files []string) chromedp.Action[chromedp.Void] {
	return chromedp.SetUploadFiles("form.upload input[type=file]", files, chromedp.NodeReady)
}

// fetchWithCookies downloads a URL with the cookies of the browser in ctx.
func fetchWithCookies(ctx context.Context, url string) ([]byte, error) {
	cookies, err := chromedp.Call(ctx, network.GetCookies, network.GetCookiesParams{URLs: []string{url}})
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	for _, c := range cookies.Cookies {
		r.AddCookie(&http.Cookie{Name: c.Name, Value: c.Value})
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s", resp.Status)
	}
	return io.ReadAll(resp.Body)
}
