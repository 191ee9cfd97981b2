// Package webxdc lets the visitors of a site share something: it gives pages the interface of webxdc
// (https://webxdc.org/docs/spec/), and keeps what they send as records. Nothing of an app runs on the box.
package webxdc

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// SiteOpener opens sites; site.Sites is one.
type SiteOpener interface {
	ReadOnlyView(site.Site) *space.FS
	VisitorDataView(s site.Site, who ident.AccountID) *space.FS
}

// Config is what a Server stands on.
type Config struct {
	// Sites is required.
	Sites SiteOpener
	// HouseCount counts those of the circle; nil means several.
	HouseCount func() int
	// Thumbnails makes pictures smaller; nil means a Maker of its own.
	Thumbnails *thumbnail.Generator
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// Server answers what apps ask for. A box has one, so that its bounds hold for the box.
type Server struct {
	cfg        Config
	next       site.Server
	longPolls  *longPollLimiter
	rateLimits *rateLimiter
	cache      *updateCache

	mu      sync.Mutex
	indexes map[ident.ShardID]*updateIndex
}

var _ site.Server = (*Server)(nil)

// New returns a Server that leaves all other requests to next. It has nothing to close: requests that
// wait are answered when their http.Server shuts down.
func New(cfg Config, next site.Server) *Server {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.HouseCount == nil {
		cfg.HouseCount = func() int { return 2 }
	}
	if cfg.Thumbnails == nil {
		cfg.Thumbnails = thumbnail.New(thumbnail.Config{})
	}
	return &Server{cfg: cfg, next: next, longPolls: newLongPollLimiter(), rateLimits: newRateLimiter(), cache: &updateCache{}, indexes: map[ident.ShardID]*updateIndex{}}
}

// ServeSite answers /webxdc.js in any folder, /_updates and /_file.
func (s *Server) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case isRead && strings.HasSuffix(v.Path, "/webxdc.js"):
		s.serveScript(w, r, v)
	case isRead && v.Path == "/_updates":
		s.serveUpdates(w, r, v)
	case r.Method == http.MethodPost && v.Path == "/_updates":
		s.serveSend(w, r, v)
	case isRead && strings.HasPrefix(v.Path, "/_file/"):
		s.serveFile(w, r, v)
	default:
		s.next.ServeSite(w, r, v)
	}
}

// maxCachedIndexes is of how many sites a box remembers what they have.
const maxCachedIndexes = 32

// indexFor returns the list of a site. That which was not asked for the longest time makes room.
func (s *Server) indexFor(id ident.ShardID) *updateIndex {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.indexes[id] == nil {
		if len(s.indexes) >= maxCachedIndexes {
			delete(s.indexes, s.leastRecentlyUsed())
		}
		s.indexes[id] = newUpdateIndex(s.cfg.Now)
	}
	s.indexes[id].lastUsed = s.cfg.Now()
	return s.indexes[id]
}

func (s *Server) leastRecentlyUsed() (id ident.ShardID) {
	var oldest *updateIndex
	for other, l := range s.indexes {
		if oldest == nil || l.lastUsed.Before(oldest.lastUsed) {
			id, oldest = other, l
		}
	}
	return id
}

// A refusal is why a request was not done, as the script hears it.
type errorResponse struct {
	status int
	// Message is a sentence for the visitor.
	Message string `json:"why"`
	// RetryAfterSeconds is in how many seconds it may work; zero when it will not.
	RetryAfterSeconds int `json:"again,omitempty"`
}

// storageErrorResponse turns an error of a space into a refusal. Visitors do not learn whose room it is, or which box.
func storageErrorResponse(v site.Visit, err error) *errorResponse {
	if status := space.ExplainError(err).Status; status == http.StatusInsufficientStorage {
		return &errorResponse{status: status, Message: v.Translator.Translate("shared.full")}
	}
	return &errorResponse{status: http.StatusServiceUnavailable, Message: v.Translator.Translate("shared.away"), RetryAfterSeconds: 2}
}

func (e *errorResponse) send(w http.ResponseWriter, r *http.Request) {
	if e.RetryAfterSeconds > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(e.RetryAfterSeconds))
	}
	writeResponse(w, r, e.status, "application/json", encodeJSON(e))
}

// writeResponse sends what is made for one visitor and one moment.
func writeResponse(w http.ResponseWriter, r *http.Request, status int, contentType string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", contentType+"; charset=utf-8")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	var to io.Writer = w
	if len(body) > 4<<10 && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		gz, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level exists
		defer gz.Close()
		to = gz
	}
	w.WriteHeader(status)
	to.Write(body) // who has gone asks again
}

// encodeJSON returns JSON that is no longer than what a browser makes of the same value.
func encodeJSON(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // raw parts were checked when they were read
	}
	return b.Bytes()
}
