package shaper

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// deaf is how long a visitor may take no byte; then they lose their place.
const deaf = time.Minute

// homeSlice is slice for a visitor in the house, who waits for no turn: each write costs a system call.
const homeSlice = 256 << 10

// Pace has an answer go out at the pace of visitors, and only while holds, which is asked once a second,
// returns nil. Its error is ErrSpent.
func (l *Line) Pace(w http.ResponseWriter, r *http.Request, holds func() error) (http.ResponseWriter, error) {
	outside, looked := Outside(source(r)), time.Now()
	if outside && l.Month().Spent() {
		return w, ErrSpent
	}
	part := homeSlice
	if outside {
		part = slice
	}
	return &paced{w, r.Context(), part, func(ctx context.Context, n int) error {
		if time.Since(looked) >= time.Second {
			if err := holds(); err != nil {
				return err
			}
			looked = time.Now()
		}
		if !outside {
			return nil
		}
		return l.Take(ctx, n)
	}}, nil
}

// paced is an answer to a visitor.
type paced struct {
	http.ResponseWriter
	request context.Context
	slice   int // bytes
	turn    func(ctx context.Context, n int) error
}

// Unwrap is for http.ResponseController.
func (p *paced) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// Write sends slice by slice.
func (p *paced) Write(b []byte) (sent int, err error) {
	for part := range slices.Chunk(b, p.slice) {
		if err := p.turn(p.request, len(part)); err != nil {
			return sent, err
		}
		n, err := p.write(part)
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}

func (p *paced) write(part []byte) (int, error) {
	conn := http.NewResponseController(p.ResponseWriter)
	conn.SetWriteDeadline(time.Now().Add(deaf)) // not every test has a connection
	defer conn.SetWriteDeadline(time.Time{})
	return p.ResponseWriter.Write(part)
}
