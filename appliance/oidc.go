package appliance

import (
	"cmp"
	"context"
	"net/http"

	serviceregistry "redhen/appliance/feature/service"
	"redhen/appliance/frontend/oidc"
	"redhen/appliance/public/peerhttp"
	"redhen/provision/ident"
)

// oidcPeerEndpoint is the endpoint at which a box receives forwarded token requests.
const oidcPeerEndpoint = "oidc"

// openOIDCProvider creates the OpenID Connect provider, with which users log in to services.
func (a *Appliance) openOIDCProvider() {
	a.oidcProvider = oidc.New(oidc.Config{
		Box: a.boxIdentity.ID, Issuer: a.oidcIssuer, Services: a.Services(), Authenticator: a.authenticator, Vault: a.gateway.Vault,
		ViewCircleState: a.raftNode.ViewCircleState, Now: a.raftNode.AgreedTime, Logger: a.log,
		IsLeader:      func(ctx context.Context) bool { return a.gateway.CircleLeader(ctx) == a.boxIdentity.ID },
		PeerTransport: func(box ident.BoxID) http.RoundTripper { return peerhttp.Transport(a.p2pHost, box, oidcPeerEndpoint) },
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
		Issuer: a.oidcIssuer, ConnectedRunners: a.serviceHost.Runners, Bucket: a.leaseBucket,
	}
}
