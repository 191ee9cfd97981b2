package boot

import (
	"cmp"
	"context"
	"net/http"

	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/email"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/oidc"
	serviceregistry "redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicehost"
	"redhen/appliance/feature/services/servicesui"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/sitehost/siteloginui"
	"redhen/appliance/frontend/page"
	"redhen/appliance/public/peerhttp"
	"redhen/provision/ident"
)

// servicesFeature connects external programs to the circle, and lets users log in to them.
func (a *Appliance) servicesFeature() feature {
	registry := services.Services{Circle: a.circle, Console: a.serviceConsole(), Move: a.serviceHost.Move, Audit: a.auditLog}
	f := feature{
		operations: append(registry.Operations(), services.Programs{Services: registry, Manager: a.programManager}.Operations()...),
		services:   []service{{name: "OpenID Connect key", run: a.oidcProvider.Run}},
	}
	isLeader := func(ctx context.Context) bool { return a.gateway.CircleLeader(ctx) == a.boxIdentity.ID }
	f.services = append(f.services, service{name: "client secrets", run: func(ctx context.Context) error { return a.Services().RenewClientSecrets(ctx, isLeader, a.log) }})
	if !a.boxIdentity.IsKeyless {
		f.services = append(f.services, service{name: "unused images", run: func(ctx context.Context) error { return a.programManager.PruneImages(ctx, isLeader) }})
		pages := &servicesui.Pages{Services: a.serviceConsole()}
		f.jobs = append(f.jobs, a.programHost.Run) // as a job, it can save the programs' data during shutdown
		f.pages = []page.Routes{pages.Routes(), pages.ProgramRoutes(), siteloginui.AuthorizeRoutes(a.oidcProvider)}
		f.pages = append(f.pages, siteloginui.EmailPages{Services: a.Services(), Addresses: a.serviceEmails}.Routes())
	}
	return f
}

// newServiceHost creates the component that connects the runners of services to their visitors and
// buckets.
func (a *Appliance) newServiceHost() *servicehost.Host {
	return servicehost.New(servicehost.Config{
		BoxKey: a.boxIdentity.Key, Network: a.p2pHost, Registry: a.Services(), Sites: a.Sites().WithServices(), Logger: a.log,
		S3ForRun: a.s3Handler.ForRun, PublishRun: a.Buckets().PublishRun, Serve: a.serveListener, PublicOrigin: a.serviceOrigin, Issuer: a.oidcIssuer,
		Bucket:   a.leaseBucket,
		Throttle: a.gateway.ThrottleVisitor,
		UsesHeartbeats: func() bool {
			space, err := a.diskSpace()
			return a.raftNode.CircleFormatLevel() >= lease.HeartbeatMinFormatLevel && (err != nil || !space.IsFull())
		},
		Identify: func(s serviceregistry.Service, user ident.AccountID) (servicehost.Identity, error) {
			c, err := a.oidcProvider.Claims(s, user)
			return servicehost.Identity{Login: c.Username, Name: c.Name, Email: c.Email, Groups: c.Groups}, err
		},
		CheckPublicName: func() error {
			_, _, err := a.gateway.DomainManager.Settings()
			return err
		},
	})
}

func (a *Appliance) leaseBucket(id ident.ShardID) lease.Bucket { return a.raftNode.Space(id) }

// serviceOrigin returns the origin at which a service is meant to be reached, or "" if the circle
// has no public name. It does not depend on what is reachable at the moment, because a program that
// starts just after the loss of a house must get the same URL as before.
func (a *Appliance) serviceOrigin(s site.Site) string {
	domain := a.gateway.SiteHosts.CircleDomain()
	switch {
	case domain == "":
		return ""
	case len(s.CustomDomains) > 0:
		return a.gateway.OriginForHost(s.CustomDomains[0])
	}
	return a.gateway.OriginForHost(s.Name + "." + domain)
}

// oidcPeerEndpoint is the endpoint at which a box receives forwarded token requests.
const oidcPeerEndpoint = "oidc"

// openOIDCProvider creates the OpenID Connect provider, with which users log in to services.
func (a *Appliance) openOIDCProvider() {
	a.serviceEmails = email.New(email.Config{
		Issuer: a.oidcIssuer, Vault: a.gateway.Vault, Authenticator: a.authenticator, ViewCircleState: a.raftNode.ViewCircleState,
		MailSettings: a.alertNotifier.MailSettings, SendMail: a.cfg.SendMail,
	})
	a.oidcProvider = oidc.New(oidc.Config{
		Box: a.boxIdentity.ID, Issuer: a.oidcIssuer, Services: a.Services(), Authenticator: a.authenticator, Vault: a.gateway.Vault,
		ViewCircleState: a.raftNode.ViewCircleState, Revocations: a.sessionRevocations, Emails: a.serviceEmails, Now: a.raftNode.AgreedTime, Logger: a.log,
		IsLeader:      func(ctx context.Context) bool { return a.gateway.CircleLeader(ctx) == a.boxIdentity.ID },
		PeerTransport: func(box ident.BoxID) http.RoundTripper { return peerhttp.Transport(a.p2pHost, box, oidcPeerEndpoint) },

		PresetRedirectURIs: func(s serviceregistry.Service) []string {
			return serviceregistry.PresetRedirectURIs(s, a.gateway.SiteHosts.CircleDomain(), a.gateway.OriginForHost)
		},
	})
	peerhttp.Handle(a.p2pHost, oidcPeerEndpoint, http.HandlerFunc(a.oidcProvider.ServeForwardedToken))
}

// oidcIssuer returns the origin of the circle's public name, or "" if it has none. After a change of
// name, the former name remains the issuer until the new one works.
func (a *Appliance) oidcIssuer() string {
	name, ok, err := a.gateway.DomainManager.Settings()
	if err != nil || !ok {
		return a.cfg.FallbackIssuer
	}
	return cmp.Or(a.gateway.PublicURL(), name.URL())
}

// serviceConsole returns what the Services page and the API need to administer services.
func (a *Appliance) serviceConsole() serviceregistry.Console {
	return serviceregistry.Console{
		Registry: a.Services(), Hostnames: a.gateway.SiteHosts, OriginForHost: a.gateway.OriginForHost,
		Issuer: a.oidcIssuer, ConnectedRunners: a.serviceHost.Runners, Bucket: a.leaseBucket, DescribeProgram: a.programManager.Describe,
	}
}
