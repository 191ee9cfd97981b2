//go:build !race || long

package buckets_test

import (
	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// testFeatures gives a box all features.
func testFeatures(*appliancetest.Box) core.FeatureList {
	return appliance.Features(appliance.Options{})
}

func bucketsOf(b appliancetest.AnyBox) bucket.Buckets {
	return appliancetest.Module[*buckets.Module](b).Buckets
}
