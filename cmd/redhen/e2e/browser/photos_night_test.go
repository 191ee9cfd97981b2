//go:build night

package browser

import (
	"testing"
)

// TestPhotos_WorkWithoutJavaScript is the same in a browser that runs no script.
func TestPhotos_WorkWithoutJavaScript(t *testing.T) {
	runPhotosScenario(t, true)
}
