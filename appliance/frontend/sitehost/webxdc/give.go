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
	// longestWait stays below what routers and proxies give a silent connection.
	longestWait = 25 * time.Second
	// A page of updates ends at so many, or behind so many bytes.
	pageUpdates, pageBytes = 1000, 1 << 20
	// readPatience is for one record; readers of them work side by side, for they may lie in another house.
	readPatience, readers = 5 * time.Second, 16
	cacheBytes            = 8 << 20
)

// page is the answer to GET /_updates?after=MARK&wait=1&begun=N.
type page struct {
	Updates []given `json:"updates"`
	// Mark is what to ask with next; More says that there is no need to wait then.
	Mark string `json:"mark"`
	More bool   `json:"more,omitempty"`
	// Begun grows when makers take updates away: what a browser has worked out before is then wrong.
	Begun int64 `json:"begun"`
	// Pause is how many seconds the browser shall wait by itself.
	Pause int `json:"pause,omitempty"`
}

type given struct {
	ID     string          `json:"id"`
	By     Address         `json:"by"`
	Update json.RawMessage `json:"update"`
}

// give answers with the updates behind a mark; with wait, as soon as there are any.
func (s *Server) give(w http.ResponseWriter, r *http.Request, v site.Visit) {
	if no := s.onlyApps(r.Context(), v); no != nil {
		no.send(w, r)
		return
	}
	p, err := s.await(r, v)
	if err != nil {
		troubled(v, err).send(w, r)
		return
	}
	answer(w, r, http.StatusOK, "application/json", encode(p))
}

func (s *Server) await(r *http.Request, v site.Visit) (page, error) {
	q, files := r.URL.Query(), s.cfg.Sites.Shown(v.Site)
	begun, _ := strconv.ParseInt(q.Get("begun"), 10, 64) // zero: none is known
	p, err := s.pageAfter(r.Context(), v, files, q.Get("after"))
	news := func() bool { return err != nil || len(p.Updates) > 0 || p.More || p.Begun > begun }
	if news() || !q.Has("wait") {
		return p, err
	}
	ending, leave := s.waiting.enter(r, v)
	if leave == nil {
		p.Pause = crowdedPause
		return p, nil
	}
	defer leave()
	for late := time.After(longestWait); ; {
		changed := files.Changed()
		if p, err = s.pageAfter(r.Context(), v, files, q.Get("after")); news() {
			return p, err
		}
		select {
		case <-changed:
		case <-time.After(lookEvery):
		case <-late:
			return p, nil
		case <-ending:
			p.Pause = 1
			return p, nil
		case <-r.Context().Done():
			return p, nil
		}
	}
}

func (s *Server) pageAfter(ctx context.Context, v site.Visit, files *space.FS, mark string) (page, error) {
	l := s.listOf(v.Site.ID)
	now, err := l.current(ctx, files)
	if err != nil {
		return page{}, err
	}
	from := now.order.covered(mark)
	to := from
	for size := int64(0); to < len(now.order) && to-from < pageUpdates && size < pageBytes; to++ {
		size += now.order[to].size
	}
	updates, err := s.readAll(ctx, l, files, now.order[from:to])
	to = from + len(updates)
	updates = slices.DeleteFunc(updates, func(g given) bool { return g.Update == nil })
	return page{Updates: updates, Mark: now.order[:to].mark(), More: to < len(now.order), Begun: now.begun}, err
}

// readAll returns updates up to the first that cannot be read now.
func (s *Server) readAll(ctx context.Context, l *list, files *space.FS, wanted order) ([]given, error) {
	updates := make([]given, len(wanted))
	group, going := errgroup.WithContext(ctx)
	group.SetLimit(readers)
	for i, p := range wanted {
		group.Go(func() error {
			if going.Err() != nil {
				return nil
			}
			update, err := s.cache.update(ctx, files, p.entry)
			if err == nil {
				updates[i] = given{p.id, p.by, update}
			} else if ctx.Err() == nil && outOfReach(p.entry, err) {
				l.putOff(p.entry)
				return errPutOff
			}
			return err
		})
	}
	if err := group.Wait(); err != nil && !errors.Is(err, errPutOff) {
		return nil, err
	}
	if i := slices.IndexFunc(updates, func(g given) bool { return g.ID == "" }); i >= 0 {
		updates = updates[:i]
	}
	return updates, ctx.Err()
}

var errPutOff = errors.New("put off")

// outOfReach reports whether an error is that of one update, and not of all.
func outOfReach(e *entry, err error) bool {
	return errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrOwed) || e.size > maxRecord && errors.Is(err, context.DeadlineExceeded)
}

// cache keeps what was read last, of all sites: a new update is read once, however many wait for it.
type cache struct {
	mu      sync.Mutex
	updates map[cached]json.RawMessage
	bytes   int
}

type cached struct {
	key
	version catalog.WriteID
}

func (c *cache) update(ctx context.Context, files *space.FS, e *entry) (json.RawMessage, error) {
	c.mu.Lock()
	update, ok := c.updates[cached{e.key, e.version}]
	c.mu.Unlock()
	if ok {
		return update, nil
	}
	ctx, end := context.WithTimeout(ctx, readPatience)
	defer end()
	rec, err := read(ctx, files, e.key)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.updates == nil || c.bytes > cacheBytes {
		c.updates, c.bytes = map[cached]json.RawMessage{}, 0
	}
	c.updates[cached{e.key, e.version}] = rec.Update
	c.bytes += len(rec.Update) + 128 // and its place in the map
	return rec.Update, nil
}
