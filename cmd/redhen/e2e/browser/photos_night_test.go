//go:build night

package browser

import (
	"testing"
)

// TestPhotos_WorkWithoutJavaScript runs the photos scenario in a browser without JavaScript.
func TestPhotos_WorkWithoutJavaScript(t *testing.T) {
	runPhotosScenario(t, true)
}
