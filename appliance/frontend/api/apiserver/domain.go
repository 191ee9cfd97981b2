package apiserver

import (
	"errors"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/public/domain"
)

func (s *server) registerDomainRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("GET /v1/name", func(*http.Request) (any, error) { return s.DomainManager.PublicName() })
	handle("PUT /v1/name", func(r *http.Request) (any, error) {
		var in domain.Settings
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		return nil, toNameError(s.DomainManager.SetPublicName(r.Context(), in))
	})
	handle("DELETE /v1/name", func(r *http.Request) (any, error) { return nil, s.DomainManager.RemovePublicName(r.Context()) })
	handle("PUT /v1/name/here", func(r *http.Request) (any, error) {
		var in api.ToggleRequest
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		return nil, s.DomainManager.SetServeVisitors(in.On)
	})
	handle("POST /v1/name/test", func(r *http.Request) (any, error) { return s.DomainManager.TestRouters(r.Context()) })
	handle("POST /v1/name/relay", s.handleAcceptRelayInvitation)
	handle("DELETE /v1/name/relay", func(r *http.Request) (any, error) {
		return nil, toNameError(s.DomainManager.LeaveRelay(r.Context(), r.URL.Query().Get("name")))
	})
	handle("DELETE /v1/name/former", func(r *http.Request) (any, error) {
		return nil, toNameError(s.DomainManager.RemoveFormerName(r.Context(), r.URL.Query().Get("name")))
	})
	handle("PUT /v1/name/ct-search", s.handleSetCTSearch)
}

func (s *server) handleAcceptRelayInvitation(r *http.Request) (any, error) {
	var in api.RelayInvitationRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	return nil, toNameError(s.DomainManager.AcceptRelayInvitation(r.Context(), in))
}

func (s *server) handleSetCTSearch(r *http.Request) (any, error) {
	var in api.CTSearchRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	return nil, toNameError(s.DomainManager.SetCTSearch(r.Context(), in.CTSearch))
}

// toNameError gives the code "name" to an error that a keeper can correct. It returns other errors
// and nil unchanged.
func toNameError(err error) error {
	if e, ok := errors.AsType[*i18n.Error](err); ok {
		return &api.Error{Code: "name", Message: e.Error()}
	}
	return err
}
