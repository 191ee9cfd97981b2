package boot

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"

	"redhen/appliance/core"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/screen"
	"redhen/appliance/health/rules"
	"redhen/board/panel"
	"redhen/provision/ident"
)

// openFeatures creates the features of the box, and connects what they return.
func (a *Appliance) openFeatures() error {
	c := a.core
	a.claimCode = newClaimCode()
	a.hasDisplay = a.cfg.ScreenAndLight.Screen != nil && panel.IsDisplayConnected(a.cfg.MachineFS)
	a.names = localNames{a.machine, c}
	a.operations = ops.NewRegistry(ops.Config{Circle: c.Circle, BoxID: c.BoxID, Restriction: a.condition.restriction})
	a.frontends = &frontends{machine: a.machine, core: c, condition: a.condition, names: a.names, features: &a.features, operations: a.operations}
	c.ClaimGuard = page.NewClaimPolicy("", a.codelessClaimWindow(), nil).WithAltCode(a.isValidClaimCode)
	c.Frontends = a.frontends
	c.BoxInfo = a.BoxInfo
	c.FactoryReset = a.FactoryReset
	c.IsDiskInUse = a.features.isDiskInUse
	if a.cfg.Features.New != nil {
		a.modules = a.cfg.Features.New(c)
	}
	a.features.set(a.modules)
	if err := core.CheckHooks(a.features.all()); err != nil {
		return err
	}
	a.operations.Add(a.coreOperations()...)
	for _, f := range a.features.all() {
		a.operations.Add(f.Operations...)
		c.Spaces.AddRules(f.SpaceRules)
		if f.HostedSites != nil {
			c.Gateway.SetSites(f.HostedSites)
		}
		if f.Archive != nil {
			c.Node.SetArchive(f.Archive)
		}
	}
	c.Peers().ApplyRelays() // only now, because a relay is told the host names of the sites
	return nil
}

// coreOperations returns the operations that package boxapi declares.
func (a *Appliance) coreOperations() []ops.Operation {
	c := a.core
	accounts := ops.Accounts{Circle: c.Circle, Spaces: c.Spaces, Audit: c.Audit}
	domains := ops.Domains{Circle: c.Circle, Manager: c.Gateway}
	for _, f := range a.features.all() {
		if f.NameDependents != nil {
			domains.Dependents = f.NameDependents
		}
		if f.OnNewAppPassword != nil {
			accounts.SetDeletesPhotos = f.OnNewAppPassword
		}
	}
	updates := ops.Updates{Circle: c.Circle, Logger: c.Log}
	if c.Release.Updater != nil {
		updates.Installer = c.Release.Updater
	}
	pairing := ops.Pairing{
		Circle:              c.Circle,
		Inviter:             c.Circle.Inviter(),
		RejoinManager:       c.Rejoin,
		Diagnoser:           c.Host,
		RequiredVersionHint: c.Release.RequiredReleaseHint,
	}
	return slices.Concat(
		a.systemOperations(a.BoxInfo, a.statusIfKnown),
		ops.Status{Circle: c.Circle, Source: c.Status}.Operations(),
		ops.Waits{Node: c.Node}.Operations(),
		accounts.Operations(),
		pairing.Operations(),
		ops.Quotas{Circle: c.Circle, Status: c.Status}.Operations(),
		domains.Operations(),
		updates.Operations(),
	)
}

// features calls the hooks of all features. The components of the core get its methods before the
// features exist, and a peer's request may call them at any time. It is safe for concurrent use.
type features struct {
	list atomic.Pointer[[]*core.Feature]
}

func (fs *features) set(modules []core.Module) {
	var list []*core.Feature
	for _, m := range modules {
		list = append(list, m.Contribution())
	}
	fs.list.Store(&list)
}

// all returns the features in the order of their list. There are none while the box opens.
func (fs *features) all() []*core.Feature {
	if list := fs.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (fs *features) pages() (pages []page.Routes) {
	for _, f := range fs.all() {
		pages = append(pages, f.Pages...)
	}
	return pages
}

func (fs *features) workers() (list []core.Worker) {
	for _, f := range fs.all() {
		list = append(list, f.Workers...)
	}
	return list
}

func (fs *features) mount(ctx context.Context, mux *http.ServeMux) {
	for _, f := range fs.all() {
		if f.Protocol.Mount != nil {
			f.Protocol.Mount(ctx, mux)
		}
	}
}

func (fs *features) davHooks() (hooks dav.Hooks) {
	for _, f := range fs.all() {
		hooks.Merge(f.Protocol.WebDAV)
	}
	return hooks
}

// wrap puts the middleware of a stage in front of next.
func (fs *features) wrap(stage core.Stage, next http.Handler) http.Handler {
	for _, f := range slices.Backward(fs.all()) {
		if middleware := f.Protocol.Middleware[stage]; middleware != nil {
			next = middleware(next)
		}
	}
	return next
}

func (fs *features) isAppRequest(r *http.Request) bool {
	return slices.ContainsFunc(fs.all(), func(f *core.Feature) bool {
		return f.Protocol.IsAppRequest != nil && f.Protocol.IsAppRequest(r)
	})
}

func (fs *features) isDiskInUse(name string) bool {
	return slices.ContainsFunc(fs.all(), func(f *core.Feature) bool { return f.UsesDisk != nil && f.UsesDisk(name) })
}

func (fs *features) hasUnsavedData() bool {
	return slices.ContainsFunc(fs.all(), func(f *core.Feature) bool { return f.HasUnsavedData != nil && f.HasUnsavedData() })
}

func (fs *features) addFacts(facts *rules.Facts) {
	for _, f := range fs.all() {
		if f.Health.AddFacts != nil {
			f.Health.AddFacts(facts)
		}
	}
}

func (fs *features) addSlowFacts(ctx context.Context, facts *rules.Facts) {
	for _, f := range fs.all() {
		if f.Health.AddSlowFacts != nil {
			f.Health.AddSlowFacts(ctx, facts)
		}
	}
}

func (fs *features) addAlertFacts(facts *rules.Facts) {
	for _, f := range fs.all() {
		if f.Health.AddAlertFacts != nil {
			f.Health.AddAlertFacts(facts)
		}
	}
}

func (fs *features) onUserActivity(user ident.AccountID) {
	for _, f := range fs.all() {
		if f.OnUserActivity != nil {
			f.OnUserActivity(user)
		}
	}
}

func (fs *features) onPasswordLogin(q *page.Request) error {
	for _, f := range fs.all() {
		if f.OnPasswordLogin == nil {
			continue
		}
		if err := f.OnPasswordLogin(q); err != nil {
			return err
		}
	}
	return nil
}

func (fs *features) onBlankBoxInfo(b *boxapi.BoxInfo) {
	for _, f := range fs.all() {
		if f.OnBlankBoxInfo != nil {
			f.OnBlankBoxInfo(b)
		}
	}
}

func (fs *features) onScreen(s *screen.State) {
	for _, f := range fs.all() {
		if f.OnScreen != nil {
			f.OnScreen(s)
		}
	}
}
