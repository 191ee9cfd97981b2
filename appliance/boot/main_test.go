package boot_test

import (
	"os"
	"testing"

	"redhen/appliance"
	"redhen/appliance/boot"
	"redhen/provision/testtier"
)

func TestMain(m *testing.M) {
	boot.AllFeatures = appliance.Features(appliance.Options{})
	os.Exit(testtier.RunSimulations(m))
}
