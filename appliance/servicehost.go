package appliance

import (
	"redhen/appliance/feature/service/lease"
	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/servicehost"
	"redhen/provision/ident"
)

// newServiceHost creates the component that connects the runners of services to their visitors and
// buckets.
func (a *Appliance) newServiceHost() *servicehost.Host {
	return servicehost.New(servicehost.Config{
		BoxKey: a.boxIdentity.Key, Network: a.p2pHost, Registry: a.Services(), Sites: a.Sites().WithServices(), Logger: a.log,
		S3ForRun: a.s3Handler.ForRun, Serve: a.serveListener, PublicOrigin: a.serviceOrigin, Issuer: a.oidcIssuer,
		Bucket:   a.leaseBucket,
		Throttle: a.gateway.ThrottleVisitor,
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

// ServiceHost returns the component that hosts services at this box.
func (a *Appliance) ServiceHost() *servicehost.Host { return a.serviceHost }
