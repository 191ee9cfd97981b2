//go:build night

package phone

import (
	"testing"
)

// TestThirtyPhotosWithoutScripts is the same in a browser that runs no script.
func TestThirtyPhotosWithoutScripts(t *testing.T) {
	withPhotos(t, true)
}
