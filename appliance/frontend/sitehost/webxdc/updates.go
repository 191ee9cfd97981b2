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

// Spaces opens sites; site.Sites is one.
type Spaces interface {
	Shown(site.Site) *space.FS
	Records(s site.Site, who ident.AccountID) *space.FS
}

// Config is what a Server stands on.
type Config struct {
	// Sites is required.
	Sites Spaces
	// Houses counts those of the circle; nil means several.
	Houses func() int
	// Previews makes pictures smaller; nil means a Maker of its own.
	Previews *thumbnail.Maker
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// Server answers what apps ask for. A box has one, so that its bounds hold for the box.
type Server struct {
	cfg     Config
	next    site.Server
	waiting *waiting
	paces   *paces
	cache   *cache

	mu    sync.Mutex
	lists map[ident.ShardID]*list
}

var _ site.Server = (*Server)(nil)

// New returns a Server that leaves all other requests to next. It has nothing to close: requests that
// wait are answered when their http.Server shuts down.
func New(cfg Config, next site.Server) *Server {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Houses == nil {
		cfg.Houses = func() int { return 2 }
	}
	if cfg.Previews == nil {
		cfg.Previews = thumbnail.New(thumbnail.Config{})
	}
	return &Server{cfg: cfg, next: next, waiting: newWaiting(), paces: newPaces(), cache: &cache{}, lists: map[ident.ShardID]*list{}}
}

// ServeSite answers /webxdc.js in any folder, /_updates and /_file.
func (s *Server) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case reads && strings.HasSuffix(v.Path, "/webxdc.js"):
		s.script(w, r, v)
	case reads && v.Path == "/_updates":
		s.give(w, r, v)
	case r.Method == http.MethodPost && v.Path == "/_updates":
		s.take(w, r, v)
	case reads && strings.HasPrefix(v.Path, "/_file/"):
		s.file(w, r, v)
	default:
		s.next.ServeSite(w, r, v)
	}
}

// maxLists is of how many sites a box remembers what they have.
const maxLists = 32

// listOf returns the list of a site. That which was not asked for the longest time makes room.
func (s *Server) listOf(id ident.ShardID) *list {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lists[id] == nil {
		if len(s.lists) >= maxLists {
			delete(s.lists, s.stalest())
		}
		s.lists[id] = newList(s.cfg.Now)
	}
	s.lists[id].used = s.cfg.Now()
	return s.lists[id]
}

func (s *Server) stalest() (id ident.ShardID) {
	var oldest *list
	for other, l := range s.lists {
		if oldest == nil || l.used.Before(oldest.used) {
			id, oldest = other, l
		}
	}
	return id
}

// A refusal is why a request was not done, as the script hears it.
type refusal struct {
	status int
	// Why is a sentence for the visitor.
	Why string `json:"why"`
	// Again is in how many seconds it may work; zero when it will not.
	Again int `json:"again,omitempty"`
}

// troubled turns an error of a space into a refusal. Visitors do not learn whose room it is, or which box.
func troubled(v site.Visit, err error) *refusal {
	if status := space.Explain(err).Status; status == http.StatusInsufficientStorage {
		return &refusal{status: status, Why: v.Words.Say("shared.full")}
	}
	return &refusal{status: http.StatusServiceUnavailable, Why: v.Words.Say("shared.away"), Again: 2}
}

func (no *refusal) send(w http.ResponseWriter, r *http.Request) {
	if no.Again > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(no.Again))
	}
	answer(w, r, no.status, "application/json", encode(no))
}

// answer sends what is made for one visitor and one moment.
func answer(w http.ResponseWriter, r *http.Request, status int, kind string, body []byte) {
	h := w.Header()
	h.Set("Content-Type", kind+"; charset=utf-8")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	var to io.Writer = w
	if len(body) > 4<<10 && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		packed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level exists
		defer packed.Close()
		to = packed
	}
	w.WriteHeader(status)
	to.Write(body) // who has gone asks again
}

// encode returns JSON that is no longer than what a browser makes of the same value.
func encode(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // raw parts were checked when they were read
	}
	return b.Bytes()
}
