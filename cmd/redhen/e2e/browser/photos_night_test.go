//go:build night

package browser

import (
	"testing"
)

// TestThirtyPhotosWithoutScripts is the same in a browser that runs no script.
func TestThirtyPhotosWithoutScripts(t *testing.T) {
	withPhotos(t, true)
}
