package api

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
)

// DegradedAPI is the interface of a box that cannot do its work: it says who it is, begins anew when it is told
// to, and answers all else with the reason. All fields but Files are needed.
type DegradedAPI struct {
	BoxInfo func() BoxInfo
	Reset   func() error
	FullAPI http.Handler // the whole interface, for a box whose files can still be read
	Logger  *slog.Logger
}

// Handler returns it for one reason.
func (s DegradedAPI) Handler(reason degraded.Reason) http.Handler {
	mux, srv := http.NewServeMux(), &server{Config{Logger: s.Logger}}
	mux.HandleFunc("GET /v1/box", func(w http.ResponseWriter, _ *http.Request) { srv.writeResponse(w, s.BoxInfo(), nil) })
	if reason.IsFixedByReset() {
		mux.HandleFunc("POST /v1/anew", func(w http.ResponseWriter, _ *http.Request) { srv.writeResponse(w, nil, s.Reset()) })
	}
	if reason.CanReadFiles() {
		mux.Handle("GET /v1/spaces", s.FullAPI)
		mux.Handle("GET /v1/spaces/", s.FullAPI)
		mux.Handle("GET /v1/accounts", s.FullAPI)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		json.NewEncoder(w).Encode(DegradedError(reason))
	})
	return mux
}

// DegradedError is what a person at a keyboard reads of a box that is stuck.
func DegradedError(reason degraded.Reason) *Error {
	w := i18n.English()
	text := reason.FullText(w)
	if reason.CanReadFiles() {
		text += " " + w.Translate("stuck.command.export")
	}
	if reason.IsFixedByReset() {
		text += " " + w.Translate("stuck.command.anew")
	}
	if reason.Detail != "" {
		text += fmt.Sprintf(" %s: %q", w.Translate("home.fault.details"), reason.Detail)
	}
	return &Error{string(reason.Code), text}
}

func handleResetWhenHealthy(*http.Request) (any, error) {
	return nil, &Error{"not-stuck", i18n.English().Translate("stuck.command.not")}
}

// Reset has a box that is stuck set aside what it has, and begin as a new one.
func (c *Client) Reset(ctx context.Context) error { return c.call(ctx, "POST", "/v1/anew", nil, nil) }

// A box that cannot make its socket has a notice instead: a socket without a file (unix(7)), named after the
// state directory. Everybody on the machine can open or forge it, so nothing is ever sent to it, and it
// tells a stuck.Reason alone.

func noticeSocketName(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return fmt.Sprintf("@redhen-%x", sha256.Sum256([]byte(dir)))
}

// ListenDegradedNotice opens the notice of a state directory.
func ListenDegradedNotice(dir string) (net.Listener, error) {
	return net.Listen("unix", noticeSocketName(dir))
}

// ServeDegradedNotice tells the reason to all who come, until ctx ends.
func ServeDegradedNotice(ctx context.Context, l net.Listener, reason func() degraded.Reason) {
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		c.SetDeadline(time.Now().Add(noticeTimeout))
		json.NewEncoder(c).Encode(reason()) // who has left needs no answer
		c.Close()
	}
}

const noticeTimeout = 5 * time.Second

// readDegradedNotice returns what the notice of a state directory tells, if there is one.
func readDegradedNotice(dir string) (reason degraded.Reason, ok bool) {
	c, err := net.DialTimeout("unix", noticeSocketName(dir), noticeTimeout)
	if err != nil {
		return reason, false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(noticeTimeout))
	err = json.NewDecoder(io.LimitReader(c, maxBodyBytes)).Decode(&reason)
	return reason, err == nil && slices.Contains(degraded.AllCodes(), reason.Code)
}
