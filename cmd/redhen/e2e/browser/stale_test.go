//go:build e2e

package browser

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestBrowser_ClicksElementThatThePageReplaces replaces a button between its lookup and the click,
// as a page that updates itself may do in any other test.
func TestBrowser_ClicksElementThatThePageReplaces(t *testing.T) {
	p := newPhoneBrowser(t, "Anna", "")
	p.navigate(`data:text/html,<button onclick="document.title+='x'">Go</button>`)
	replaceOnce := chromedp.After(func(ctx context.Context, target *chromedp.Target, _ []*chromedp.Node) error {
		_, err := chromedp.Evaluate[string]("window.replaced ??= document.body.innerHTML += ''")(ctx, target)
		return err
	})
	p.runActions("click", chromedp.Click(chromedp.CSS("button"), replaceOnce))
	if clicks := evalJS[int](p, "document.title.length"); clicks != 1 {
		t.Errorf("the button was clicked %d times, want once", clicks)
	}
}
