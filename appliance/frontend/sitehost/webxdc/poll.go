package webxdc

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

const (
	// longPollTimeout stays below what routers and proxies give a silent connection.
	longPollTimeout = 25 * time.Second
	// A page of updates ends at so many, or behind so many bytes.
	maxUpdatesPerPage, maxBytesPerPage = 1000, 1 << 20
	// recordReadTimeout is for one record; readers of them work side by side, for they may lie in another house.
	recordReadTimeout, maxConcurrentIO = 5 * time.Second, 16
	maxCacheBytes                      = 8 << 20
)

// updatesPage is the answer to GET /_updates?after=MARK&wait=1&begun=N.
type updatesPage struct {
	Updates []deliveredUpdate `json:"updates"`
	// Cursor is what to ask with next; More says that there is no need to wait then.
	Cursor string `json:"mark"`
	More   bool   `json:"more,omitempty"`
	// ResetTime grows when makers take updates away: what a browser has worked out before is then wrong.
	ResetTime int64 `json:"begun"`
	// PauseSeconds is how many seconds the browser shall wait by itself.
	PauseSeconds int `json:"pause,omitempty"`
}

type deliveredUpdate struct {
	ID     string          `json:"id"`
	Author Address         `json:"by"`
	Update json.RawMessage `json:"update"`
}

// serveUpdates answers with the updates behind a mark; with wait, as soon as there are any.
func (s *Server) serveUpdates(w http.ResponseWriter, r *http.Request, v site.Visit) {
	if apiErr := s.requireApp(r.Context(), v); apiErr != nil {
		apiErr.send(w, r)
		return
	}
	p, err := s.awaitUpdates(r, v)
	if err != nil {
		storageErrorResponse(v, err).send(w, r)
		return
	}
	writeResponse(w, r, http.StatusOK, "application/json", encodeJSON(p))
}

func (s *Server) awaitUpdates(r *http.Request, v site.Visit) (updatesPage, error) {
	q, files := r.URL.Query(), s.cfg.Sites.ReadOnlyView(v.Site)
	knownReset, _ := strconv.ParseInt(q.Get("begun"), 10, 64) // zero: none is known
	p, err := s.pageAfter(r.Context(), v, files, q.Get("after"))
	hasResult := func() bool { return err != nil || len(p.Updates) > 0 || p.More || p.ResetTime > knownReset }
	if hasResult() || !q.Has("wait") {
		return p, err
	}
	shutdown, release := s.longPolls.acquire(r, v)
	if release == nil {
		p.PauseSeconds = overloadPauseSeconds
		return p, nil
	}
	defer release()
	for timeout := time.After(longPollTimeout); ; {
		changed := files.Changed()
		if p, err = s.pageAfter(r.Context(), v, files, q.Get("after")); hasResult() {
			return p, err
		}
		select {
		case <-changed:
		case <-time.After(rescanInterval):
		case <-timeout:
			return p, nil
		case <-shutdown:
			p.PauseSeconds = 1
			return p, nil
		case <-r.Context().Done():
			return p, nil
		}
	}
}

func (s *Server) pageAfter(ctx context.Context, v site.Visit, files *space.FS, cursor string) (updatesPage, error) {
	l := s.indexFor(v.Site.ID)
	snapshot, err := l.snapshot(ctx, files)
	if err != nil {
		return updatesPage{}, err
	}
	from := snapshot.order.receivedCount(cursor)
	to := from
	for size := int64(0); to < len(snapshot.order) && to-from < maxUpdatesPerPage && size < maxBytesPerPage; to++ {
		size += snapshot.order[to].size
	}
	updates, err := s.readUpdates(ctx, l, files, snapshot.order[from:to])
	to = from + len(updates)
	updates = slices.DeleteFunc(updates, func(g deliveredUpdate) bool { return g.Update == nil })
	return updatesPage{Updates: updates, Cursor: snapshot.order[:to].cursor(), More: to < len(snapshot.order), ResetTime: snapshot.resetTime}, err
}

// readUpdates returns updates up to the first that cannot be read now.
func (s *Server) readUpdates(ctx context.Context, l *updateIndex, files *space.FS, wanted updateOrder) ([]deliveredUpdate, error) {
	updates := make([]deliveredUpdate, len(wanted))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentIO)
	for i, p := range wanted {
		group.Go(func() error {
			if groupCtx.Err() != nil {
				return nil
			}
			update, err := s.cache.load(ctx, files, p.indexEntry)
			if err == nil {
				updates[i] = deliveredUpdate{p.id, p.author, update}
			} else if ctx.Err() == nil && isUpdateUnavailable(p.indexEntry, err) {
				l.deferUpdate(p.indexEntry)
				return errUpdateDeferred
			}
			return err
		})
	}
	if err := group.Wait(); err != nil && !errors.Is(err, errUpdateDeferred) {
		return nil, err
	}
	if i := slices.IndexFunc(updates, func(g deliveredUpdate) bool { return g.ID == "" }); i >= 0 {
		updates = updates[:i]
	}
	return updates, ctx.Err()
}

var errUpdateDeferred = errors.New("put off")

// isUpdateUnavailable reports whether an error is that of one update, and not of all.
func isUpdateUnavailable(e *indexEntry, err error) bool {
	return errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrContentUnavailable) || e.size > maxInlineUpdateBytes && errors.Is(err, context.DeadlineExceeded)
}

// updateCache keeps what was read last, of all sites: a new update is read once, however many wait for it.
type updateCache struct {
	mu        sync.Mutex
	updates   map[updateCacheKey]json.RawMessage
	sizeBytes int
}

type updateCacheKey struct {
	updateKey
	version catalog.WriteID
}

func (c *updateCache) load(ctx context.Context, files *space.FS, e *indexEntry) (json.RawMessage, error) {
	c.mu.Lock()
	update, ok := c.updates[updateCacheKey{e.updateKey, e.version}]
	c.mu.Unlock()
	if ok {
		return update, nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordReadTimeout)
	defer cancel()
	rec, err := readRecord(ctx, files, e.updateKey)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.updates == nil || c.sizeBytes > maxCacheBytes {
		c.updates, c.sizeBytes = map[updateCacheKey]json.RawMessage{}, 0
	}
	c.updates[updateCacheKey{e.updateKey, e.version}] = rec.Update
	c.sizeBytes += len(rec.Update) + 128 // and its place in the map
	return rec.Update, nil
}
