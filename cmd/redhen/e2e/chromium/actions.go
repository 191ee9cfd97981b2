package chromium

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

// Do is like [chromedp.Do], but suits pages that update themselves. An action of chromedp finds its
// element and uses it in separate requests, and a script may replace the element in between. The
// action has had no effect then, so Do looks the element up again.
func Do(ctx context.Context, steps ...chromedp.Action[chromedp.Void]) error {
	for _, step := range steps {
		err := chromedp.Do(ctx, step)
		for isStaleElement(err) && ctx.Err() == nil {
			err = chromedp.Do(ctx, step)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// staleElementMessages are Chromium's errors for an element that has left the page.
var staleElementMessages = []string{
	"Could not find node with given id",
	"No node with given id found",
	"Node is detached from document",
	"Node does not have a layout object",
	"Could not compute content quads",
}

func isStaleElement(err error) bool {
	return errors.Is(err, chromedp.ErrInvalidDimensions) ||
		err != nil && slices.ContainsFunc(staleElementMessages, func(m string) bool { return strings.Contains(err.Error(), m) })
}
