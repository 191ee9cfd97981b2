package apiserver

import (
	"cmp"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

func (s *server) handleListAddresses(*http.Request) (any, error) {
	all, err := s.Circle.BoxAddresses()
	list := []api.BoxAddress{}
	for _, a := range all {
		list = append(list, api.BoxAddress(a))
	}
	return list, err
}

func (s *server) handleSetAddress(r *http.Request) (any, error) {
	var req api.SetAddressRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	box, err := s.Circle.FindBox(cmp.Or(req.Box, string(s.BoxInfo().ID)))
	if err != nil {
		return nil, err
	}
	message, err := s.Circle.SetBoxAddress(r.Context(), i18n.English(), by, box, req.Address)
	return api.SetAddressResult{Message: message}, err
}
