//go:build !race || long

package websites_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/sitehost"
	"redhen/appliance/feature/sitehost/site"
)

// testFeatures gives a box all features.
func testFeatures(*appliancetest.Box) core.FeatureList {
	return appliance.Features(appliance.Options{})
}

// newSimulation returns a simulated network whose boxes have testFeatures, unless cfg names others.
func newSimulation(t testing.TB, cfg appliancetest.Config) *appliancetest.Env {
	if cfg.Features == nil {
		cfg.Features = testFeatures
	}
	return appliancetest.New(t, cfg)
}

func sitesOf(b appliancetest.AnyBox) site.Sites {
	return appliancetest.Module[*sitehost.Module](b).Sites
}
