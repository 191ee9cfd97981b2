package apiserver

import (
	"net/http"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// handleLostBoxPreview reports what is known about a box and what may be lost with it.
func (s *server) handleLostBoxPreview(r *http.Request) (any, error) {
	stolen := r.FormValue("stolen") == "true"
	lost, err := s.Circle.PreviewDeclareLost(r.FormValue("box"), stolen)
	if err != nil {
		return nil, err
	}
	report, err := s.Status.FreshReport(r.Context())
	if err != nil {
		return nil, err
	}
	w := i18n.FromContext(r.Context())
	b, ok := report.PreviewRemoval(w, lost.Box.ID)
	switch {
	case !ok && !stolen:
		return nil, circle.ErrBoxNotFound
	case !ok:
		b = status.FormerBoxPreview(w, lost.Box.Name, lost.HouseName)
	}
	if stolen {
		b = b.ForTheft(w)
	}
	return api.LostBoxPreview{
		BoxName: b.BoxName, HouseName: b.HouseName, KeeperName: b.KeeperName, Online: b.Reachable, LastSeen: b.LastSeen, DataSafeElsewhere: b.SpacesSafeElsewhere, DataAtRisk: b.SpacesAtRisk,
		SignaturesNeeded: lost.SignaturesNeeded, KnownFactsMessage: b.StatusText, LossMessage: b.DataLossText, HouseNameToType: lost.HouseName,
	}, nil
}

// handleDeclareLost declares a box lost or stolen, provided that the user has typed the name of its
// house.
func (s *server) handleDeclareLost(r *http.Request) (any, error) {
	var g api.DeclareLostRequest
	if err := decodeRequest(r, &g); err != nil {
		return nil, err
	}
	lost, err := s.Circle.PreviewDeclareLost(g.BoxNameOrID, g.IsStolen)
	if err != nil {
		return nil, err
	}
	if g.TypedHouseName != lost.HouseName {
		return nil, circle.ErrWrongHouseNameConfirmation
	}
	signaturesNeeded := 0
	switch {
	case g.IsStolen:
		signaturesNeeded, err = s.Circle.DeclareStolen(r.Context(), g.BoxNameOrID, g.ReplacementBox, g.KeeperLogin, g.Password)
	case g.ReplacementBox != "":
		signaturesNeeded, err = s.Circle.ReplaceBox(r.Context(), g.BoxNameOrID, g.ReplacementBox, g.KeeperLogin, g.Password)
	default:
		signaturesNeeded, err = s.Circle.DeclareLost(r.Context(), g.BoxNameOrID, g.KeeperLogin, g.Password)
	}
	if err != nil {
		return nil, err
	}
	removed, _ := s.Circle.Roster().Box(lost.Box.ID)
	ignored := signaturesNeeded == 0 && g.ReplacementBox != "" && removed.ReplacedBy == ""
	return api.DeclareLostResult{SignaturesNeeded: signaturesNeeded, ReplacementIgnored: ignored}, nil
}

func (s *server) handleRetire(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, api.MaxRequestBodyBytes)
	var req api.RetireRequest
	err := decodeRequest(r, &req)
	if err == nil && s.BoxInfo().Name != "" && req.TypedBoxName != s.BoxInfo().Name {
		err = &api.Error{Code: "confirm", Message: "That is not the name of this box. Nothing was changed. Type the name of the box to retire, as redhen houses shows it."}
	}
	if err != nil {
		s.writeResponse(w, nil, err)
		return
	}
	send := startProgressStream[api.RetireProgress](w)
	err = s.Circle.RetireThisBox(r.Context(), func(l circle.RetireProgress) {
		send(api.RetireProgress{UnreplicatedChangeCount: l.PendingChangeCount, RemainingSpaceCount: l.RemainingSpaceCount, NeededForQuorum: l.IsStillVoter})
	})
	if err != nil {
		send(api.RetireProgress{Error: s.toStreamedAPIError("retire", err)})
		return
	}
	send(api.RetireProgress{Done: true})
}

func (s *server) handleCancelRetire(r *http.Request) (any, error) {
	return nil, s.Circle.CancelRetire(r.Context())
}
