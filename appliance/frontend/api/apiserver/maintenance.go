package apiserver

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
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
	// DismissLostBacklogs ends the warning about the waiting writes of offline or removed boxes.
	DismissLostBacklogs(spaces []ident.ShardID) error
	// WaitSettled waits until the box is up to date; see [raftnode.Node.WaitSettled].
	WaitSettled(ctx context.Context, supportedLevel uint64) error
}

var _ Maintenance = (*raftnode.Node)(nil)

// handleScrub runs a scrub, which rereads all stored data to detect corruption, and streams its
// progress, one line per update. If the client disconnects, the scrub continues at its slower
// background pace.
func (s *server) handleScrub(w http.ResponseWriter, r *http.Request) {
	if !s.Circle.IsClaimed() {
		s.writeResponse(w, nil, circle.ErrNoCircle)
		return
	}
	send := startProgressStream[api.ScrubProgress](w)
	last, err := s.Maintenance.Scrub(r.Context(), func(st scrub.Status) {
		send(api.ScrubProgress{ReadBytes: st.CurrentPass.BytesRead, TotalBytes: st.TotalBytes})
	})
	if err != nil {
		send(api.ScrubProgress{Error: s.toStreamedAPIError("scrub", err)})
		return
	}
	check := status.NewScrubResult(i18n.English(), scrub.Status{LastPass: last}, time.Now())
	send(api.ScrubProgress{ReadBytes: last.BytesRead, TotalBytes: last.BytesRead, Result: &check, Message: check.FullDescription(i18n.English())})
}

func (s *server) handleDescribeCorruptJournals(r *http.Request) (any, error) {
	quarantined := s.Maintenance.QuarantinedJournals()
	if len(quarantined) == 0 {
		return api.CorruptJournalsInfo{}, nil
	}
	anyShard := func(ident.ShardID) bool { return true } // show details for every space: whoever can open the API socket can read the disk anyway
	return api.CorruptJournalsInfo{Count: len(quarantined), Message: status.DescribeQuarantined(i18n.FromContext(r.Context()), quarantined, anyShard)}, nil
}

func (s *server) handleDiscardCorruptJournals(*http.Request) (any, error) {
	return nil, s.Maintenance.DiscardQuarantinedJournals()
}

func (s *server) handleDismissStrandedWrites(r *http.Request) (any, error) {
	report, err := s.Status.FreshReport(r.Context())
	if err != nil {
		return nil, err
	}
	name := strings.ToLower(strings.TrimSpace(r.PathValue("name")))
	named, found := report.SpaceByName(name)
	_, ids := report.StrandedSpacesOf(named.OwnerID)
	if !found || len(ids) == 0 {
		return nil, &api.Error{Code: api.CodeBadRequest, Message: fmt.Sprintf("No changes of a user or space named %q are missing. Nothing was changed. See redhen status.", name)}
	}
	return nil, s.Maintenance.DismissLostBacklogs(ids)
}
