package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/raftnode/fsm/circlestate"
)

// UpdateInstaller installs releases at this box; *update.Updater does.
type UpdateInstaller interface {
	Running() layout.ReleaseInfo
	OnTrial() (bool, error)
	InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error)
	Postpone(until time.Time) error
	PostponedUntil() time.Time
	UploadHandler(allowed func(http.ResponseWriter, *http.Request) bool) http.Handler
}

var _ UpdateInstaller = (*update.Updater)(nil)

// CodeUpdate is the code of errors about updates.
const CodeUpdate = "update"

// UpdateStatus is what runs, and what the keeper decided about what comes.
type UpdateStatus struct {
	Release        string    `json:"release"`
	ReleaseNumber  uint64    `json:"number"`
	OnTrial        bool      `json:"trial,omitempty"`    // it has yet to prove itself
	Pinned         bool      `json:"pinned,omitempty"`   // nothing is taken from friends
	PostponedUntil time.Time `json:"postponed,omitzero"` // nothing is taken from friends until then
}

// UpdateRequest is what a keeper decides; what is nil or empty stays.
type UpdateRequest struct {
	FromURL       string `json:"from,omitempty"`  // address of an update file to install now
	Pin           *bool  `json:"pin,omitempty"`   // take nothing from friends, or do
	PostponeHours *int   `json:"hours,omitempty"` // take nothing from friends for so long; 0 ends that
}

// maxPostponeHours bounds a postponement, in hours.
const maxPostponeHours = 90 * 24

var errUpdatesDisabled = &Error{CodeUpdate, "This box takes no updates: its program is of no signed release, or runs without --updates. Nothing was changed. Install the package or the program of a release on this machine, once."}

func (s *server) handleUpdateStatus(*http.Request) (any, error) {
	if s.Updates == nil {
		return nil, errUpdatesDisabled
	}
	u := UpdateStatus{Release: s.Updates.Running().Release, ReleaseNumber: s.Updates.Running().Number, PostponedUntil: s.Updates.PostponedUntil()}
	var err error
	if u.OnTrial, err = s.Updates.OnTrial(); err != nil {
		return nil, err
	}
	if s.Circle.IsClaimed() {
		settings, err := s.Circle.BoxSettings()
		if err != nil {
			return nil, err
		}
		u.Pinned = settings.NoAutoUpdate
	}
	return u, nil
}

func (s *server) handleUpdateRequest(r *http.Request) (any, error) {
	var o UpdateRequest
	if err := decodeRequest(r, &o); err != nil {
		return nil, err
	}
	if s.Updates == nil {
		return nil, errUpdatesDisabled
	}
	if o.PostponeHours != nil {
		if *o.PostponeHours < 0 || *o.PostponeHours > maxPostponeHours {
			return nil, &Error{CodeBadRequest, "Updates can be put off by 90 days at most. Nothing was changed. Choose a shorter time, or pin the box."}
		}
		if err := s.Updates.Postpone(time.Now().Add(time.Duration(*o.PostponeHours) * time.Hour)); err != nil {
			return nil, err
		}
	}
	if o.Pin != nil {
		by, err := s.keeperAccountID()
		if err != nil {
			return nil, err
		}
		if err := s.Circle.UpdateBoxSettings(r.Context(), by, func(w *circlestate.BoxSettings) { w.NoAutoUpdate = *o.Pin }); err != nil {
			return nil, err
		}
	}
	if o.FromURL != "" {
		if _, err := s.Updates.InstallFromURL(r.Context(), o.FromURL); err != nil {
			s.Logger.Warn("update refused", "err", err)
			return nil, &Error{CodeUpdate, update.DescribeError(nil, err)}
		}
	}
	return s.handleUpdateStatus(r)
}

// handleUploadUpdate takes an update file from a program on this machine. It answers with a sentence,
// as the door for a keeper does.
func (s *server) handleUploadUpdate(w http.ResponseWriter, r *http.Request) {
	if s.Updates == nil {
		http.Error(w, errUpdatesDisabled.Message, http.StatusUnprocessableEntity)
		return
	}
	s.Updates.UploadHandler(func(http.ResponseWriter, *http.Request) bool { return true }).ServeHTTP(w, r)
}

// UpdateOnlyHandler is the interface of a box that is too old for its circle: it says who it is, takes
// an update, and answers all else with why it does not.
func UpdateOnlyHandler(fullAPI http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /v1/box", fullAPI)
	mux.Handle("/v1/update", fullAPI)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		in := i18n.English()
		new(server).writeResponse(w, nil, &Error{"too-old", in.Translate("old.waits.head") + ". " + in.Translate("old.waits") + " Or give it one with redhen update."})
	})
	return mux
}

// UpdateStatus asks what runs, and what is decided about updates.
func (c *Client) UpdateStatus(ctx context.Context) (UpdateStatus, error) {
	return fetchJSON[UpdateStatus](ctx, c, "GET", "/v1/update", nil)
}

// RequestUpdate installs from an address, pins or postpones.
func (c *Client) RequestUpdate(ctx context.Context, o UpdateRequest) (UpdateStatus, error) {
	return fetchJSON[UpdateStatus](ctx, c, "POST", "/v1/update", o)
}

// UploadUpdate installs an update file, and returns what the box says.
func (c *Client) UploadUpdate(ctx context.Context, file io.Reader) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://redhen/v1/update", file)
	if err != nil {
		return "", fmt.Errorf("send update: %w", err)
	}
	resp, err := c.httpClient.Do(req)
	if err != nil {
		return "", c.connectionError(ctx, err)
	}
	defer resp.Body.Close()
	message, err := io.ReadAll(io.LimitReader(resp.Body, maxBodyBytes))
	if err == nil && resp.StatusCode != http.StatusOK {
		return "", &Error{CodeUpdate, strings.TrimSpace(string(message))}
	}
	return string(message), err
}
