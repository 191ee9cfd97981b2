package visit

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"redhen/appliance/link"
	"redhen/provision/p2p/netaddr"
)

// What the visitors of all links get of a box together.
const (
	usualRate = 2_500_000       // bytes a second to the internet, where the keeper has not said what the line takes
	monthly   = 100_000_000_000 // bytes to the internet; a thirtieth comes back each day
	month     = 30 * 24 * time.Hour

	slice     = 32 << 10         // bytes that one of them sends before it is another's turn
	inLineFor = 20 * time.Second // then they are told that the box is busy
	deaf      = time.Minute      // who takes no byte for so long loses their place
)

var (
	errBusy  = errors.New("visit: too many at once")
	errSpent = errors.New("visit: the month's bytes are sent")
)

// share keeps visitors from taking the line and the processor of the house.
type share struct {
	sends func() int64

	looks gate // lists and small pictures
	makes gate // large pictures and passwords
	files gate // that are being sent
	zips  gate

	mu   sync.Mutex // guards what follows
	free time.Time  // from when on the line is
	paid time.Time  // when all of the month's bytes are back
}

func newShare(sends func() int64) *share {
	return &share{sends: sends, looks: make(gate, 4), makes: make(gate, 1), files: make(gate, 16), zips: make(gate, 3)}
}

// gate lets so many work at once as it has room.
type gate chan struct{}

func (g gate) do(ctx context.Context, work func() error) error {
	patience := time.NewTimer(inLineFor)
	defer patience.Stop()
	select {
	case g <- struct{}{}:
		defer func() { <-g }()
		return work()
	case <-patience.C:
		return errBusy
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *share) spent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Until(s.paid) >= month
}

// rate is in bytes a second.
func (s *share) rate() int64 {
	if given := s.sends(); given > 0 {
		return max(given/2, slice)
	}
	return usualRate
}

// book takes so many bytes of the line, and returns how long they wait for their turn.
func (s *share) book(n, rate int64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	wait := max(s.free.Sub(now), 0)
	s.free = now.Add(wait + time.Duration(n)*time.Second/time.Duration(rate))
	s.paid = now.Add(max(s.paid.Sub(now), 0) + time.Duration(n)*(month/monthly))
	return wait
}

// takeLine has the answer go out at the pace of visitors, and only while the link holds.
func (v *visit) takeLine() error {
	outside := netaddr.IsPublic(v.From())
	if outside && v.share.spent() {
		return errSpent
	}
	v.W = &paced{ResponseWriter: v.W, request: v.R, share: v.share, at: v.at, outside: outside, looked: time.Now(), rate: v.share.rate()}
	return nil
}

// paced is an answer to a visitor.
type paced struct {
	http.ResponseWriter
	request *http.Request
	share   *share
	at      *link.Visit
	outside bool
	looked  time.Time // at the link and the rate
	rate    int64
}

// Unwrap is for http.ResponseController.
func (p *paced) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// Write sends slice by slice.
func (p *paced) Write(b []byte) (sent int, err error) {
	line := http.NewResponseController(p.ResponseWriter)
	defer line.SetWriteDeadline(time.Time{}) // not every test has a line
	for part := range slices.Chunk(b, slice) {
		if err := p.turn(len(part)); err != nil {
			return sent, err
		}
		line.SetWriteDeadline(time.Now().Add(deaf))
		n, err := p.ResponseWriter.Write(part)
		if sent += n; err != nil {
			return sent, err
		}
	}
	return sent, nil
}

func (p *paced) turn(n int) error {
	if time.Since(p.looked) >= time.Second {
		if err := p.at.Holds(); err != nil {
			return err
		}
		p.looked, p.rate = time.Now(), p.share.rate()
	}
	if !p.outside {
		return nil
	}
	select {
	case <-time.After(p.share.book(int64(n), p.rate)):
		return nil
	case <-p.request.Context().Done():
		return p.request.Context().Err()
	}
}
