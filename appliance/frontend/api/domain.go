package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/public/domain"
)

// DomainStatus is the public name of the circle.
type DomainStatus struct {
	Domain        string    `json:"domain,omitempty"` // empty: there is none
	Provider      string    `json:"provider,omitempty"`
	Zone          string    `json:"zone,omitempty"`
	Server        string    `json:"server,omitempty"`
	KeyName       string    `json:"keyName,omitempty"`
	Email         string    `json:"email,omitempty"`
	CertAuthority string    `json:"authority,omitempty"`
	HostNames     []string  `json:"names,omitempty"`   // all, the circle's first
	ProblemCode   string    `json:"trouble,omitempty"` // see domain.Problem
	CertExpiry    time.Time `json:"ends,omitzero"`     // of the certificate at this box; zero: it has none
	// CertError says why none could be had last, for whoever set it up.
	CertError         string `json:"noCertificate,omitempty"`
	ServesVisitors    bool   `json:"serves"` // this box serves visitors
	HasPublicListener bool   `json:"door"`   // this box listens for visitors
}

// DomainManager is what package appliance does about the public name.
type DomainManager interface {
	PublicName() (DomainStatus, error)
	SetPublicName(ctx context.Context, s domain.Settings) error
	RemovePublicName(ctx context.Context) error
	// SetServeVisitors says whether this box serves visitors, or passes them on only.
	SetServeVisitors(on bool) error
}

func (s *server) registerDomainRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("GET /v1/name", func(*http.Request) (any, error) { return s.Domain.PublicName() })
	handle("PUT /v1/name", func(r *http.Request) (any, error) {
		var in domain.Settings
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		err := s.Domain.SetPublicName(r.Context(), in)
		if e, ok := errors.AsType[*domain.SettingError](err); ok {
			err = &Error{"name", e.Error()}
		}
		return nil, err
	})
	handle("DELETE /v1/name", func(r *http.Request) (any, error) { return nil, s.Domain.RemovePublicName(r.Context()) })
	handle("PUT /v1/name/here", func(r *http.Request) (any, error) {
		var in ToggleRequest
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		return nil, s.Domain.SetServeVisitors(in.On)
	})
}

// DomainStatus asks for the circle's public name.
func (c *Client) DomainStatus(ctx context.Context) (DomainStatus, error) {
	return fetchJSON[DomainStatus](ctx, c, "GET", "/v1/name", nil)
}

// SetDomain sets the circle's public name.
func (c *Client) SetDomain(ctx context.Context, s domain.Settings) error {
	return c.call(ctx, "PUT", "/v1/name", s, nil)
}

// RemoveDomain ends the circle's public name.
func (c *Client) RemoveDomain(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/name", nil, nil)
}

// SetServeVisitors says whether the box serves visitors, or passes them on only.
func (c *Client) SetServeVisitors(ctx context.Context, on bool) error {
	return c.call(ctx, "PUT", "/v1/name/here", ToggleRequest{on}, nil)
}
