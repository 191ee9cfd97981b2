package fire

import (
	"context"
	"time"

	"redhen/cmd/redhen/boxproc"
)

// featureWorkload uses an optional feature while one of three houses is destroyed. The scenario calls
// the methods in the order in which they are listed.
type featureWorkload interface {
	// setUp runs once the circle has its three houses and the test user.
	setUp(ctx context.Context, s *scenario) error
	// start begins to write in the background.
	start(ctx context.Context, s *scenario) error
	// signalFire is called just before a box is killed.
	signalFire()
	// stopAndReport ends the writes, and prints how soon after fireTime the feature worked again.
	stopAndReport(ctx context.Context, s *scenario, fireTime time.Time) error
	// cancel is called after every successful start, also if the scenario fails.
	cancel()
	// verify checks that the boxes have every acknowledged write.
	verify(ctx context.Context, s *scenario, boxes ...*boxproc.Box) error
}

func newFeatureWorkloads() []featureWorkload {
	return []featureWorkload{
		&shoppingList{},
	}
}
