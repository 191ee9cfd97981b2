package api

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
)

// DegradedError returns the error that a command line user sees when the box is degraded, which
// means that it cannot operate for the given reason.
func DegradedError(reason degraded.Reason) *Error {
	w := i18n.English()
	text := reason.FullText(w)
	if reason.CanReadFiles() {
		text += " " + w.Translate("degraded.command.export")
	}
	if reason.Code == degraded.CodeLocked {
		text += " " + w.Translate("degraded.command.unlock")
	} else if reason.IsFixedByReset() {
		text += " " + w.Translate("degraded.command.anew")
	}
	if reason.Detail != "" {
		text += fmt.Sprintf(" %s: %q", w.Translate("home.fault.details"), reason.Detail)
	}
	return &Error{Code: string(reason.Code), Message: text, Status: http.StatusServiceUnavailable}
}

// A box that cannot create its API socket opens a fallback socket instead, which reports why the
// box is degraded. The fallback socket is an abstract socket (unix(7)) that is named after the
// state directory.
//
// Anyone on the machine can connect to the fallback socket or impersonate it. Clients therefore
// never send anything to it, and it reveals only a [degraded.Reason].

func degradedReasonSocketName(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return fmt.Sprintf("@redhen-%x", sha256.Sum256([]byte(dir)))
}

// ListenDegradedReasonSocket opens the fallback socket of a state directory, on which a box without
// an API socket reports why it is degraded.
func ListenDegradedReasonSocket(dir string) (net.Listener, error) {
	return net.Listen("unix", degradedReasonSocketName(dir))
}

// ServeDegradedReason sends the reason why the box is degraded to every client that connects, until
// ctx is done.
func ServeDegradedReason(ctx context.Context, l net.Listener, reason func() degraded.Reason) {
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		c.SetDeadline(time.Now().Add(degradedReasonSocketTimeout))
		json.NewEncoder(c).Encode(reason()) // an error means that the client has disconnected
		c.Close()
	}
}

const degradedReasonSocketTimeout = 5 * time.Second

// readDegradedReason returns the reason why the box with the state directory dir cannot operate. It
// reads the reason from the fallback socket that a box opens when it cannot create its API socket.
// It returns false if no reason is reported.
func readDegradedReason(dir string) (reason degraded.Reason, ok bool) {
	c, err := net.DialTimeout("unix", degradedReasonSocketName(dir), degradedReasonSocketTimeout)
	if err != nil {
		return reason, false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(degradedReasonSocketTimeout))
	err = json.NewDecoder(io.LimitReader(c, MaxRequestBodyBytes)).Decode(&reason)
	return reason, err == nil && slices.Contains(degraded.AllCodes(), reason.Code)
}
