//go:build night

package browser

import (
	"testing"
)

// TestTheFirstHourWithoutScripts is the same story in browsers that run no script.
func TestTheFirstHourWithoutScripts(t *testing.T) {
	story(t, true)
}
