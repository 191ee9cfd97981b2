package shaper

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// homeNetworkWriteBytes is the size of each write to a visitor on the home network, who is not rate
// limited. It is larger than bytesPerVisitorTurn, the size for other visitors, because each write costs a
// system call.
const homeNetworkWriteBytes = 256 << 10

// Throttle returns a writer that sends the response at the rate allowed for visitors. While the
// response is being sent, the writer calls checkAllowed once per second and stops if that fails.
// The only error of Throttle is ErrMonthlyQuotaExceeded.
func (s *Shaper) Throttle(w http.ResponseWriter, r *http.Request, checkAllowed func() error) (http.ResponseWriter, error) {
	external, lastCheck := IsInternetAddr(clientAddr(r)), time.Now()
	if external && s.MonthlyUsage().IsExhausted() {
		return w, ErrMonthlyQuotaExceeded
	}
	quantum := homeNetworkWriteBytes
	if external {
		quantum = bytesPerVisitorTurn
	}
	return &throttledWriter{w, r.Context(), quantum, func(ctx context.Context, n int) error {
		if time.Since(lastCheck) >= time.Second {
			if err := checkAllowed(); err != nil {
				return err
			}
			lastCheck = time.Now()
		}
		if !external {
			return nil
		}
		return s.WaitN(ctx, n)
	}}, nil
}

// throttledWriter is a response writer that splits each write into parts, and waits for the rate
// limit before it sends each part.
type throttledWriter struct {
	http.ResponseWriter
	ctx             context.Context
	maxBytesPerWait int // maximum number of bytes to send after each wait for the rate limit
	waitTurn        func(ctx context.Context, n int) error
}

// Unwrap returns the underlying writer for http.ResponseController.
func (w *throttledWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Write sends b in parts of at most w.maxBytesPerWait bytes, and waits for the rate limit before
// each part.
func (w *throttledWriter) Write(b []byte) (sent int, err error) {
	for part := range slices.Chunk(b, w.maxBytesPerWait) {
		if err := w.waitTurn(w.ctx, len(part)); err != nil {
			return sent, err
		}
		n, err := w.ResponseWriter.Write(part)
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}
