//go:build !race || long

package services_test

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
	"redhen/provision/testtier/testkit"
)

var must = testkit.Must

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

func bucketsOf(b appliancetest.AnyBox) bucket.Buckets {
	return appliancetest.Module[*buckets.Module](b).Buckets
}

func servicesOf(b appliancetest.AnyBox) service.Registry {
	return appliancetest.Module[*services.Module](b).Registry
}

func handoverManagerOf(b appliancetest.AnyBox) *handover.Manager {
	return appliancetest.Module[*handovers.Module](b).Manager
}

func serviceHostOf(b appliancetest.AnyBox) *servicehost.Host {
	return appliancetest.Module[*services.Module](b).Host
}

func programHostOf(b appliancetest.AnyBox) *hosting.Host {
	return appliancetest.Module[*services.Module](b).ProgramHost
}

func featuresWith(options services.Options) core.FeatureList {
	return appliance.Features(appliance.Options{Services: options})
}
