//go:build e2e && night

package upgrade

import "testing"

func TestSecondRelease_SharesACircleAndUpgrades(t *testing.T) {
	t.Parallel()
	testSharedCircleAndUpgrade(t, secondReleaseCommit, 2, "was marked as stolen")
}
