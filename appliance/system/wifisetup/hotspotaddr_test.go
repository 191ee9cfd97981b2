package wifisetup

import (
	"testing"

	"redhen/provision/p2p/lan"
)

// Packages lan and hotspot cannot import each other, so each has its own copy of the address.
func TestHotspotAddr_IsKnownToPackageLAN(t *testing.T) {
	if !lan.IsHotspotAddr(hotspotAddr) {
		t.Errorf("%s would appear in tickets and address records", hotspotAddr)
	}
}
