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
	// MaxLiveStreams is the maximum number of event streams that are open at once.
	MaxLiveStreams = 64
	// streamPollInterval is how often a server-sent event stream renders its page fragment again,
	// to catch changes that no channel announces.
	streamPollInterval = 2 * time.Second
	// maxEventStreamAge is the time after which a stream is closed. The browser reconnects
	// automatically.
	maxEventStreamAge = 10 * time.Minute
)

// ServeLiveFragment serves a fragment that updates automatically. The names are those of
// [Request.RenderFragment]. load returns the fragment's data, or nil for an empty fragment, and a
// channel, which may be nil, that is closed at the next change.
//
// A request that accepts HTML gets the fragment once. The pages' script polls this way instead of
// keeping a stream open, because a browser has only six connections to a box for all its tabs
// together, and open streams would block a seventh tab. Any other client receives the fragment as a
// server-sent event whenever it changes.
func (request *Request) ServeLiveFragment(page, part string, load func() (any, <-chan struct{}, error)) error {
	render := func() (string, <-chan struct{}, error) {
		body, changed, err := load()
		if err != nil || body == nil {
			return "", nil, err
		}
		html, err := request.RenderFragment(page, part, body)
		return html, changed, err
	}
	if request.isScriptPoll() {
		return request.serveFragmentOnce(render)
	}
	return request.streamFragment(render)
}

func (request *Request) isScriptPoll() bool {
	return strings.Contains(request.R.Header.Get("Accept"), "text/html")
}

// RedirectScriptPoll answers a page's script that polls for an updated fragment with a redirect to
// the URL to. It is used when the whole page must be replaced. For a server-sent event client it
// does nothing and returns false.
func (request *Request) RedirectScriptPoll(to string) bool {
	if !request.isScriptPoll() {
		return false
	}
	request.Redirect(to)
	return true
}

// serveFragmentOnce responds with the current fragment, or with 304 if the browser already has it.
func (request *Request) serveFragmentOnce(render func() (string, <-chan struct{}, error)) error {
	html, _, err := render()
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(html))
	tag := `"` + hex.EncodeToString(sum[:8]) + `"`
	request.W.Header().Set("ETag", tag)
	if request.R.Header.Get("If-None-Match") == tag {
		request.W.WriteHeader(http.StatusNotModified)
		return nil
	}
	request.W.Header().Set("Content-Type", "text/html; charset=utf-8")
	io.WriteString(request.W, html) // fails only if the browser disconnected
	return nil
}

// streamFragment sends the fragment as a server-sent event whenever it changes.
func (request *Request) streamFragment(render func() (string, <-chan struct{}, error)) error {
	evicted, remove := request.liveStreams.add()
	defer remove()
	request.W.Header().Set("Content-Type", "text/event-stream")
	out := http.NewResponseController(request.W)
	tick, expiry := time.NewTicker(streamPollInterval), time.NewTimer(maxEventStreamAge)
	defer tick.Stop()
	defer expiry.Stop()
	last := ""
	for {
		html, changed, err := render()
		switch {
		case err != nil: // keep the page as it is; the next attempt may succeed
			html = last
		case html != last:
			last = html
			fmt.Fprintf(request.W, "data: %s\n\n", strings.ReplaceAll(html, "\n", "\ndata: "))
		default:
			fmt.Fprint(request.W, "event: still\ndata: here\n\n") // keep-alive; without it the page shows a warning
		}
		if out.Flush() != nil {
			return nil // the browser disconnected
		}
		select {
		case <-request.R.Context().Done():
			return nil
		case <-evicted:
			return nil
		case <-expiry.C:
			return nil
		case <-changed:
		case <-tick.C:
			if _, ok := request.LookupSession(request); request.UserSession.Account != "" && !ok {
				return nil // the user has logged out
			}
		}
	}
}

// eventStreamSet tracks the open event streams. If there are too many, it closes the oldest, because a
// phone that disconnected silently would occupy a slot for minutes. A browser that still shows the
// page reconnects automatically.
type eventStreamSet struct {
	mu               sync.Mutex // guards evictionChannels
	evictionChannels []chan struct{}
}

// add registers a stream. evicted is closed when the stream must end, and remove unregisters it.
func (s *eventStreamSet) add() (evicted <-chan struct{}, remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.evictionChannels) >= MaxLiveStreams {
		close(s.evictionChannels[0])
		s.evictionChannels = slices.Delete(s.evictionChannels, 0, 1)
	}
	own := make(chan struct{})
	s.evictionChannels = append(s.evictionChannels, own)
	return own, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.evictionChannels = slices.DeleteFunc(s.evictionChannels, func(c chan struct{}) bool { return c == own })
	}
}

// OpenEventStreamCount returns the number of open event streams.
func (s *Renderer) OpenEventStreamCount() int {
	s.liveStreams.mu.Lock()
	defer s.liveStreams.mu.Unlock()
	return len(s.liveStreams.evictionChannels)
}
