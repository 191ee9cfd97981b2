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
	// MaxLiveStreams bounds the streams that are open at once.
	MaxLiveStreams = 64
	// streamPollInterval is how often a stream looks for news that nobody announces.
	streamPollInterval = 2 * time.Second
	// maxStreamAge ends a stream; the browser comes again by itself.
	maxStreamAge = 10 * time.Minute
)

// ServeLiveFragment answers for a piece of a page that changes by itself. look renders it; the
// channel, which may be nil, is closed at the next change.
//
// The script of the pages asks again and again, for HTML: a browser has six connections
// to a box for all its tabs together, and one that is held is missed by the seventh. Whoever
// asks for anything else gets the piece as server-sent events whenever it changes.
func (q *Request) ServeLiveFragment(render func() (string, <-chan struct{}, error)) error {
	if q.isScriptPoll() {
		return q.serveFragmentOnce(render)
	}
	return q.streamFragment(render)
}

func (q *Request) isScriptPoll() bool { return strings.Contains(q.R.Header.Get("Accept"), "text/html") }

// RedirectScriptPoll has the script of a page that has become another one, all of it, load that one. It
// is false for whoever listens to the pieces.
func (q *Request) RedirectScriptPoll(to string) bool {
	if !q.isScriptPoll() {
		return false
	}
	q.Redirect(to)
	return true
}

// serveFragmentOnce answers with the piece as it is now, or that it is as the browser knows it.
func (q *Request) serveFragmentOnce(render func() (string, <-chan struct{}, error)) error {
	html, _, err := render()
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

func (q *Request) streamFragment(render func() (string, <-chan struct{}, error)) error {
	evicted, remove := q.liveStreams.add()
	defer remove()
	q.W.Header().Set("Content-Type", "text/event-stream")
	out := http.NewResponseController(q.W)
	tick, expiry := time.NewTicker(streamPollInterval), time.NewTimer(maxStreamAge)
	defer tick.Stop()
	defer expiry.Stop()
	last := ""
	for {
		html, changed, err := render()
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
		case <-evicted:
			return nil
		case <-expiry.C:
			return nil
		case <-changed:
		case <-tick.C:
			if _, ok := q.LookupSession(q); q.User.Account != "" && !ok {
				return nil // logged out meanwhile
			}
		}
	}
}

// streamSet are those that are open. When there are too many, the oldest ends: a phone that
// left without a word would keep its place for minutes. The browser of one that is
// still looked at comes again by itself.
type streamSet struct {
	mu   sync.Mutex // guards open
	open []chan struct{}
}

// add counts one more; over is closed when it has to end.
func (s *streamSet) add() (evicted <-chan struct{}, remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) >= MaxLiveStreams {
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

// OpenStreamCount is how many streams are open now.
func (s *Renderer) OpenStreamCount() int {
	s.liveStreams.mu.Lock()
	defer s.liveStreams.mu.Unlock()
	return len(s.liveStreams.open)
}
