package boot

import (
	"context"

	"redhen/appliance/frontend/api/apiserver"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/page"
)

// feature is what one part of the product adds to a box.
type feature struct {
	operations []ops.Operation // for commands and pages
	pages      []page.Routes   // served unless HTTP is disabled
	services   []service       // background work

	// jobs run as a part of the frontends. During shutdown they count as requests in progress.
	jobs []func(context.Context) error
}

// openFeatures creates the features of the box. It runs after the components that several features
// share have been opened. The order of the list is also that of the cards and menu entries of the
// same group; see [page.Routes].
func (a *Appliance) openFeatures() {
	a.operations = ops.NewRegistry(ops.Config{Circle: a.circle, BoxID: a.boxIdentity.ID, Restriction: a.restriction})
	for _, open := range []func() feature{
		a.auditFeature,
		a.statusFeature,
		a.accountsFeature,
		a.pairingFeature,
		a.recoveryFeature,
		a.restoreFeature,
		a.quotaFeature,
		a.domainFeature,
		a.maintenanceFeature,
		a.splitFeature,
		a.mergeFeature,
		a.alertsFeature,
		a.handoverFeature,
		a.filesFeature,
		a.photosFeature,
		a.importFeature,
		a.sharingFeature,
		a.sitesFeature,
		a.bucketsFeature,
		a.servicesFeature,
		a.encryptionFeature,
		a.backupFeature,
		a.backupDisksFeature,
		a.backupPartnersFeature,
		a.backupFetchFeature,
		a.backupPagesFeature,
		a.evictionFeature,
	} {
		f := open()
		a.operations.Add(f.operations...)
		a.pages.Routes = append(a.pages.Routes, f.pages...)
		a.featureServices, a.featureJobs = append(a.featureServices, f.services...), append(a.featureJobs, f.jobs...)
	}
}

// pageSet is a package of pages.
type pageSet interface{ Routes() page.Routes }

// pagesOf returns the routes of the given pages.
func pagesOf(sets ...pageSet) (list []page.Routes) {
	for _, s := range sets {
		list = append(list, s.Routes())
	}
	return list
}

// pagesWithKey is like pagesOf for pages that a box without its key does not offer.
func (a *Appliance) pagesWithKey(sets ...pageSet) []page.Routes {
	if a.boxIdentity.IsKeyless {
		return nil
	}
	return pagesOf(sets...)
}

func (a *Appliance) servesHTTP() bool { return a.cfg.HTTPAddr != "" }

func (a *Appliance) apiServer() apiserver.Server {
	return apiserver.Server{Operations: a.operations, Logger: a.log}
}
