package apiserver

import (
	"errors"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/servicehost"
	"redhen/provision/ident"
)

func (s *server) handleMoveService(r *http.Request, user ident.AccountID, name string) (any, error) {
	found, err := s.Services.Lookup(user, name)
	if err != nil {
		return nil, err
	}
	switch err := s.MoveService(r.Context(), found.ID); {
	case errors.Is(err, servicehost.ErrNotRunning):
		return nil, &api.Error{Code: "service-not-running", Message: "The service is not running at any box that is online. Nothing was changed. Start it with redhen service run."}
	case errors.Is(err, servicehost.ErrNoStandby):
		return nil, &api.Error{Code: "no-standby", Message: "No other runner is standing by. Nothing was changed. Start redhen service run on a second machine, with a token of its own."}
	case err != nil:
		return nil, &api.Error{Code: "service-not-moved", Message: "No other runner has taken over yet. See redhen service list and the output of the runners."}
	}
	return s.Services.Overview(r.Context(), found)
}
