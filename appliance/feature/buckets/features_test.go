//go:build !race || long

package buckets_test

import (
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/sharing/sharingtest"
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

// testFeatures returns the features that the tests of this package need.
func testFeatures(*appliancetest.Box) core.FeatureList {
	return core.FeatureList{New: newFeatures, Early: []core.EarlyHooks{buckets.Early}}
}

func newFeatures(c *core.Core) []core.Module {
	base := sharingtest.NewBase(c)
	return base.With(buckets.New(c, base.Files))
}

func bucketsOf(b appliancetest.AnyBox) bucket.Buckets {
	return appliancetest.Module[*buckets.Module](b).Buckets
}
