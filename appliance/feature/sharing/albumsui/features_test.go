//go:build !race || long

package albumsui_test

import (
	"testing"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/photos/photolib"
)

// newSimulation returns a simulated network whose boxes have all features, unless cfg names others.
func newSimulation(t testing.TB, cfg appliancetest.Config) *appliancetest.Env {
	if cfg.Features == nil {
		cfg.Features = func(*appliancetest.Box) core.FeatureList { return appliance.Features(appliance.Options{}) }
	}
	return appliancetest.New(t, cfg)
}

func albumsOf(b appliancetest.AnyBox) album.Albums {
	return appliancetest.Module[*albums.Module](b).Albums
}

func photoLibraryOf(b appliancetest.AnyBox) *photolib.Library {
	return appliancetest.Module[*photos.Module](b).Library
}
