package update

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/testtier/testkit"
)

func TestAutoUpdate_WaitsForDataThatBecomesUnsavedDuringTheDownload(t *testing.T) {
	for name, setUp := range map[string]func(*testing.T) (*testBox, AutoUpdateConfig){
		"peer": func(t *testing.T) (*testBox, AutoUpdateConfig) {
			peer := newUpdatedPeer(t, 0)
			peer.CanaryPeriod = time.Nanosecond
			return newStagingBox(t), peer
		},
		"index": func(t *testing.T) (*testBox, AutoUpdateConfig) {
			b, _ := newBoxWithIndex(t)
			testkit.Must(t, b.SetCheckPolicy(nil, new(true)))
			return b, AutoUpdateConfig{}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, f := setUp(t)
				var hasBegun, holdsLease bool
				b.cfg.SetUpdateLease = func(_ context.Context, acquire bool) error { // after the file's header
					hasBegun = true
					holdsLease = acquire
					return nil
				}
				f.HasUnsavedData = func() bool { return hasBegun }
				if b.runFor(15*time.Minute, f) {
					t.Fatal("the box restarts with unsaved data")
				}
				if !hasBegun || holdsLease {
					t.Errorf("the download has begun: %t, and the box holds the lease: %t", hasBegun, holdsLease)
				}
				if key := b.CheckState().InstallMessageKey; key != "" {
					t.Errorf("the wait counts as the failure %s", key)
				}
				f.HasUnsavedData = nil
				if !b.runFor(15*time.Minute, f) {
					t.Error("the box does not install the release once the data is saved")
				}
			})
		})
	}
}
