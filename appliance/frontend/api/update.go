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

// UpdateInstaller installs releases on this box. [update.Updater] implements it.
type UpdateInstaller interface {
	RunningRelease() layout.ReleaseInfo
	OnTrial() (bool, error)
	InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error)
	Postpone(until time.Time) error
	PostponedUntil() time.Time
	UploadHandler(allowed func(http.ResponseWriter, *http.Request) bool) http.Handler
}

var _ UpdateInstaller = (*update.Updater)(nil)

// CodeUpdate is the error code for problems with updates.
const CodeUpdate = "update"

// UpdateStatus describes the running release and the keeper's settings for future updates.
type UpdateStatus struct {
	Release          string    `json:"release"`
	ReleaseNumber    uint64    `json:"number"`
	IsReleaseOnTrial bool      `json:"trial,omitempty"`    // the release is not confirmed yet and may still be rolled back
	IsReleasePinned  bool      `json:"pinned,omitempty"`   // no updates are taken from other boxes
	PostponedUntil   time.Time `json:"postponed,omitzero"` // no updates are taken from other boxes until then
}

// UpdateRequest installs an update or changes the update settings. Fields that are nil or empty
// have no effect.
type UpdateRequest struct {
	FromURL       string `json:"from,omitempty"`  // URL of an update file to install now
	PinRelease    *bool  `json:"pin,omitempty"`   // whether to refuse updates from other boxes
	PostponeHours *int   `json:"hours,omitempty"` // refuse updates from other boxes for this long; 0 cancels
}

// maxPostponeHours is the longest time for which updates can be postponed, in hours.
const maxPostponeHours = 90 * 24

var errUpdatesDisabled = &Error{CodeUpdate, "This box takes no updates: its program is of no signed release, or runs without --updates. Nothing was changed. Install the package or the program of a release on this machine, once."}

func (s *server) handleUpdateStatus(*http.Request) (any, error) {
	if s.Updates == nil {
		return nil, errUpdatesDisabled
	}
	u := UpdateStatus{Release: s.Updates.RunningRelease().Release, ReleaseNumber: s.Updates.RunningRelease().Number, PostponedUntil: s.Updates.PostponedUntil()}
	var err error
	if u.IsReleaseOnTrial, err = s.Updates.OnTrial(); err != nil {
		return nil, err
	}
	if s.Circle.IsClaimed() {
		settings, err := s.Circle.BoxSettings()
		if err != nil {
			return nil, err
		}
		u.IsReleasePinned = settings.NoAutoUpdate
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
	if o.PinRelease != nil {
		by, err := s.keeperAccountID()
		if err != nil {
			return nil, err
		}
		if err := s.Circle.UpdateBoxSettings(r.Context(), by, func(w *circlestate.BoxSettings) { w.NoAutoUpdate = *o.PinRelease }); err != nil {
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

// handleUploadUpdate accepts an update file from a client on this machine. It responds with a plain
// text sentence, like the update endpoint for keepers.
func (s *server) handleUploadUpdate(w http.ResponseWriter, r *http.Request) {
	if s.Updates == nil {
		http.Error(w, errUpdatesDisabled.Message, http.StatusUnprocessableEntity)
		return
	}
	s.Updates.UploadHandler(func(http.ResponseWriter, *http.Request) bool { return true }).ServeHTTP(w, r)
}

// UpdateOnlyHandler restricts the API of a box whose software is too old for its circle. The
// handler serves only the box's description and the update endpoints. It answers all other requests
// with an error that says that the box needs an update.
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

// UpdateStatus returns the running release and the update settings.
func (c *Client) UpdateStatus(ctx context.Context) (UpdateStatus, error) {
	return fetchJSON[UpdateStatus](ctx, c, "GET", "/v1/update", nil)
}

// RequestUpdate installs an update from a URL, pins the release, or postpones updates.
func (c *Client) RequestUpdate(ctx context.Context, o UpdateRequest) (UpdateStatus, error) {
	return fetchJSON[UpdateStatus](ctx, c, "POST", "/v1/update", o)
}

// UploadUpdate uploads and installs an update file. It returns the box's response message.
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
