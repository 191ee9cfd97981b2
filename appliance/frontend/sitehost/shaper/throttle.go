package shaper

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// writeStallTimeout is how long a visitor may take no byte; then they lose their place.
const writeStallTimeout = time.Minute

// localQuantumBytes is slice for a visitor in the house, who waits for no turn: each write costs a system call.
const localQuantumBytes = 256 << 10

// Throttle has an answer go out at the pace of visitors, and only while holds, which is asked once a second,
// returns nil. Its error is ErrMonthlyQuotaExceeded.
func (l *Shaper) Throttle(w http.ResponseWriter, r *http.Request, checkAllowed func() error) (http.ResponseWriter, error) {
	external, lastCheck := IsExternal(clientAddr(r)), time.Now()
	if external && l.MonthlyUsage().IsExhausted() {
		return w, ErrMonthlyQuotaExceeded
	}
	quantum := localQuantumBytes
	if external {
		quantum = quantumBytes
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
		return l.WaitN(ctx, n)
	}}, nil
}

// throttledWriter is an answer to a visitor.
type throttledWriter struct {
	http.ResponseWriter
	ctx      context.Context
	quantum  int // bytes
	waitTurn func(ctx context.Context, n int) error
}

// Unwrap is for http.ResponseController.
func (p *throttledWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// Write sends slice by slice.
func (p *throttledWriter) Write(b []byte) (sent int, err error) {
	for part := range slices.Chunk(b, p.quantum) {
		if err := p.waitTurn(p.ctx, len(part)); err != nil {
			return sent, err
		}
		n, err := p.writeWithDeadline(part)
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}

func (p *throttledWriter) writeWithDeadline(part []byte) (int, error) {
	conn := http.NewResponseController(p.ResponseWriter)
	conn.SetWriteDeadline(time.Now().Add(writeStallTimeout)) // not every test has a connection
	defer conn.SetWriteDeadline(time.Time{})
	return p.ResponseWriter.Write(part)
}
