package shaper

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/sleep"
	"redhen/provision/slots"
)

const (
	videoBytesPerSecond = 500_000 // rate at which a video is sent, in bytes per second
	// videoHeadStart is how far a video may run ahead of videoBytesPerSecond, so that playback starts
	// quickly.
	videoHeadStart              = 4 * time.Second
	largeResponseThresholdBytes = 2 << 20 // only a limited number of responses above this size are sent at once
	headerOverheadBytes         = 400     // bytes counted for a response without a body

	responseSlotTimeout = time.Minute            // maximum wait for a turn to respond; it is long because the uplink may be slow
	maxComputeTime      = 100 * time.Millisecond // a handler frees its CPU slot after this time, because it must be waiting for something else
	longPollThreshold   = 2 * time.Second        // a handler that writes nothing for this long counts as a long poll, and frees its concurrency slots
)

// Visitor is the client of a site.
type Visitor struct {
	IsUser     bool // logged in as a user of the circle
	Translator *i18n.Translator
}

// ServeVisitor applies the bandwidth and concurrency limits for visitors from the internet to next.
// When the monthly traffic quota is exhausted, only users of the circle are served.
func (s *Shaper) ServeVisitor(w http.ResponseWriter, r *http.Request, v Visitor, next http.HandlerFunc) {
	if !IsInternetAddr(clientAddr(r)) {
		next(w, r)
		return
	}
	a := &shapedResponse{shaper: s, visitor: v}
	a.throttledWriter = throttledWriter{w, r.Context(), bytesPerVisitorTurn, a.waitForBandwidth}
	defer a.releaseAll()
	if err := a.acquireSlots(); err != nil {
		a.refuse(err)
		return
	}
	next(a, r)
}

// shapedResponse is the response writer of a site for an external visitor.
type shapedResponse struct {
	throttledWriter
	shaper  *Shaper
	visitor Visitor

	slotReleaseFuncs   []func() // functions that release the held slots
	releaseComputeSlot func()
	longPollTimer      *time.Timer
	wroteHeader        bool
	refusedErr         error
	nextVideoSendTime  time.Time // when the next bytes of a video are due; zero for other content
}

// acquireSlots waits for a slot in each of three semaphores, which limit the concurrent responses
// per source address, the concurrent responses in total, and the responses that are being computed.
func (s *shapedResponse) acquireSlots() error {
	if !s.visitor.IsUser && s.shaper.MonthlyUsage().IsExhausted() {
		return ErrMonthlyQuotaExceeded
	}
	sourceSlots, release, err := s.shaper.requestCounter.admit(slots.FromContext(s.ctx))
	if err != nil {
		return err
	}
	s.slotReleaseFuncs = append(s.slotReleaseFuncs, release)
	var releases [3]func()
	ctx := slots.NewContext(s.ctx, slots.Client{}) // the first pool has only one client, which may use all of it
	for i, p := range []*slots.Pool{sourceSlots, s.shaper.responseSlots, s.shaper.computeSlots} {
		if releases[i], err = s.acquire(ctx, p); err != nil {
			return err
		}
		ctx = s.ctx
	}
	s.releaseComputeSlot = releases[2]
	work := time.AfterFunc(maxComputeTime, s.releaseComputeSlot)
	s.longPollTimer = time.AfterFunc(longPollThreshold, func() { releases[0](); releases[1]() })
	s.slotReleaseFuncs = append(s.slotReleaseFuncs, func() { work.Stop(); s.longPollTimer.Stop() })
	return nil
}

func (s *shapedResponse) acquire(ctx context.Context, p *slots.Pool) (func(), error) {
	release, err := p.Acquire(ctx, 1)
	if err == nil {
		s.slotReleaseFuncs = append(s.slotReleaseFuncs, release)
	}
	return release, err
}

func (s *shapedResponse) releaseAll() {
	for _, leave := range s.slotReleaseFuncs {
		leave()
	}
}

// WriteHeader sends the status. If the headers announce a large file or video, it first waits for a
// slot of the semaphore that limits such responses. If no slot becomes free, it responds that the
// box is busy.
func (s *shapedResponse) WriteHeader(status int) {
	if s.wroteHeader {
		return
	}
	s.wroteHeader = true
	s.releaseComputeSlot()
	if !strings.HasPrefix(s.Header().Get("Content-Type"), "text/event-stream") { // an event stream stays open like a long poll
		s.longPollTimer.Stop()
	}
	s.shaper.quota.add(headerOverheadBytes)
	size, _ := strconv.ParseInt(s.Header().Get("Content-Length"), 10, 64) // without a Content-Length, the response is generated text and counts as small
	switch {
	case size <= largeResponseThresholdBytes:
	case strings.HasPrefix(s.Header().Get("Content-Type"), "video/"):
		_, s.refusedErr = s.acquire(s.ctx, s.shaper.videoSlots)
		s.nextVideoSendTime = time.Now().Add(-videoHeadStart)
	default:
		_, s.refusedErr = s.acquire(s.ctx, s.shaper.LargeFileSlots)
	}
	if s.refusedErr != nil {
		s.refuse(s.refusedErr)
		return
	}
	s.ResponseWriter.WriteHeader(status)
}

// Write sends b at the rate allowed for visitors.
func (s *shapedResponse) Write(b []byte) (int, error) {
	if s.WriteHeader(http.StatusOK); s.refusedErr != nil {
		return 0, s.refusedErr
	}
	return s.throttledWriter.Write(b)
}

func (s *shapedResponse) waitForBandwidth(ctx context.Context, n int) error {
	if !s.nextVideoSendTime.IsZero() {
		if err := sleep.For(ctx, time.Until(s.nextVideoSendTime)); err != nil {
			return err
		}
		s.nextVideoSendTime = time.Now().Add(max(time.Until(s.nextVideoSendTime), -videoHeadStart) + time.Duration(n)*time.Second/videoBytesPerSecond)
	}
	return s.shaper.WaitN(ctx, n)
}

// refuse responds with 503. If this house's monthly traffic quota is exhausted, it also closes the
// connection, so that the visitor opens a new one, which the listener may route to another house.
func (s *shapedResponse) refuse(reason error) {
	h := s.Header()
	for _, name := range []string{"Content-Range", "Content-Encoding", "Content-Disposition", "Accept-Ranges", "ETag", "Last-Modified"} {
		h.Del(name)
	}
	key := "bandwidth.busy"
	if errors.Is(reason, ErrMonthlyQuotaExceeded) {
		key = "bandwidth.spent"
		h.Set("Connection", "close")
	}
	h.Set("Cache-Control", "no-store")
	h.Set("Retry-After", "60")
	http.Error(s.ResponseWriter, s.visitor.Translator.Translate(key), http.StatusServiceUnavailable)
}
