//go:build long && linux

package wifi

import (
	"fmt"
	"testing"
	"time"
)

// A network that cannot be joined is reported within a minute, and does not cause a reload of the
// driver every few minutes for ever.
func TestManager_LimitsDriverReloads(t *testing.T) {
	for _, c := range []struct {
		router      string
		isPi400     bool
		want        JoinFailure
		mostReloads int
	}{
		{"WPA2", false, FailureRejected, 60}, {"WPA3", false, FailureWPA3Rejected, 60}, {"WPA3 with GCMP", false, FailureWPA3Unsupported, 60},
		{"WPA2", true, FailureRejected, 2}, {"WPA3", true, FailureWPA3Unsupported, 2},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			r := newBroadcomRadio(t, c.router, "")
			r.isPi400, r.keys["Home"] = c.isPi400, "another"
			runWithManager(t, homeAndCafeNetworks(), r, func(t *testing.T, m *Manager) {
				expectStateAfter(t, m, time.Minute, "", c.want)
				expectStateAfter(t, m, 24*time.Hour, "", c.want)
				r.expectReloads(t, 2, c.mostReloads)
			})
		})
	}
}
