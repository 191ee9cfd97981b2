package page

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// MaxLive bounds the streams that are open at once.
	MaxLive = 64
	// liveEvery is how often a stream looks for news that nobody announces.
	liveEvery = 2 * time.Second
	// liveFor ends a stream; the browser comes again by itself.
	liveFor = 10 * time.Minute
)

// KeepUpToDate answers for a piece of a page that changes by itself. look renders it; the
// channel, which may be nil, is closed at the next change.
//
// The script of the pages asks again and again, for HTML: a browser has six connections
// to a box for all its tabs together, and one that is held is missed by the seventh. Whoever
// asks for anything else gets the piece as server-sent events whenever it changes.
func (q *Request) KeepUpToDate(look func() (string, <-chan struct{}, error)) error {
	if q.byScript() {
		return q.lookOnce(look)
	}
	return q.stream(look)
}

func (q *Request) byScript() bool { return strings.Contains(q.R.Header.Get("Accept"), "text/html") }

// LeadsOn has the script of a page that has become another one, all of it, load that one. It
// is false for whoever listens to the pieces.
func (q *Request) LeadsOn(to string) bool {
	if !q.byScript() {
		return false
	}
	q.Redirect(to)
	return true
}

// lookOnce answers with the piece as it is now, or that it is as the browser knows it.
func (q *Request) lookOnce(look func() (string, <-chan struct{}, error)) error {
	html, _, err := look()
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(html))
	tag := `"` + hex.EncodeToString(sum[:8]) + `"`
	q.W.Header().Set("ETag", tag)
	if q.R.Header.Get("If-None-Match") == tag {
		q.W.WriteHeader(http.StatusNotModified)
		return nil
	}
	q.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	io.WriteString(q.W, html) // else the browser left
	return nil
}

func (q *Request) stream(look func() (string, <-chan struct{}, error)) error {
	over, leave := q.live.enter()
	defer leave()
	q.W.Header().Set("Content-Type", "text/event-stream")
	out := http.NewResponseController(q.W)
	tick, end := time.NewTicker(liveEvery), time.NewTimer(liveFor)
	defer tick.Stop()
	defer end.Stop()
	last := ""
	for {
		html, news, err := look()
		switch {
		case err != nil: // the page stays as it is; the next look may succeed
			html = last
		case html != last:
			last = html
			fmt.Fprintf(q.W, "data: %s\n\n", strings.ReplaceAll(html, "\n", "\ndata: "))
		default:
			fmt.Fprint(q.W, "event: still\ndata: here\n\n") // a page that hears nothing says so
		}
		if out.Flush() != nil {
			return nil // the browser left
		}
		select {
		case <-q.R.Context().Done():
			return nil
		case <-over:
			return nil
		case <-end.C:
			return nil
		case <-news:
		case <-tick.C:
			if _, ok := q.Session(q); q.Who.Account != "" && !ok {
				return nil // logged out meanwhile
			}
		}
	}
}

// streams are those that are open. When there are too many, the oldest ends: a phone that
// left without a word would keep its place for minutes. The browser of one that is
// still looked at comes again by itself.
type streams struct {
	mu   sync.Mutex // guards open
	open []chan struct{}
}

// enter counts one more; over is closed when it has to end.
func (s *streams) enter() (over <-chan struct{}, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) >= MaxLive {
		close(s.open[0])
		s.open = slices.Delete(s.open, 0, 1)
	}
	own := make(chan struct{})
	s.open = append(s.open, own)
	return own, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.open = slices.DeleteFunc(s.open, func(c chan struct{}) bool { return c == own })
	}
}

// Live is how many streams are open now.
func (s *Site) Live() int {
	s.live.mu.Lock()
	defer s.live.mu.Unlock()
	return len(s.live.open)
}
