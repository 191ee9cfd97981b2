// Package services connects programs to the circle: it gives them a host name, a bucket and logins,
// and can run them in containers.
package services

import (
	"context"
	"net/http"
	"slices"

	"redhen/appliance/core"
	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/services/email"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/oidc"
	"redhen/appliance/feature/services/oidcui"
	"redhen/appliance/feature/services/program"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicehost"
	"redhen/appliance/feature/services/servicesui"
	"redhen/appliance/feature/services/tunnel"
	"redhen/appliance/feature/sitehost"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/rules"
	"redhen/provision/ident"
)

// Options lets tests replace what the machine provides.
type Options struct {
	Machine *hosting.Machine // runs hosted programs; nil means this machine
}

// Module is the feature.
type Module struct {
	core.Feature
	Registry    service.Registry
	Host        *servicehost.Host // connects the runners of services to their visitors and buckets
	ProgramHost *hosting.Host     // runs the programs of hosted services on this box

	core           *core.Core
	options        Options
	sites          *sitehost.Module
	buckets        *buckets.Module
	oidcProvider   *oidc.Provider
	serviceEmails  *email.Addresses
	programManager *program.Manager
	programWatcher *program.Watcher
}

// New returns the feature. Its programs appear in the exports of the feature files.
func New(c *core.Core, options Options, _ *files.Module, sites *sitehost.Module, storage *buckets.Module) *Module {
	m := &Module{core: c, options: options, sites: sites, buckets: storage}
	m.Registry = service.NewRegistry(sites.Sites, c.BoxID, c.Vault).WithPublicNames(m.publicNames)
	m.openOIDCProvider()
	m.ProgramHost = m.newProgramHost()
	m.Host = m.newServiceHost()
	m.programManager = m.newProgramManager()
	m.programWatcher = program.NewWatcher(m.programManager, c.Node.CircleChanged)
	sites.ServeServices(m.Host, m.findRunner)
	storage.ExportPrograms(m.findProgramTree)

	operations := Services{Circle: c.Circle, Console: m.serviceConsole(), Move: m.Host.Move, Audit: c.Audit}
	programs := Programs{Services: operations, Manager: m.programManager, FindTree: m.findProgramTree}
	m.Feature = core.Feature{
		Name:       "services",
		Operations: slices.Concat(operations.Operations(), programs.Operations(), programs.composeOperations()),
		Pages:      m.pages(),
		Workers:    m.workers(),
		Protocol: core.Protocol{
			Mount:        m.mount,
			IsAppRequest: m.oidcProvider.IsForKeptIssuer,
			Middleware:   map[core.Stage]func(http.Handler) http.Handler{core.StageRoutes: oidc.WithPreflight},
		},
		Health: core.Health{
			AddFacts: func(f *rules.Facts) { f.Programs = m.programWatcher.Problems() },
			AddSlowFacts: func(ctx context.Context, f *rules.Facts) {
				f.DownServices, f.UnsavedServices = m.serviceConsole().Faults(ctx)
			},
		},
		HasUnsavedData:  m.ProgramHost.HasUnsavedData,
		NameDependents:  m.nameDependents,
		OnPasswordLogin: oidcui.RecordAuthTime(m.oidcProvider),
	}
	return m
}

func (m *Module) pages() []page.Routes {
	if m.core.IsKeyless {
		return []page.Routes{{Templates: servicesui.Templates}} // see [core.Core.PagesWithKey]
	}
	pages := &servicesui.Pages{Services: m.serviceConsole(), CanTurnOnHosting: m.canTurnOnHosting()}
	emails := oidcui.EmailPages{Services: m.Registry, Addresses: m.serviceEmails}
	return []page.Routes{pages.Routes(), pages.ProgramRoutes(), pages.ComposeRoutes(), oidcui.AuthorizeRoutes(m.oidcProvider), emails.Routes()}
}

