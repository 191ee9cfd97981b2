package api

import (
	"context"
	"encoding/base64"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/provision/wire"
)

// DrillRunner runs drills, in which one house simulates an outage to test that the circle works
// without it. [drill.Runner] implements it.
type DrillRunner interface {
	Run(ctx context.Context, house, keeper, password string, onProgress func(drill.Progress)) (drill.Report, error)
	LastReport() (drill.Report, bool)
	SetConsent(ctx context.Context, consents bool) error
}

var _ DrillRunner = (*drill.Runner)(nil)

// DrillRequest is a keeper's request to make a house simulate an outage.
type DrillRequest struct {
	House    string `json:"house"`
	Keeper   string `json:"keeper"`
	Password string `json:"password"`
}

// DrillProgress is one line of the progress stream of a drill (a simulated outage of one house).
// The last line has Report or Error set.
type DrillProgress struct {
	Stage     string          `json:"stage,omitempty"` // one of the stages of package drill
	BoxResult *DrillBoxResult `json:"proof,omitempty"`
	Report    *DrillReport    `json:"report,omitempty"`
	Error     *Error          `json:"error,omitempty"`
}

// DrillBoxResult is the result of the login, read and write checks that one box ran while another
// house simulated an outage.
type DrillBoxResult struct {
	Box             string  `json:"box"`
	LoginOK         bool    `json:"login"`
	ReadOK          bool    `json:"read"`
	WriteOK         bool    `json:"write"`
	TestWriteCopies int     `json:"kept"`    // houses that had the test write when it was acknowledged
	DurationSeconds float64 `json:"seconds"` // duration of all checks
	FailureReason   string  `json:"why,omitempty"`
}

// DrillReport is the result of a drill, in which one house simulates an outage to test that the
// circle works without it.
type DrillReport struct {
	House          string           `json:"house"`
	Keeper         string           `json:"keeper"`
	StartedAt      time.Time        `json:"began"`
	EndedAt        time.Time        `json:"ended"`
	HouseWasSilent bool             `json:"silent"`
	HouseCameBack  bool             `json:"back"`
	Passed         bool             `json:"good"`
	BoxResults     []DrillBoxResult `json:"proofs"`
	Message        string           `json:"sentence"`
	SignedReport   string           `json:"signed"` // the complete signed report, in base64
}

// DrillConsentRequest sets whether this box takes part in drills (simulated outages of a house).
type DrillConsentRequest struct {
	Consents bool `json:"consents"`
}

func newDrillBoxResult(p drill.ProbeResult) DrillBoxResult {
	return DrillBoxResult{p.Box, p.LoginOK, p.ReadOK, p.WriteOK, p.Copies, float64(p.DurationMillis) / 1000, p.Failure}
}

func newDrillReport(r drill.Report) *DrillReport {
	out := &DrillReport{
		House: r.House, Keeper: r.Keeper, StartedAt: time.UnixMilli(r.StartedAt), EndedAt: time.UnixMilli(r.EndedAt), HouseWasSilent: r.WentOffline, HouseCameBack: r.CameBackOnline,
		Passed: r.Passed(), BoxResults: []DrillBoxResult{}, Message: r.Summary(nil), SignedReport: base64.StdEncoding.EncodeToString(wire.MustMarshal(r)),
	}
	for _, p := range r.ProbeResults {
		out.BoxResults = append(out.BoxResults, newDrillBoxResult(p))
	}
	return out
}

// handleRunDrill runs a drill, in which one house simulates an outage, and streams its progress,
// one line per update. That house comes back online even if the client disconnects.
func (s *server) handleRunDrill(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
	var o DrillRequest
	if err := decodeRequest(r, &o); err != nil {
		s.writeResponse(w, nil, err)
		return
	}
	if !s.Circle.IsClaimed() {
		s.writeResponse(w, nil, circle.ErrNoCircle)
		return
	}
	send := startProgressStream[DrillProgress](w)
	report, err := s.Drills.Run(r.Context(), o.House, o.Keeper, o.Password, func(step drill.Progress) {
		out := DrillProgress{Stage: step.Stage}
		if step.ProbeResult != nil {
			p := newDrillBoxResult(*step.ProbeResult)
			out.BoxResult = &p
		}
		send(out)
	})
	if err != nil {
		send(DrillProgress{Error: s.streamError("drill", err)})
		return
	}
	send(DrillProgress{Report: newDrillReport(report)})
}

func (s *server) handleLastDrill(*http.Request) (any, error) {
	r, ok := s.Drills.LastReport()
	if !ok {
		return nil, &Error{"no-drill", "This box knows of no fire drill. Nothing was changed. Begin one with redhen drill HOUSE."}
	}
	return newDrillReport(r), nil
}

func (s *server) handleDrillConsent(r *http.Request) (any, error) {
	var c DrillConsentRequest
	if err := decodeRequest(r, &c); err != nil {
		return nil, err
	}
	return nil, s.Drills.SetConsent(r.Context(), c.Consents)
}

// RunDrill makes a house simulate an outage for one minute. It calls onProgress with each update.
func (c *Client) RunDrill(ctx context.Context, o DrillRequest, onProgress func(DrillProgress)) (DrillReport, error) {
	last, err := callWithProgress(ctx, c, "/v1/drill", o, onProgress)
	if err != nil {
		return DrillReport{}, err
	}
	return *last.Report, nil
}

// LastDrill returns the report of the most recent drill (a simulated outage of one house).
func (c *Client) LastDrill(ctx context.Context) (DrillReport, error) {
	return fetchJSON[DrillReport](ctx, c, "GET", "/v1/drill", nil)
}

// SetDrillConsent sets whether the box takes part in drills (simulated outages of a house).
func (c *Client) SetDrillConsent(ctx context.Context, consents bool) error {
	return c.call(ctx, "PUT", "/v1/drill/consent", DrillConsentRequest{consents}, nil)
}
