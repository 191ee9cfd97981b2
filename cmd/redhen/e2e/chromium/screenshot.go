package chromium

import (
	"context"
	"time"

	"github.com/chromedp/chromedp"
)

// screenshotTimeout is how long one request for a screenshot may take.
const screenshotTimeout = 30 * time.Second

// Screenshot returns a PNG image of the viewport. Headless Chromium sometimes never answers the request,
// although the page still works (https://github.com/browser-use/browser-harness/issues/812). Screenshot
// therefore repeats an unanswered request until ctx is done.
func Screenshot(ctx context.Context) ([]byte, error) {
	for {
		requestCtx, cancel := context.WithTimeout(ctx, screenshotTimeout)
		png, err := chromedp.Run(requestCtx, chromedp.CaptureScreenshot())
		isUnanswered := err != nil && requestCtx.Err() != nil
		cancel()
		if !isUnanswered || ctx.Err() != nil {
			return png, err
		}
	}
}
