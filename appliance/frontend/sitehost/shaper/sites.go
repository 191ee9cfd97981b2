package shaper

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/site"
)

const (
	videoRate           = 500_000 // bytes a second
	videoHeadStart      = 4 * time.Second
	largeResponseBytes  = 2 << 20 // bytes; more take a place among the files, or the films
	headerOverheadBytes = 400     // bytes that an answer costs without a body

	responseSlotTimeout = time.Minute            // for the place of an answer: the line may be slow
	maxComputeTime      = 100 * time.Millisecond // what takes longer waits for something else than the processor
	longPollThreshold   = 2 * time.Second        // what has said nothing for so long waits for news, and needs no place
)

// WrapSiteServer returns next within the share of the visitors. When the month is spent, only people of the circle get through.
func (l *Shaper) WrapSiteServer(next site.Server) site.Server { return shapedServer{l, next} }

type shapedServer struct {
	shaper *Shaper
	next   site.Server
}

// ServeSite implements site.Server.
func (s shapedServer) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	if !IsExternal(clientAddr(r)) {
		s.next.ServeSite(w, r, v)
		return
	}
	a := &shapedResponse{shaper: s.shaper, visit: v}
	a.throttledWriter = throttledWriter{w, r.Context(), quantumBytes, a.waitForBandwidth}
	defer a.releaseAll()
	if err := a.acquireSlots(r); err != nil {
		a.refuse(err)
		return
	}
	s.next.ServeSite(a, r, v)
}

// shapedResponse is that of a site to somebody outside.
type shapedResponse struct {
	throttledWriter
	shaper *Shaper
	visit  site.Visit

	releases       []func() // gives places back
	releaseCompute func()
	longPollTimer  *time.Timer
	wroteHeader    bool
	refusedErr     error
	nextVideoSend  time.Time // when the next bytes of a film are due; zero for all else
}

// acquireSlots waits for a place of the visitor's own, one of the line, and one of the processor.
func (a *shapedResponse) acquireSlots(r *http.Request) error {
	if a.visit.User == "" && a.shaper.MonthlyUsage().IsExhausted() {
		return ErrMonthlyQuotaExceeded
	}
	sourceSlots, release, err := a.shaper.requests.admit(clientAddr(r))
	if err != nil {
		return err
	}
	a.releases = append(a.releases, release)
	var releases [3]func()
	for i, p := range []Semaphore{sourceSlots, a.shaper.responseSlots, a.shaper.computeSlots} {
		if releases[i], err = a.acquire(p, responseSlotTimeout); err != nil {
			return err
		}
	}
	a.releaseCompute = releases[2]
	work := time.AfterFunc(maxComputeTime, a.releaseCompute)
	a.longPollTimer = time.AfterFunc(longPollThreshold, func() { releases[0](); releases[1]() })
	a.releases = append(a.releases, func() { work.Stop(); a.longPollTimer.Stop() })
	return nil
}

func (a *shapedResponse) acquire(p Semaphore, timeout time.Duration) (func(), error) {
	release, err := p.acquire(a.ctx, timeout)
	if err == nil {
		a.releases = append(a.releases, release)
	}
	return release, err
}

func (a *shapedResponse) releaseAll() {
	for _, leave := range a.releases {
		leave()
	}
}

// WriteHeader sees what is about to be sent, and says that the box is busy if there is no place for it.
func (a *shapedResponse) WriteHeader(status int) {
	if a.wroteHeader {
		return
	}
	a.wroteHeader = true
	a.releaseCompute()
	a.longPollTimer.Stop()
	a.shaper.quota.add(headerOverheadBytes)
	size, _ := strconv.ParseInt(a.Header().Get("Content-Length"), 10, 64) // what has none is text that was just made
	switch {
	case size <= largeResponseBytes:
	case strings.HasPrefix(a.Header().Get("Content-Type"), "video/"):
		_, a.refusedErr = a.acquire(a.shaper.videoSlots, slotWaitTimeout)
		a.nextVideoSend = time.Now().Add(-videoHeadStart)
	default:
		_, a.refusedErr = a.acquire(a.shaper.LargeFileSlots, slotWaitTimeout)
	}
	if a.refusedErr != nil {
		a.refuse(a.refusedErr)
		return
	}
	a.ResponseWriter.WriteHeader(status)
}

// Write sends at the pace of visitors.
func (a *shapedResponse) Write(b []byte) (int, error) {
	if a.WriteHeader(http.StatusOK); a.refusedErr != nil {
		return 0, a.refusedErr
	}
	return a.throttledWriter.Write(b)
}

func (a *shapedResponse) waitForBandwidth(ctx context.Context, n int) error {
	if !a.nextVideoSend.IsZero() {
		if err := sleepContext(ctx, time.Until(a.nextVideoSend)); err != nil {
			return err
		}
		a.nextVideoSend = time.Now().Add(max(time.Until(a.nextVideoSend), -videoHeadStart) + time.Duration(n)*time.Second/videoRate)
	}
	return a.shaper.WaitN(ctx, n)
}

// refuse ends the connection, too: the door may bring the next one to another house.
func (a *shapedResponse) refuse(reason error) {
	h := a.Header()
	for _, name := range []string{"Content-Range", "Content-Encoding", "Content-Disposition", "Accept-Ranges", "ETag", "Last-Modified"} {
		h.Del(name)
	}
	key := "line.busy"
	if errors.Is(reason, ErrMonthlyQuotaExceeded) {
		key = "line.spent"
		h.Set("Connection", "close")
	}
	h.Set("Cache-Control", "no-store")
	h.Set("Retry-After", "60")
	http.Error(a.ResponseWriter, a.visit.Translator.Translate(key), http.StatusServiceUnavailable)
}
