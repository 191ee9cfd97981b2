package appliancetest_test

import (
	"testing"

	"redhen/appliance/appliancetest"
)

func TestSitePages_ListServicesButNoPrivateBuckets(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		robin := boxes[0].LoggedInBrowser("robin")
		robin.PostForm("/buckets", "what", "create", "name", "backups")
		robin.Get("/buckets").WantHTML("/backups")
		robin.Get("/sites").WantNo("/backups")

		anna := boxes[0].LoggedInBrowser("anna")
		anna.PostForm("/services", "do", "create", "service", "wiki")
		anna.Get("/box/sites").WantText("wiki")
		anna.PostForm("/box/sites", "site", "wiki", "what", "off")
		if s, _ := servicesOf(boxes[0]).ByName("wiki"); !s.IsDisabledOnThisBox {
			v.T.Error("the keeper could not turn the service off on their box")
		}
	})
}
