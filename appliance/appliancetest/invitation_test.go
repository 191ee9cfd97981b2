package appliancetest_test

import (
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/provision/testtier"
)

// TestInvitation_OpensAtOnceAtEveryHouse opens new invitations before all boxes have applied them.
func TestInvitation_OpensAtOnceAtEveryHouse(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		lagged := 0
		for _, from := range boxes {
			for _, at := range boxes {
				inv, err := from.Circle().InviteUser(v.T.Context(), lookUpAccountID(v.T, from, from.KeeperLogin), "", "Clara")
				must(v.T, err)
				if _, isKnown := at.Circle().LookupInvitation(inv.Code); !isKnown {
					lagged++
				}
				at.NewBrowser().Get("/welcome/" + inv.Code).WantStatus(200)
			}
		}
		if lagged == 0 {
			v.T.Error("no box lagged behind")
		}
	})
}
