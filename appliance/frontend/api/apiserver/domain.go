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
		err := s.DomainManager.SetPublicName(r.Context(), in)
		if e, ok := errors.AsType[*i18n.Error](err); ok {
			err = &api.Error{Code: "name", Message: e.Error()}
		}
		return nil, err
	})
	handle("DELETE /v1/name", func(r *http.Request) (any, error) { return nil, s.DomainManager.RemovePublicName(r.Context()) })
	handle("PUT /v1/name/here", func(r *http.Request) (any, error) {
		var in api.ToggleRequest
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		return nil, s.DomainManager.SetServeVisitors(in.On)
	})
}
