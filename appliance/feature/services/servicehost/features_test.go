//go:build long

package servicehost_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/handovers"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicehost"
	"redhen/appliance/feature/sitehost"
	"redhen/appliance/feature/sitehost/site"
)

// newSimulation returns a simulated network whose boxes have all features, unless cfg names others.
func newSimulation(t testing.TB, cfg appliancetest.Config) *appliancetest.Env {
	if cfg.Features == nil {
		cfg.Features = func(*appliancetest.Box) core.FeatureList { return appliance.Features(appliance.Options{}) }
	}
	return appliancetest.New(t, cfg)
}

func sitesOf(b appliancetest.AnyBox) site.Sites {
	return appliancetest.Module[*sitehost.Module](b).Sites
}

func bucketsOf(b appliancetest.AnyBox) bucket.Buckets {
	return appliancetest.Module[*buckets.Module](b).Buckets
}

func servicesOf(b appliancetest.AnyBox) service.Registry {
	return appliancetest.Module[*services.Module](b).Registry
}

func serviceHostOf(b appliancetest.AnyBox) *servicehost.Host {
	return appliancetest.Module[*services.Module](b).Host
}

func programHostOf(b appliancetest.AnyBox) *hosting.Host {
	return appliancetest.Module[*services.Module](b).ProgramHost
}

func handoverManagerOf(b appliancetest.AnyBox) *handover.Manager {
	return appliancetest.Module[*handovers.Module](b).Manager
}
