//go:build long

package boot_test

import (
	"redhen/appliance"
	"redhen/appliance/boot"
)

func init() { boot.AllFeatures = appliance.Features(appliance.Options{}) }
