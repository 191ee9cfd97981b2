//go:build !race || long

package backups_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/handovers"
	"redhen/appliance/feature/handovers/handover"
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

func albumsOf(b appliancetest.AnyBox) album.Albums {
	return appliancetest.Module[*albums.Module](b).Albums
}

func backupsOf(b appliancetest.AnyBox) *backup.Service {
	return appliancetest.Module[*backups.Module](b).Service
}

func partnersOf(b appliancetest.AnyBox) *partner.Service {
	return appliancetest.Module[*backups.Module](b).Partners
}

func handoverManagerOf(b appliancetest.AnyBox) *handover.Manager {
	return appliancetest.Module[*handovers.Module](b).Manager
}

func featuresWith(options backups.Options) core.FeatureList {
	return appliance.Features(appliance.Options{Backups: options})
}
