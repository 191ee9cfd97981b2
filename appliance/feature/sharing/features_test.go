//go:build !race || long

package sharing_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/feature/sharing"
	"redhen/appliance/feature/sharing/sharelink"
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

func photoLibraryOf(b appliancetest.AnyBox) *photolib.Library {
	return appliancetest.Module[*photos.Module](b).Library
}

func shareLinksOf(b appliancetest.AnyBox) *sharelink.Manager {
	return appliancetest.Module[*sharing.Module](b).Links
}
