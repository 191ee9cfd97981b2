//go:build long

package organizer_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/calendars"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sharing"
	"redhen/appliance/feature/sharing/sharelink"
)

// newSimulation returns a simulated network whose boxes have all features, unless cfg names others.
func newSimulation(t testing.TB, cfg appliancetest.Config) *appliancetest.Env {
	if cfg.Features == nil {
		cfg.Features = func(*appliancetest.Box) core.FeatureList { return appliance.Features(appliance.Options{}) }
	}
	return appliancetest.New(t, cfg)
}

func organizerOf(b appliancetest.AnyBox) *organizer.Organizer {
	return appliancetest.Module[*calendars.Module](b).Organizer
}

func shareLinksOf(b appliancetest.AnyBox) *sharelink.Manager {
	return appliancetest.Module[*sharing.Module](b).Links
}
