package webxdc

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

const (
	// longPollTimeout is how long a poll waits for new webxdc updates. It is shorter than the time
	// for which routers and proxies keep an idle connection open.
	longPollTimeout = 25 * time.Second
	// A page of updates ends once it has maxUpdatesPerPage updates or its size has reached
	// maxBytesPerPage.
	maxUpdatesPerPage, maxBytesPerPage = 1000, 1 << 20
	// recordReadTimeout limits the time for reading the file of one update. Up to maxConcurrentUpdateReads
	// such files are read in parallel, because they may be stored in another house.
	recordReadTimeout, maxConcurrentUpdateReads = 5 * time.Second, 16
	maxUpdateCacheBytes                         = 8 << 20
)

// updatesPage is the response to GET /_updates?after=CURSOR&wait=1&begun=N.
type updatesPage struct {
	Updates []deliveredUpdate `json:"updates"`
	// Cursor is the value of the "after" query parameter for the browser's next request.
	// [updatesPage.HasMore] reports that further updates are already available, so the next request
	// need not be a long poll.
	Cursor  string `json:"mark"`
	HasMore bool   `json:"more,omitempty"`
	// ResetTime increases when the site's editors remove updates. Any state that a browser has
	// derived from earlier updates is then invalid.
	ResetTime int64 `json:"begun"`
	// PauseSeconds is how long the browser must wait before it polls again.
	PauseSeconds int `json:"pause,omitempty"`
}

// deliveredUpdate is one update as it is sent to a browser.
type deliveredUpdate struct {
	ID     string          `json:"id"`
	Author VisitorAddress  `json:"by"`
	Update json.RawMessage `json:"update"`
}

// serveUpdates responds with the updates after a cursor. With the "wait" parameter it is a long
// poll that responds as soon as there are any.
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

// awaitUpdates returns the next page of updates. If there is nothing new and the request has the
// "wait" parameter, it first waits up to longPollTimeout for a change.
func (s *Server) awaitUpdates(r *http.Request, v site.Visit) (updatesPage, error) {
	q, files := r.URL.Query(), s.cfg.SiteOpener.ReadOnlyView(v.Site)
	knownReset, _ := strconv.ParseInt(q.Get("begun"), 10, 64) // the ResetTime that the browser last saw; zero if it has seen none
	p, err := s.pageAfter(r.Context(), v, files, q.Get("after"))
	hasResult := func() bool { return err != nil || len(p.Updates) > 0 || p.HasMore || p.ResetTime > knownReset }
	if hasResult() || !q.Has("wait") {
		return p, err
	}
	shutdown, release := s.longPollLimiter.acquire(r, v)
	if release == nil {
		p.PauseSeconds = overloadRetryDelaySeconds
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

// pageAfter returns the page of updates that follows cursor.
func (s *Server) pageAfter(ctx context.Context, v site.Visit, files *space.FS, cursor string) (updatesPage, error) {
	l := s.indexFor(v.Site.ID)
	snapshot, err := l.snapshot(ctx, files)
	if err != nil {
		return updatesPage{}, err
	}
	from := snapshot.orderedUpdates.receivedCount(cursor)
	to := from
	for size := int64(0); to < len(snapshot.orderedUpdates) && to-from < maxUpdatesPerPage && size < maxBytesPerPage; to++ {
		size += snapshot.orderedUpdates[to].size
	}
	updates, err := s.readUpdates(ctx, l, files, snapshot.orderedUpdates[from:to])
	to = from + len(updates)
	updates = slices.DeleteFunc(updates, func(g deliveredUpdate) bool { return g.Update == nil })
	return updatesPage{Updates: updates, Cursor: snapshot.orderedUpdates[:to].cursor(), HasMore: to < len(snapshot.orderedUpdates), ResetTime: snapshot.resetTimeMillis}, err
}

// readUpdates reads the wanted updates in parallel. If one of them cannot be read at the moment, it
// returns only updates that precede that one.
func (s *Server) readUpdates(ctx context.Context, l *updateIndex, files *space.FS, wanted updateOrder) ([]deliveredUpdate, error) {
	updates := make([]deliveredUpdate, len(wanted))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentUpdateReads)
	for i, p := range wanted {
		group.Go(func() error {
			if groupCtx.Err() != nil {
				return nil
			}
			update, err := s.loadUpdate(ctx, files, p.indexEntry)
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

// errUpdateDeferred stops readUpdates after it has set an unreadable update aside for a later
// retry.
var errUpdateDeferred = errors.New("update deferred")

// isUpdateUnavailable reports whether err affects only the update e, rather than all updates of the
// site.
func isUpdateUnavailable(e *indexEntry, err error) bool {
	return errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrContentUnavailable) || e.size > maxInlineUpdateBytes && errors.Is(err, context.DeadlineExceeded)
}

// updateCacheKey identifies one version of an update.
type updateCacheKey struct {
	updateKey
	version catalog.WriteID
}

// loadUpdate returns the JSON of an update. It caches the updates of all sites, so that a new update
// is read once however many requests are waiting for it.
func (s *Server) loadUpdate(ctx context.Context, files *space.FS, e *indexEntry) (json.RawMessage, error) {
	key := updateCacheKey{e.updateKey, e.version}
	if update, ok := s.updateCache.Get(key); ok {
		return update, nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordReadTimeout)
	defer cancel()
	rec, err := readRecord(ctx, files, e.updateKey)
	if err != nil {
		return nil, err
	}
	s.updateCache.Put(key, rec.Update, len(rec.Update)+256) // plus the overhead of the entry
	return rec.Update, nil
}
