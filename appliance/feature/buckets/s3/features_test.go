//go:build !race || long || long

package s3_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/service"
)

// newSimulation returns a simulated network whose boxes have all features, unless cfg names others.
func newSimulation(t testing.TB, cfg appliancetest.Config) *appliancetest.Env {
	if cfg.Features == nil {
		cfg.Features = func(*appliancetest.Box) core.FeatureList { return appliance.Features(appliance.Options{}) }
	}
	return appliancetest.New(t, cfg)
}

func bucketsOf(b appliancetest.AnyBox) bucket.Buckets {
	return appliancetest.Module[*buckets.Module](b).Buckets
}

func servicesOf(b appliancetest.AnyBox) service.Registry {
	return appliancetest.Module[*services.Module](b).Registry
}
