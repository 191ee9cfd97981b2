//go:build !race || long

package merges_test

import (
	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/merges"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// testFeatures gives a box all features.
func testFeatures(*appliancetest.Box) core.FeatureList {
	return appliance.Features(appliance.Options{})
}

func mergeCoordinatorOf(b appliancetest.AnyBox) *circlemerge.Coordinator {
	return appliancetest.Module[*merges.Module](b).Coordinator
}