func (m *Module) workers() []core.Worker {
	c := m.core
	return []core.Worker{
		{Name: "OpenID Connect key", Run: m.oidcProvider.Run},
		{Name: "client secrets", Run: func(ctx context.Context) error { return m.Registry.RenewClientSecrets(ctx, c.IsLeader, c.Log) }},
		{Name: "service identities", Run: func(ctx context.Context) error { return m.Registry.RecordIdentities(ctx, c.IsLeader, c.Log) }},
		{Name: "unused images", Run: func(ctx context.Context) error { return m.programManager.Prune(ctx, c.IsLeader) }},
		{Name: "program faults", Run: m.programWatcher.Run},
		{Name: "hosted programs", Run: m.ProgramHost.Run, Stop: core.StopAsRequest}, // saves their data during shutdown
	}
}

func (m *Module) mount(ctx context.Context, mux *http.ServeMux) {
	m.oidcProvider.Register(mux)
	mux.Handle("GET "+tunnel.Path, core.CancelRequestsOnDone(ctx, http.HandlerFunc(m.Host.ServeRunner)))
}

// findRunner returns the box that holds the lease of a service, or "" if none does.
func (m *Module) findRunner(id ident.ShardID) ident.BoxID {
	box, _ := lease.Holder(context.Background(), m.core.Node.Space(id)) // on error, no box is preferred
	return box
}

// newServiceHost creates the component that connects the runners of services to their visitors and
// buckets.
func (m *Module) newServiceHost() *servicehost.Host {
	return servicehost.New(servicehost.Config{
		BoxKey:       m.core.Key,
		Network:      m.core.Host,
		Registry:     m.Registry,
		Sites:        m.sites.Sites.WithServices(),
		Logger:       m.core.Log,
		S3ForRun:     m.buckets.S3.ForRun,
		PublishRun:   m.buckets.Buckets.PublishRun,
		Serve:        m.core.Frontends.Serve,
		PublicOrigin: m.serviceOrigin,
		Issuer:       m.oidcIssuer,
		Bucket:       m.leaseBucket,
		IsExcluded:   m.core.Circle.IsBoxExcluded,
		Throttle:     m.core.Gateway.ThrottleVisitor,

		HasBlockedChanges: m.ProgramHost.HasBlockedChanges,
		UsesHeartbeats: func() bool {
			space, err := m.core.DiskSpace()
			return m.core.Node.CircleFormatLevel() >= lease.HeartbeatMinFormatLevel && (err != nil || !space.IsFull())
		},
		Identify: func(s service.Service, user ident.AccountID) (servicehost.Identity, error) {
			c, err := m.oidcProvider.Claims(s, user)
			return servicehost.Identity{Login: c.Username, Name: c.Name, Email: c.Email, Groups: c.Groups}, err
		},
		CheckPublicName: func() error {
			_, _, err := m.core.Gateway.DomainManager.Settings()
			return err
		},
	})
}

func (m *Module) leaseBucket(id ident.ShardID) lease.Bucket { return m.core.Node.Space(id) }

// serviceOrigin returns the origin at which a service is meant to be reached, or "" if the circle
// has no public name. It does not depend on what is reachable at the moment, because a program that
// starts just after the loss of a house must get the same URL as before.
func (m *Module) serviceOrigin(s site.Site) string {
	domain := m.sites.Hostnames.CircleDomain()
	switch {
	case domain == "":
		return ""
	case len(s.CustomDomains) > 0:
		return m.core.Gateway.OriginForHost(s.CustomDomains[0])
	}
	return m.core.Gateway.OriginForHost(s.Name + "." + domain)
}

// serviceConsole returns what the Services page and the API need to administer services.
func (m *Module) serviceConsole() service.Console {
	return service.Console{
		Registry:         m.Registry,
		Hostnames:        m.sites.Hostnames,
		OriginForHost:    m.core.Gateway.OriginForHost,
		Issuer:           m.oidcIssuer,
		ConnectedRunners: m.Host.Runners,
		Bucket:           m.leaseBucket,
		DescribeProgram:  m.programManager.Describe,
	}
}
