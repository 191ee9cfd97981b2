package appliancetest_test

import (
	"testing"

	"redhen/appliance/appliancetest"
)

// The first value in the vault creates its key, which reaches the other boxes a moment later.
func TestConnectPhone_WaitsForTheVaultKeyOfANewCircle(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		oak := v.StartBox("oak", "Oak Lane", v.Net.AddMachine())
		oak.Join(mill, "bert")
		robin := oak.LoggedInBrowser("robin")
		must(t, mill.Core().Vault.Put(t.Context(), "first", []byte("value")))
		robin.PostForm("/me/devices", "way", "phone", "device", "Pixel", "deletes", "on").WantStatus(200).WantText("@device.scan")
	})
}
