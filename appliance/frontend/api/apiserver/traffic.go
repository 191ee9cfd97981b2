package apiserver

import (
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

func (s *server) handleGetTraffic(r *http.Request) (any, error) {
	u := s.Traffic.Usage()
	return api.Traffic{
		UsedBytes: u.UsedBytes, CapBytes: u.MonthlyBytes, Since: u.Since, ResetsAt: u.ResetsAt,
		HeldBack: [...]string{"", "extra-copies", "all-copies"}[u.Hold], Message: u.Describe(i18n.FromContext(r.Context())),
	}, nil
}

func (s *server) handleSetTrafficCap(r *http.Request) (any, error) {
	var in api.SetTrafficCapRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	if err := s.Traffic.SetCap(r.Context(), by, in.CapBytes, in.ResetDay); err != nil {
		return nil, toAPIRefusal(err)
	}
	return s.handleGetTraffic(r)
}
