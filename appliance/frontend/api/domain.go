package api

import (
	"context"
	"time"

	"redhen/appliance/public/domain"
)

// DomainStatus describes the public domain name of the circle.
type DomainStatus struct {
	Domain           string    `json:"domain,omitempty"` // empty if the circle has none
	DNSProvider      string    `json:"provider,omitempty"`
	DNSZone          string    `json:"zone,omitempty"`
	DNSServer        string    `json:"server,omitempty"`
	TSIGKeyName      string    `json:"keyName,omitempty"`
	ACMEContactEmail string    `json:"email,omitempty"`
	CertAuthority    string    `json:"authority,omitempty"`
	HostNames        []string  `json:"names,omitempty"`   // all host names, starting with the circle's
	ProblemCode      string    `json:"trouble,omitempty"` // a [domain.Problem] code
	CertExpiry       time.Time `json:"ends,omitzero"`     // expiry of this box's certificate; zero if it has none
	// CertError explains why the last attempt to obtain a certificate failed. It is meant for
	// whoever configured the domain.
	CertError         string `json:"noCertificate,omitempty"`
	ServesVisitors    bool   `json:"serves"` // this box serves visitors of the public domain itself
	HasPublicListener bool   `json:"door"`   // this box accepts connections from visitors of the public domain
}

// DomainManager manages the circle's public domain name. Package appliance implements it.
type DomainManager interface {
	PublicName() (DomainStatus, error)
	SetPublicName(ctx context.Context, s domain.Settings) error
	RemovePublicName(ctx context.Context) error
	// SetServeVisitors sets whether this box serves visitors of the circle's public domain itself
	// or only forwards their connections.
	SetServeVisitors(on bool) error
}

// DomainStatus returns the status of the circle's public domain name.
func (c *Client) DomainStatus(ctx context.Context) (DomainStatus, error) {
	return fetchJSON[DomainStatus](ctx, c, "GET", "/v1/name", nil)
}

// SetDomain sets the circle's public domain name.
func (c *Client) SetDomain(ctx context.Context, s domain.Settings) error {
	return c.call(ctx, "PUT", "/v1/name", s, nil)
}

// RemoveDomain removes the circle's public domain name.
func (c *Client) RemoveDomain(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/name", nil, nil)
}

// SetServeVisitors sets whether the box serves visitors of the circle's public domain itself or
// only forwards their connections.
func (c *Client) SetServeVisitors(ctx context.Context, on bool) error {
	return c.call(ctx, "PUT", "/v1/name/here", ToggleRequest{on}, nil)
}
