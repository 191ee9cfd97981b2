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

// LostBoxPreview is what a person should know before saying that a box is lost for good.
type LostBoxPreview struct {
	Box    string `json:"box"`
	House  string `json:"house"`
	Keeper string `json:"keeper,omitempty"`
	Online bool   `json:"inReach"`
	// LastSeen is when a box in reach heard it last; zero: not since the start.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	// SafeElsewhere names what other houses have completely, Doubtful what none in reach has.
	SafeElsewhere []string `json:"elsewhere"`
	AtRisk        []string `json:"doubtful,omitempty"`
	// SignaturesNeeded is how many keepers of other boxes must say so.
	SignaturesNeeded int `json:"needs"`
	// KnownMessage and Lost say the same in sentences, for a stolen box when that was asked, with what
	// whoever has it can do and cannot. Confirm is the name to type.
	KnownMessage string `json:"known"`
	LossMessage  string `json:"lost"`
	Confirm      string `json:"confirm"`
}

// handleLostBoxPreview tells what is known of a box, and what may be lost with it.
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
		return nil, circle.ErrNoBox
	case !ok:
		b = status.FormerBoxPreview(w, lost.Box.Name, lost.House)
	}
	if stolen {
		b = b.ForTheft(w)
	}
	return LostBoxPreview{
		Box: b.Box, House: b.House, Keeper: b.Keeper, Online: b.Reachable, LastSeen: b.LastSeen, SafeElsewhere: b.SafeElsewhere, AtRisk: b.AtRisk,
		SignaturesNeeded: lost.SignaturesNeeded, KnownMessage: b.StatusText, LossMessage: b.DataLoss, Confirm: lost.House,
	}, nil
}

// handleDeclareLost declares a box gone, or stolen, once the name of its house was typed.
func (s *server) handleDeclareLost(r *http.Request) (any, error) {
	var g DeclareLostRequest
	if err := decodeRequest(r, &g); err != nil {
		return nil, err
	}
	lost, err := s.Circle.PreviewLoss(g.Box, g.Stolen)
	if err != nil {
		return nil, err
	}
	if g.Confirm != lost.House {
		return nil, circle.ErrWrongConfirmation
	}
	signaturesNeeded := 0
	switch {
	case g.Stolen:
		signaturesNeeded, err = s.Circle.DeclareStolen(r.Context(), g.Box, g.Replacement, g.Keeper, g.Password)
	case g.Replacement != "":
		signaturesNeeded, err = s.Circle.ReplaceBox(r.Context(), g.Box, g.Replacement, g.Keeper, g.Password)
	default:
		signaturesNeeded, err = s.Circle.DeclareLost(r.Context(), g.Box, g.Keeper, g.Password)
	}
	return SignatureResult{signaturesNeeded}, err
}

// RetireProgress is one step of a box that leaves; the last one has Done or Error.
type RetireProgress struct {
	UnreplicatedChanges int    `json:"waiting,omitempty"` // changes that no other house has yet
	RemainingSpaces     int    `json:"spaces,omitempty"`  // that are still here
	NeededForQuorum     bool   `json:"needed,omitempty"`  // the others cannot decide without this box yet
	Done                bool   `json:"done,omitempty"`
	Error               *Error `json:"error,omitempty"`
}

// RetireRequest asks this box to leave the circle; Confirm is its name.
type RetireRequest struct {
	Confirm string `json:"confirm"`
}

func (s *server) handleRetire(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	var req RetireRequest
	err := decodeRequest(r, &req)
	if err == nil && s.BoxInfo().Name != "" && req.Confirm != s.BoxInfo().Name {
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

// LostBoxPreview asks what is known of a box, and what may be lost with it; of a stolen one,
// also what whoever has it can do.
func (c *Client) PreviewLostBox(ctx context.Context, box string, stolen bool) (LostBoxPreview, error) {
	query := url.Values{"box": {box}, "stolen": {strconv.FormatBool(stolen)}}
	return fetchJSON[LostBoxPreview](ctx, c, "GET", "/v1/gone?"+query.Encode(), nil)
}

// Retire takes the box out of its circle; tell hears how far it is.
func (c *Client) Retire(ctx context.Context, req RetireRequest, onProgress func(RetireProgress)) error {
	_, err := callWithProgress(ctx, c, "/v1/retire", req, onProgress)
	return err
}

// CancelRetire ends a Retire that has not come to its end.
func (c *Client) CancelRetire(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/retire", nil, nil)
}
