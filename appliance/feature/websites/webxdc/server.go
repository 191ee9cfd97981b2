// Package webxdc lets the visitors of a hosted site share data. It gives the site's pages the
// webxdc API (https://webxdc.org/docs/spec/), and stores each update that they send as a record in
// the site's space, which is the replicated file tree of the site. No app code runs on the box.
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

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/provision/ident"
	"redhen/provision/lru"
)

// SiteOpener opens the file trees of sites. [site.Sites] implements it.
type SiteOpener interface {
	ReadOnlyView(site.Site) *space.FS
	VisitorDataView(s site.Site, who ident.AccountID) *space.FS
}

// Config holds the dependencies of a Server.
type Config struct {
	// SiteOpener opens the files of sites. It is required.
	SiteOpener SiteOpener
	// HouseCount returns the number of houses in the circle. If it is nil, the circle is assumed to
	// have several.
	HouseCount func() int
	// ThumbnailGenerator scales images down. If it is nil, the Server creates its own
	// [thumbnail.Generator].
	ThumbnailGenerator *thumbnail.Generator
	// Now returns the current time. If it is nil, time.Now is used.
	Now func() time.Time
}

// Server handles the requests of webxdc apps. A box has a single Server, so that its limits apply
// to the whole box.
type Server struct {
	cfg               Config
	next              site.Server
	longPollLimiter   *longPollLimiter
	updateRateLimiter *rateLimiter
	updateCache       *lru.Cache[updateCacheKey, json.RawMessage]

	mu      sync.Mutex // held while an index is looked up or created
	indexes *lru.Cache[ident.ShardID, *updateIndex]
}

var _ site.Server = (*Server)(nil)

// New returns a Server that passes all requests other than those of apps to next. A Server need not
// be closed: pending long polls are answered when their http.Server shuts down.
func New(cfg Config, next site.Server) *Server {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.HouseCount == nil {
		cfg.HouseCount = func() int { return 2 }
	}
	if cfg.ThumbnailGenerator == nil {
		cfg.ThumbnailGenerator = thumbnail.New(thumbnail.Config{})
	}
	return &Server{
		cfg: cfg, next: next, longPollLimiter: newLongPollLimiter(), updateRateLimiter: newRateLimiter(),
		updateCache: lru.New[updateCacheKey, json.RawMessage](maxUpdateCacheBytes), indexes: lru.New[ident.ShardID, *updateIndex](maxCachedIndexes),
	}
}

// ServeSite serves webxdc.js in any folder, /_updates and /_file.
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

// maxCachedIndexes is the number of sites for which a box keeps an index in memory.
const maxCachedIndexes = 32

// indexFor returns the index of a site, creating it if necessary. If the cache is full, the least
// recently used index is evicted.
func (s *Server) indexFor(id ident.ShardID) *updateIndex {
	s.mu.Lock()
	defer s.mu.Unlock()
	index, ok := s.indexes.Get(id)
	if !ok {
		index = newUpdateIndex(s.cfg.Now)
		s.indexes.Put(id, index, 1)
	}
	return index
}

// errorResponse is the JSON error response that tells webxdc.js why a request failed.
type errorResponse struct {
	status int
	// Message is a translated sentence to show to the visitor.
	Message string `json:"why"`
	// RetryAfterSeconds is the delay after which a retry may succeed. It is zero if a retry will
	// not help.
	RetryAfterSeconds int `json:"again,omitempty"`
}

// storageErrorResponse converts an error of a space into an error response. The response does not
// reveal whose quota or which box is involved.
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

// writeResponse writes a response that is specific to one visitor and must not be cached. It
// compresses large bodies if the client accepts gzip.
func writeResponse(w http.ResponseWriter, r *http.Request, status int, contentType string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", contentType+"; charset=utf-8")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	var to io.Writer = w
	if len(body) > 4<<10 && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		gz, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // never fails: the level is valid
		defer gz.Close()
		to = gz
	}
	w.WriteHeader(status)
	to.Write(body) // on error the client has disconnected, and will ask again
}

// encodeJSON encodes v without HTML escaping, so that the JSON is no longer than a browser's
// encoding of the same value.
func encodeJSON(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // raw JSON parts were validated when they were read
	}
	return b.Bytes()
}
