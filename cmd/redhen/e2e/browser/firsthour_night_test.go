//go:build night

package browser

import (
	"testing"
)

// TestFirstHour_WorksWithoutJavaScript runs the first-hour scenario in browsers without JavaScript.
func TestFirstHour_WorksWithoutJavaScript(t *testing.T) {
	runFirstHourScenario(t, true)
}
