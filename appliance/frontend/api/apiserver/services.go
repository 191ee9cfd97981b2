package apiserver

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/feature/service"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

func (s *server) registerServiceRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("GET /v1/services", s.handleListServices)
	handle("POST /v1/services/{service}", s.asManager(s.handleCreateService))
	handle("PUT /v1/services/{service}", s.asManager(s.handleUpdateService))
	handle("DELETE /v1/services/{service}", s.asManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		return nil, s.Services.Remove(r.Context(), user, name)
	}))
	handle("POST /v1/services/{service}/restore", s.asManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		return nil, s.Services.Restore(r.Context(), user, name)
	}))
	handle("POST /v1/services/{service}/secret", s.asManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		secret, err := s.Services.ResetClientSecret(r.Context(), user, name)
		return api.ServiceClient{Issuer: s.Services.Issuer(), ClientID: name, ClientSecret: secret}, err
	}))
	handle("POST /v1/services/{service}/move", s.asManager(s.handleMoveService))
	handle("POST /v1/services/{service}/tokens", s.asManager(s.handleAddRunnerToken))
	handle("DELETE /v1/services/{service}/tokens/{id}", s.asManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		return nil, s.Services.RevokeRunner(r.Context(), user, name, r.PathValue("id"))
	}))
}

// asManager passes the user in the "as" parameter and the name of the service to a handler.
func (s *server) asManager(handle func(*http.Request, ident.AccountID, string) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		user, err := s.optionalAccountID(r.URL.Query().Get("as"))
		if err != nil {
			return nil, err
		}
		if user == "" {
			return nil, &api.Error{Code: api.CodeBadRequest, Message: "This request needs a manager of the service. Nothing was changed. Specify one with --as LOGIN."}
		}
		return handle(r, user, r.PathValue("service"))
	}
}

// optionalAccountID returns the account with the given login name, or "" for an empty name.
func (s *server) optionalAccountID(login string) (ident.AccountID, error) {
	if login == "" {
		return "", nil
	}
	acc, err := s.Circle.Account(login)
	return acc.ID, err
}

func (s *server) handleListServices(r *http.Request) (any, error) {
	user, err := s.optionalAccountID(r.URL.Query().Get("as"))
	if err != nil {
		return nil, err
	}
	return s.Services.Overviews(r.Context(), user)
}

func (s *server) handleCreateService(r *http.Request, user ident.AccountID, name string) (any, error) {
	var in api.ServiceSettings
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	created, err := s.Services.Create(r.Context(), user, name, service.Change(in))
	if err != nil {
		return nil, err
	}
	return s.Services.Overview(r.Context(), created)
}

func (s *server) handleUpdateService(r *http.Request, user ident.AccountID, name string) (any, error) {
	var in api.UpdateServiceRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	err := s.updateService(r.Context(), user, name, in)
	if invalid, ok := errors.AsType[*i18n.Error](err); ok {
		err = &api.Error{Code: api.CodeBadRequest, Message: invalid.Error()}
	}
	if err != nil {
		return nil, err
	}
	updated, err := s.Services.ByName(name)
	if err != nil {
		return nil, err
	}
	return s.Services.Overview(r.Context(), updated)
}

// updateService makes the one change that a request asks for. Each change is a separate command to
// the circle, so several of them could not succeed or fail together.
func (s *server) updateService(ctx context.Context, user ident.AccountID, name string, in api.UpdateServiceRequest) error {
	changes := 0
	for _, isSet := range []bool{in.Audience != "" || in.RedirectURIs != nil, in.AddDomain != "", in.RemoveDomain != "", in.AddManager != "", in.RemoveManager != ""} {
		if isSet {
			changes++
		}
	}
	manager, err := s.optionalAccountID(in.AddManager + in.RemoveManager)
	switch {
	case changes != 1:
		return &api.Error{Code: api.CodeBadRequest, Message: "A request must change the settings, one domain or one manager. Nothing was changed. Make one change at a time."}
	case err != nil:
		return err
	case in.AddDomain != "":
		return s.Services.AddDomain(ctx, user, name, in.AddDomain)
	case in.RemoveDomain != "":
		return s.Services.RemoveDomain(ctx, user, name, in.RemoveDomain)
	case in.AddManager != "":
		return s.Services.AddManager(ctx, user, name, manager)
	case in.RemoveManager != "":
		return s.Services.RemoveManager(ctx, user, name, manager)
	}
	return s.Services.Update(ctx, user, name, service.Change(in.ServiceSettings))
}

func (s *server) handleAddRunnerToken(r *http.Request, user ident.AccountID, name string) (any, error) {
	var in api.RunnerTokenRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	runner, token, err := s.Services.AddRunner(r.Context(), user, name, in.Label)
	return api.RunnerToken{ID: runner.ID, Token: token}, err
}
