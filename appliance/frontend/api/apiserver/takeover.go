package apiserver

import (
	"net/http"
	"slices"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// handleTakeoverPreviews reports, for each offline house that the user wants to declare permanently
// lost, what is known about it and what data may be lost with it.
func (s *server) handleTakeoverPreviews(r *http.Request) (any, error) {
	if !s.Circle.IsClaimed() {
		return nil, circle.ErrNoCircle
	}
	report, err := s.Status.FreshReport(r.Context())
	if err != nil {
		return nil, err
	}
	offline := report.PreviewOfflineHouses(i18n.FromContext(r.Context()))
	list := []api.TakeoverPreview{}
	for _, house := range r.URL.Query()["house"] {
		i := slices.IndexFunc(offline, func(b status.RemovalPreview) bool { return b.HouseName == house })
		if i < 0 {
			return nil, houseNotOfflineError(report, house)
		}
		b := offline[i]
		list = append(list, api.TakeoverPreview{
			HouseName:         b.HouseName,
			LastSeen:          b.LastSeen,
			DataSafeElsewhere: b.SpacesSafeElsewhere,
			DataAtRisk:        b.SpacesAtRisk,
			KnownFactsMessage: b.StatusText,
			LossMessage:       b.DataLossText,
		})
	}
	return list, nil
}

// houseNotOfflineError returns the reason why a house cannot be declared lost.
func houseNotOfflineError(r status.Report, house string) error {
	switch {
	case house == r.House:
		return circle.ErrOwnHouse
	case slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Name == house }):
		return raftnode.ErrBoxStillOnline
	}
	return circle.ErrHouseNotFound
}

func (s *server) handleTakeover(r *http.Request) (any, error) {
	var k api.TakeoverRequest
	if err := decodeRequest(r, &k); err != nil {
		return nil, err
	}
	if k.Inherit { // access to the socket proves that the caller is at the box
		return nil, s.Circle.Inherit(r.Context(), k.LostHouses, k.KeeperLogin, k.Password)
	}
	return nil, s.Circle.TakeOver(r.Context(), k.LostHouses, k.KeeperLogin, k.Password)
}
