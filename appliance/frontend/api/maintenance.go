package api

import (
	"context"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/maintenance/scrub"
)

// Maintenance is what this box does for what it keeps; *raftnode.Node is one.
type Maintenance interface {
	// Scrub reads everything again at once; tell hears every second where it is.
	Scrub(ctx context.Context, onProgress func(scrub.Status)) (scrub.PassStats, error)
	// QuarantinedJournals lists the damaged notes of what no other house has yet; DiscardQuarantinedJournals removes them.
	QuarantinedJournals() []raftnode.QuarantinedJournal
	DiscardQuarantinedJournals() error
}

var _ Maintenance = (*raftnode.Node)(nil)

// ScrubProgress is one step of reading everything again; the last one has Result or Error.
type ScrubProgress struct {
	ReadBytes  int64               `json:"read,omitempty"`  // bytes
	TotalBytes int64               `json:"total,omitempty"` // bytes
	Result     *status.ScrubResult `json:"result,omitempty"`
	// Message says what came of it.
	Message string `json:"sentence,omitempty"`
	Error   *Error `json:"error,omitempty"`
}

// handleScrub streams its steps, a line each. When the client goes away, the box reads on
// at its usual pace.
func (s *server) handleScrub(w http.ResponseWriter, r *http.Request) {
	if !s.Circle.IsClaimed() {
		s.writeResponse(w, nil, circle.ErrNoCircle)
		return
	}
	send := startProgressStream[ScrubProgress](w)
	last, err := s.Maintenance.Scrub(r.Context(), func(st scrub.Status) {
		send(ScrubProgress{ReadBytes: st.CurrentPass.BytesRead, TotalBytes: st.TotalBytes})
	})
	if err != nil {
		send(ScrubProgress{Error: s.streamError("scrub", err)})
		return
	}
	check := status.NewScrubResult(i18n.English(), scrub.Status{LastPass: last}, time.Now())
	send(ScrubProgress{ReadBytes: last.BytesRead, TotalBytes: last.BytesRead, Result: &check, Message: check.FullDescription(i18n.English())})
}

// CorruptJournalsInfo is what the disk damaged of the box's notes of what no other house has yet.
type CorruptJournalsInfo struct {
	Count int `json:"notes"` // damaged ones that are kept aside
	// Message says what became of them, and what is lost once they are given up; empty when there is none.
	Message string `json:"sentence,omitempty"`
}

func (s *server) handleCorruptJournals(r *http.Request) (any, error) {
	quarantined := s.Maintenance.QuarantinedJournals()
	if len(quarantined) == 0 {
		return CorruptJournalsInfo{}, nil
	}
	anyShard := func(ident.ShardID) bool { return true } // who may open the socket may read the disk
	return CorruptJournalsInfo{len(quarantined), status.DescribeQuarantined(i18n.FromContext(r.Context()), quarantined, anyShard)}, nil
}

func (s *server) handleDiscardCorruptJournals(*http.Request) (any, error) {
	return nil, s.Maintenance.DiscardQuarantinedJournals()
}

// CorruptJournals asks what the disk damaged of what no other house has yet.
func (c *Client) CorruptJournals(ctx context.Context) (CorruptJournalsInfo, error) {
	return fetchJSON[CorruptJournalsInfo](ctx, c, "GET", "/v1/unsent", nil)
}

// DiscardCorruptJournals has the box remove its damaged notes.
func (c *Client) DiscardCorruptJournals(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/unsent", nil, nil)
}

// Scrub has the box read everything again that it keeps; tell hears how far it is.
// It returns the last step.
func (c *Client) Scrub(ctx context.Context, onProgress func(ScrubProgress)) (ScrubProgress, error) {
	return callWithProgress(ctx, c, "/v1/scrub", nil, onProgress)
}

// MarkRestored tells the box that its data was restored from an old copy.
func (c *Client) MarkRestored(ctx context.Context) error {
	return c.call(ctx, "POST", "/v1/restored", nil, nil)
}
