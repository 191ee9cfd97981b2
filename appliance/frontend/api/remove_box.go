package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// LostBoxPreview holds what a user should know before declaring a box permanently lost.
type LostBoxPreview struct {
	Box    string `json:"box"`
	House  string `json:"house"`
	Keeper string `json:"keeper,omitempty"`
	Online bool   `json:"inReach"`
	// LastSeen is when any online box last heard from the box that is to be declared lost. It is
	// zero if no online box has heard from it since its own last start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// DataSafeElsewhere names the data of which other houses have complete copies. DataAtRisk names
	// the data that no reachable house has.
	DataSafeElsewhere []string `json:"elsewhere"`
	DataAtRisk        []string `json:"doubtful,omitempty"`
	// SignaturesNeeded is the number of keepers of other boxes who must sign the declaration that
	// the box is lost.
	SignaturesNeeded int `json:"needs"`
	// KnownFactsMessage and LossMessage tell the user what is known about the box that is to be
	// declared lost, and what data may be lost with it. If the box was stolen, they also say what
	// the thief can and cannot do. NameToType is the name of the box's house, which the user must
	// type to confirm.
	KnownFactsMessage string `json:"known"`
	LossMessage       string `json:"lost"`
	NameToType        string `json:"confirm"`
}

// handleLostBoxPreview reports what is known about a box and what may be lost with it.
func (s *server) handleLostBoxPreview(r *http.Request) (any, error) {
	stolen := r.FormValue("stolen") == "true"
	lost, err := s.Circle.PreviewLoss(r.FormValue("box"), stolen)
	if err != nil {
		return nil, err
	}
	report, err := s.Status.Report(r.Context())
	if err != nil {
		return nil, err
	}
	w := i18n.FromContext(r.Context())
	b, ok := report.PreviewRemoval(w, lost.Box.ID)
	switch {
	case !ok && !stolen:
		return nil, circle.ErrBoxNotFound
	case !ok:
		b = status.FormerBoxPreview(w, lost.Box.Name, lost.House)
	}
	if stolen {
		b = b.ForTheft(w)
	}
	return LostBoxPreview{
		Box: b.Box, House: b.House, Keeper: b.Keeper, Online: b.Reachable, LastSeen: b.LastSeen, DataSafeElsewhere: b.SpacesSafeElsewhere, DataAtRisk: b.SpacesAtRisk,
		SignaturesNeeded: lost.SignaturesNeeded, KnownFactsMessage: b.StatusText, LossMessage: b.DataLossText, NameToType: lost.House,
	}, nil
}

// handleDeclareLost declares a box lost or stolen, provided that the user has typed the name of its
// house.
func (s *server) handleDeclareLost(r *http.Request) (any, error) {
	var g DeclareLostRequest
	if err := decodeRequest(r, &g); err != nil {
		return nil, err
	}
	lost, err := s.Circle.PreviewLoss(g.Box, g.IsStolen)
	if err != nil {
		return nil, err
	}
	if g.TypedHouseName != lost.House {
		return nil, circle.ErrWrongConfirmation
	}
	signaturesNeeded := 0
	switch {
	case g.IsStolen:
		signaturesNeeded, err = s.Circle.DeclareStolen(r.Context(), g.Box, g.ReplacementBox, g.Keeper, g.Password)
	case g.ReplacementBox != "":
		signaturesNeeded, err = s.Circle.ReplaceBox(r.Context(), g.Box, g.ReplacementBox, g.Keeper, g.Password)
	default:
		signaturesNeeded, err = s.Circle.DeclareLost(r.Context(), g.Box, g.Keeper, g.Password)
	}
	return SignatureResult{signaturesNeeded}, err
}

// RetireProgress is one line of the progress stream of a box that is leaving the circle. The last
// line has Done or Error set.
type RetireProgress struct {
	UnreplicatedChanges int    `json:"waiting,omitempty"` // changes that no other house has yet
	RemainingSpaces     int    `json:"spaces,omitempty"`  // spaces that are still on this box
	NeededForQuorum     bool   `json:"needed,omitempty"`  // the other boxes cannot commit without this box yet
	Done                bool   `json:"done,omitempty"`
	Error               *Error `json:"error,omitempty"`
}

// RetireRequest asks this box to leave the circle. TypedBoxName must be the name of the box.
type RetireRequest struct {
	TypedBoxName string `json:"confirm"`
}

func (s *server) handleRetire(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	var req RetireRequest
	err := decodeRequest(r, &req)
	if err == nil && s.BoxInfo().Name != "" && req.TypedBoxName != s.BoxInfo().Name {
		err = &Error{"confirm", "That is not the name of this box. Nothing was changed. Type the name of the box that is to leave, as redhen houses shows it."}
	}
	if err != nil {
		s.writeResponse(w, nil, err)
		return
	}
	send := startProgressStream[RetireProgress](w)
	err = s.Circle.Retire(r.Context(), func(l circle.RetireProgress) {
		send(RetireProgress{UnreplicatedChanges: l.PendingChanges, RemainingSpaces: l.RemainingSpaces, NeededForQuorum: l.StillVoter})
	})
	if err != nil {
		send(RetireProgress{Error: s.streamError("retire", err)})
		return
	}
	send(RetireProgress{Done: true})
}

func (s *server) handleCancelRetire(r *http.Request) (any, error) {
	return nil, s.Circle.CancelRetire(r.Context())
}

// PreviewLostBox returns what is known about a box and what may be lost with it. For a stolen box,
// it also describes what the thief can do.
func (c *Client) PreviewLostBox(ctx context.Context, box string, stolen bool) (LostBoxPreview, error) {
	query := url.Values{"box": {box}, "stolen": {strconv.FormatBool(stolen)}}
	return fetchJSON[LostBoxPreview](ctx, c, "GET", "/v1/gone?"+query.Encode(), nil)
}

// Retire makes the box leave its circle. It calls onProgress with each update.
func (c *Client) Retire(ctx context.Context, req RetireRequest, onProgress func(RetireProgress)) error {
	_, err := callWithProgress(ctx, c, "/v1/retire", req, onProgress)
	return err
}

// CancelRetire stops the box from leaving its circle, if it has not finished leaving yet.
func (c *Client) CancelRetire(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/retire", nil, nil)
}
