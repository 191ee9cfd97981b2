//go:build night

package browser

import (
	"testing"
)

// TestFirstHour_WorksWithoutJavaScript runs the first-hour scenario, in which new users set up a
// circle, share files and lose a house, in browsers without JavaScript.
func TestFirstHour_WorksWithoutJavaScript(t *testing.T) {
	runFirstHourScenario(t, true)
}
