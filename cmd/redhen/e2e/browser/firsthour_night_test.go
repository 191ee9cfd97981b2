//go:build night

package browser

import (
	"testing"
)

// TestFirstHour_WorksWithoutJavaScript is the same story in browsers that run no script.
func TestFirstHour_WorksWithoutJavaScript(t *testing.T) {
	runFirstHourScenario(t, true)
}
