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

// Maintenance provides the maintenance operations on the data that this box stores. [raftnode.Node]
// implements it.
type Maintenance interface {
	// Scrub rereads all stored data immediately. It calls onProgress once per second.
	Scrub(ctx context.Context, onProgress func(scrub.Status)) (scrub.PassStats, error)
	// QuarantinedJournals lists the journal files that were set aside because they are corrupt. A
	// journal holds writes that no other house has yet. [raftnode.Node.DiscardQuarantinedJournals]
	// deletes those files.
	QuarantinedJournals() []raftnode.QuarantinedJournal
	DiscardQuarantinedJournals() error
}

var _ Maintenance = (*raftnode.Node)(nil)

// ScrubProgress is one line of the progress stream of a scrub. The last line has Result or Error
// set.
type ScrubProgress struct {
	ReadBytes  int64               `json:"read,omitempty"`  // bytes read so far
	TotalBytes int64               `json:"total,omitempty"` // bytes to read in total
	Result     *status.ScrubResult `json:"result,omitempty"`
	// Message summarizes the result.
	Message string `json:"sentence,omitempty"`
	Error   *Error `json:"error,omitempty"`
}

// handleScrub runs a scrub, which rereads all stored data to detect corruption, and streams its
// progress, one line per update. If the client disconnects, the scrub continues at its slower
// background pace.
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

// CorruptJournalsInfo describes the corrupt journals of the box. A journal holds writes that no
// other house has yet.
type CorruptJournalsInfo struct {
	Count int `json:"notes"` // number of quarantined journals
	// Message describes what happened to the corrupt journals (files of writes that no other house
	// has yet) and what is lost if they are discarded. It is empty if there are none.
	Message string `json:"sentence,omitempty"`
}

func (s *server) handleCorruptJournals(r *http.Request) (any, error) {
	quarantined := s.Maintenance.QuarantinedJournals()
	if len(quarantined) == 0 {
		return CorruptJournalsInfo{}, nil
	}
	anyShard := func(ident.ShardID) bool { return true } // hide nothing: whoever can open the socket can read the disk anyway
	return CorruptJournalsInfo{len(quarantined), status.DescribeQuarantined(i18n.FromContext(r.Context()), quarantined, anyShard)}, nil
}

func (s *server) handleDiscardCorruptJournals(*http.Request) (any, error) {
	return nil, s.Maintenance.DiscardQuarantinedJournals()
}

// CorruptJournals describes the box's corrupt journals. A journal is a file that holds writes that
// no other house has yet.
func (c *Client) CorruptJournals(ctx context.Context) (CorruptJournalsInfo, error) {
	return fetchJSON[CorruptJournalsInfo](ctx, c, "GET", "/v1/unsent", nil)
}

// DiscardCorruptJournals makes the box delete its corrupt journals. A journal is a file that holds
// writes that no other house has yet.
func (c *Client) DiscardCorruptJournals(ctx context.Context) error {
	return c.call(ctx, "DELETE", "/v1/unsent", nil, nil)
}

// Scrub makes the box reread all data that it stores, and calls onProgress with each update. It
// returns the final update.
func (c *Client) Scrub(ctx context.Context, onProgress func(ScrubProgress)) (ScrubProgress, error) {
	return callWithProgress(ctx, c, "/v1/scrub", nil, onProgress)
}

// MarkRestoredFromBackup tells the box that its data was restored from an old backup.
func (c *Client) MarkRestoredFromBackup(ctx context.Context) error {
	return c.call(ctx, "POST", "/v1/restored", nil, nil)
}
