package api

import (
	"context"
	"net/url"

	"redhen/appliance/feature/service"
)

// ServiceSettings holds settings of a service. A missing field leaves its setting as it is.
type ServiceSettings struct {
	Audience string `json:"audience,omitempty"` // managers, circle or public
	// RedirectURIs replaces the addresses to which a login may return.
	RedirectURIs []string `json:"redirect_uris,omitzero"`
}

// UpdateServiceRequest changes either the settings, one domain or one manager of a service.
type UpdateServiceRequest struct {
	ServiceSettings
	RemoveDomain  string `json:"remove_domain,omitempty"`  // a custom domain
	AddDomain     string `json:"add_domain,omitempty"`     // a custom domain
	AddManager    string `json:"add_manager,omitempty"`    // a login name
	RemoveManager string `json:"remove_manager,omitempty"` // a login name
}

// ServiceClient holds what a program needs to log users in with OpenID Connect.
type ServiceClient struct {
	Issuer       string `json:"issuer"` // empty if the circle has no public name
	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"` // returned only once
}

// RunnerTokenRequest asks for a new runner token.
type RunnerTokenRequest struct {
	Label string `json:"label,omitempty"` // names the runner's machine
}

// RunnerToken is a new credential for a machine that runs the program of a service.
type RunnerToken struct {
	ID    string `json:"id"`
	Token string `json:"token"` // returned only once
}

// serviceURLPath returns the path of a request on behalf of the manager with the login name as.
func serviceURLPath(name, suffix, as string) string {
	return "/v1/services/" + url.PathEscape(name) + suffix + "?as=" + url.QueryEscape(as)
}

// Services lists the services that the user as manages, or all services if as is empty.
func (c *Client) Services(ctx context.Context, as string) ([]service.Overview, error) {
	return fetchJSON[[]service.Overview](ctx, c, "GET", "/v1/services?as="+url.QueryEscape(as), nil)
}

// CreateService creates a service that the user as manages.
func (c *Client) CreateService(ctx context.Context, name, as string, s ServiceSettings) (service.Overview, error) {
	return fetchJSON[service.Overview](ctx, c, "POST", serviceURLPath(name, "", as), s)
}

// UpdateService changes a service.
func (c *Client) UpdateService(ctx context.Context, name, as string, r UpdateServiceRequest) (service.Overview, error) {
	return fetchJSON[service.Overview](ctx, c, "PUT", serviceURLPath(name, "", as), r)
}

// MoveService hands a service over to a standby runner, and waits until that runner has the lease.
func (c *Client) MoveService(ctx context.Context, name, as string) (service.Overview, error) {
	return fetchJSON[service.Overview](ctx, c, "POST", serviceURLPath(name, "/move", as), nil)
}

// RemoveService turns a service off. It is deleted with its data after 30 days.
func (c *Client) RemoveService(ctx context.Context, name, as string) error {
	return c.call(ctx, "DELETE", serviceURLPath(name, "", as), nil, nil)
}

// RestoreService undoes [Client.RemoveService].
func (c *Client) RestoreService(ctx context.Context, name, as string) error {
	return c.call(ctx, "POST", serviceURLPath(name, "/restore", as), nil, nil)
}

// ResetClientSecret gives a service a new OpenID Connect client secret.
func (c *Client) ResetClientSecret(ctx context.Context, name, as string) (ServiceClient, error) {
	return fetchJSON[ServiceClient](ctx, c, "POST", serviceURLPath(name, "/secret", as), nil)
}

// AddRunnerToken creates a token with which a runner connects to this box.
func (c *Client) AddRunnerToken(ctx context.Context, name, as string, r RunnerTokenRequest) (RunnerToken, error) {
	return fetchJSON[RunnerToken](ctx, c, "POST", serviceURLPath(name, "/tokens", as), r)
}

// RevokeRunnerToken revokes the runner token with the given ID.
func (c *Client) RevokeRunnerToken(ctx context.Context, name, as, id string) error {
	return c.call(ctx, "DELETE", serviceURLPath(name, "/tokens/"+url.PathEscape(id), as), nil, nil)
}
