package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
)

// DegradedAPI is the API of a box that cannot operate. It describes the box and resets it on
// request. It answers all other requests with the reason for the failure. All fields except FullAPI,
// Unlock and KeeperNames are required.
type DegradedAPI struct {
	BoxInfo func() api.BoxInfo
	Reset   func() error
	FullAPI http.Handler                                   // serves read requests if the box's files are still readable
	Unlock  func(ctx context.Context, secret string) error // required if the box is locked
	Logger  *slog.Logger

	KeeperNames func() []string // whose passwords unlock the box; required if the box is locked
}

// Handler returns the HTTP handler for a box that is degraded for the given reason.
func (a DegradedAPI) Handler(reason degraded.Reason) http.Handler {
	mux, srv := http.NewServeMux(), &server{Config{Logger: a.Logger}}
	mux.HandleFunc("GET /v1/box", func(w http.ResponseWriter, _ *http.Request) { srv.writeResponse(w, a.BoxInfo(), nil) })
	if reason.IsFixedByReset() {
		mux.HandleFunc("POST /v1/anew", func(w http.ResponseWriter, _ *http.Request) { srv.writeResponse(w, nil, a.Reset()) })
	}
	if reason.Code == degraded.CodeLocked {
		mux.HandleFunc("POST /v1/unlock", func(w http.ResponseWriter, r *http.Request) {
			r.Body = http.MaxBytesReader(w, r.Body, api.MaxRequestBodyBytes)
			var in api.UnlockRequest
			err := decodeRequest(r, &in)
			if err == nil {
				err = a.Unlock(r.Context(), in.Secret)
			}
			if errors.Is(err, disklock.ErrWrongSecret) {
				err = &disklock.WrongSecretError{Err: err, Keepers: a.KeeperNames()}
			}
			srv.writeResponse(w, nil, err)
		})
	}
	if reason.CanReadFiles() {
		mux.Handle("GET /v1/spaces", a.FullAPI)
		mux.Handle("GET /v1/spaces/", a.FullAPI)
		mux.Handle("GET /v1/accounts", a.FullAPI)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		json.NewEncoder(w).Encode(api.DegradedError(reason))
	})
	return mux
}

// handleResetWhenHealthy rejects a request to reset a working box to its initial state. The
// endpoint is only for a degraded box, which is one that cannot operate.
func handleResetWhenHealthy(*http.Request) (any, error) {
	return nil, &api.Error{Code: "not-stuck", Message: i18n.English().Translate("stuck.command.not")}
}
