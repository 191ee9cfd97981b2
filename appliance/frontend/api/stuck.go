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

// Stuck is the interface of a box that cannot do its work: it says who it is, begins anew when it is told
// to, and answers all else with the reason. All fields but Files are needed.
type Stuck struct {
	Box    func() Box
	Anew   func() error
	Files  http.Handler // the whole interface, for a box whose files can still be read
	Logger *slog.Logger
}

// Handler returns it for one reason.
func (s Stuck) Handler(why degraded.Reason) http.Handler {
	mux, out := http.NewServeMux(), &server{Config{Logger: s.Logger}}
	mux.HandleFunc("GET /v1/box", func(w http.ResponseWriter, _ *http.Request) { out.answer(w, s.Box(), nil) })
	if why.AnewHelps() {
		mux.HandleFunc("POST /v1/anew", func(w http.ResponseWriter, _ *http.Request) { out.answer(w, nil, s.Anew()) })
	}
	if why.Readable() {
		mux.Handle("GET /v1/spaces", s.Files)
		mux.Handle("GET /v1/spaces/", s.Files)
		mux.Handle("GET /v1/accounts", s.Files)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		json.NewEncoder(w).Encode(StuckError(why))
	})
	return mux
}

// StuckError is what a person at a keyboard reads of a box that is stuck.
func StuckError(why degraded.Reason) *Error {
	w := i18n.English()
	text := why.Sentence(w)
	if why.Readable() {
		text += " " + w.Say("stuck.command.export")
	}
	if why.AnewHelps() {
		text += " " + w.Say("stuck.command.anew")
	}
	if why.Detail != "" {
		text += fmt.Sprintf(" %s: %q", w.Say("home.fault.details"), why.Detail)
	}
	return &Error{string(why.Code), text}
}

func notStuck(*http.Request) (any, error) {
	return nil, &Error{"not-stuck", i18n.English().Say("stuck.command.not")}
}

// Anew has a box that is stuck set aside what it has, and begin as a new one.
func (c *Client) Anew(ctx context.Context) error { return c.ask(ctx, "POST", "/v1/anew", nil, nil) }

// A box that cannot make its socket has a notice instead: a socket without a file (unix(7)), named after the
// state directory. Everybody on the machine can open or forge it, so nothing is ever sent to it, and it
// tells a stuck.Reason alone.

func noticeName(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return fmt.Sprintf("@redhen-%x", sha256.Sum256([]byte(dir)))
}

// ListenNotice opens the notice of a state directory.
func ListenNotice(dir string) (net.Listener, error) { return net.Listen("unix", noticeName(dir)) }

// ServeNotice tells the reason to all who come, until ctx ends.
func ServeNotice(ctx context.Context, l net.Listener, why func() degraded.Reason) {
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		c.SetDeadline(time.Now().Add(noticeFor))
		json.NewEncoder(c).Encode(why()) // who has left needs no answer
		c.Close()
	}
}

const noticeFor = 5 * time.Second

// readNotice returns what the notice of a state directory tells, if there is one.
func readNotice(dir string) (why degraded.Reason, ok bool) {
	c, err := net.DialTimeout("unix", noticeName(dir), noticeFor)
	if err != nil {
		return why, false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(noticeFor))
	err = json.NewDecoder(io.LimitReader(c, maxBody)).Decode(&why)
	return why, err == nil && slices.Contains(degraded.Codes(), why.Code)
}
