package partner

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/appliance/feature/backups/store"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/slots"
)

const (
	// OverdueAfter is how long a partner may go without a backup.
	OverdueAfter = 3 * 24 * time.Hour
	// stoppedRetention is how long a partner is told that this box has stopped storing.
	stoppedRetention = 7 * 24 * time.Hour
	minQuotaBytes    = 1_000_000
	storedIDLength   = 12
	storeDirPrefix   = "from-" // followed by the ID of a client
	cacheDirPrefix   = "to-"   // followed by the ID of a target
)

// client is a partner that this box stores for.
type client struct {
	ID         string      `json:"id"`
	Name       string      `json:"name"`
	QuotaBytes int64       `json:"quota"`
	Key        ident.BoxID `json:"key"`
	NextKey    ident.BoxID `json:"next_key,omitempty"` // replaces Key when it is first used
	Inviter    Endpoint    `json:"inviter,omitzero"`   // the partner's storing host, if it issued the ticket
	PairedAt   time.Time   `json:"paired"`
	StoppedAt  time.Time   `json:"stopped,omitzero"`
}

// client returns the client with the given ID, or nil if there is none or storing has stopped.
func (st *state) client(id string) *client {
	if i := slices.IndexFunc(st.Clients, func(c client) bool { return c.ID == id && c.StoppedAt.IsZero() }); i >= 0 {
		return &st.Clients[i]
	}
	return nil
}

// hasKey reports whether a key belongs to any client but the one with the given ID. A partner names its
// keys without proving that it has them, so it could otherwise divert another's backups.
func (st state) hasKey(key ident.BoxID, exceptID string) bool {
	return slices.ContainsFunc(st.Clients, func(c client) bool { return c.ID != exceptID && (c.Key == key || c.NextKey == key) })
}

// holding is the store of one client. [Service.Run] closes an idle store every minute, because its
// index takes memory.
type holding struct {
	streams     slots.Counter[struct{}]
	listing     *semaphore.Weighted // held with a copy of all names or headers
	maintaining sync.Mutex

	mu       sync.Mutex // guards the fields below
	cfg      store.Config
	dir      *store.Dir
	users    int
	isClosed bool
}

func (s *Service) holdingOf(c client) *holding {
	s.holdingsMu.Lock()
	defer s.holdingsMu.Unlock()
	if s.holdings[c.ID] == nil {
		_, _, reserve := s.cfg.Disk()
		dir := filepath.Join(s.cfg.Dir, storeDirPrefix+c.ID)
		s.holdings[c.ID] = &holding{listing: semaphore.NewWeighted(1), cfg: store.Config{Dir: dir, MaxBytes: c.QuotaBytes, MinFreeBytes: reserve, KeepsMonthly: true, Uptime: s.cfg.Uptime}}
	}
	return s.holdings[c.ID]
}

// use calls fn with the open store.
func (h *holding) use(fn func(*store.Dir) error) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed {
		return ErrStopped
	} else if h.dir == nil {
		if h.dir, err = store.Open(h.cfg); err != nil {
			return err
		}
	}
	dir := h.dir
	h.users++
	h.mu.Unlock()
	err = fn(dir)
	h.mu.Lock()
	h.users--
	return err
}

// close closes the store if nobody uses it. With isFinal, it does so in any case, and permanently.
func (h *holding) close(isFinal bool) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed = h.isClosed || isFinal; h.dir != nil && (isFinal || h.users == 0) {
		err, h.dir = h.dir.Close(), nil
	}
	return err
}

// tidyHoldings closes idle stores, and deletes those that the keeper has stopped.
func (s *Service) tidyHoldings() (err error) {
	for _, c := range s.snapshot().Clients {
		h := s.holdingOf(c)
		if closeErr := h.close(!c.StoppedAt.IsZero()); c.StoppedAt.IsZero() {
			err = errors.Join(err, closeErr)
		} else if removeErr := os.RemoveAll(h.cfg.Dir); removeErr != nil {
			err = errors.Join(err, removeErr)
		} else if time.Since(c.StoppedAt) > stoppedRetention {
			err = errors.Join(err, s.update(func(st *state) error {
				st.Clients = slices.DeleteFunc(st.Clients, func(other client) bool { return other.ID == c.ID })
				return nil
			}))
		}
	}
	return err
}

// reviewDirs lists the stores that a damaged state file has forgotten, so that the keeper can still
// help to restore or delete them. It removes the caches of targets that were long unused.
func (s *Service) reviewDirs() {
	entries, _ := os.ReadDir(s.cfg.Dir) // most boxes have no such directory
	for _, e := range entries {
		if id, ok := strings.CutPrefix(e.Name(), storeDirPrefix); ok && !slices.ContainsFunc(s.state.Clients, func(c client) bool { return c.ID == id }) {
			s.state.Clients = append(s.state.Clients, client{ID: id, Name: id, QuotaBytes: minQuotaBytes})
		} else if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), cacheDirPrefix) && time.Since(info.ModTime()) > 365*24*time.Hour {
			_ = os.RemoveAll(filepath.Join(s.cfg.Dir, e.Name())) // the next start tries again
		}
	}
}

// Stored describes a partner's backup at this box.
type Stored struct {
	ID, Name   string
	QuotaBytes int64
	IsOverdue  bool // no backup has arrived for [OverdueAfter], and the first one is not on its way
	Usage      store.Usage
	Err        error // the store cannot be opened
}

// FailedRunBytes returns how much [Service.ConfirmPruning] would free of a full store at once.
func (b Stored) FailedRunBytes() int64 {
	if !b.Usage.IsFull || b.Usage.KeepsEverything {
		return 0
	}
	return b.Usage.UnfinishedBytes
}

// Stored returns the backups that this box stores, the oldest first.
func (s *Service) Stored() (list []Stored) {
	for _, c := range s.snapshot().Clients {
		if !c.StoppedAt.IsZero() {
			continue
		}
		h, b := s.holdingOf(c), Stored{ID: c.ID, Name: c.Name, QuotaBytes: c.QuotaBytes}
		b.Err = h.use(func(d *store.Dir) error { b.Usage = d.Usage(); return nil })
		h.mu.Lock()
		b.IsOverdue = time.Since(cmp.Or(b.Usage.LastCommit, c.PairedAt)) > OverdueAfter && (b.Usage.Snapshots > 0 || h.users == 0)
		h.mu.Unlock()
		list = append(list, b)
	}
	return list
}

// Room returns the number of bytes that this box can still promise to partners.
func (s *Service) Room() int64 {
	limit, free, reserve := s.cfg.Disk()
	for _, b := range s.Stored() {
		limit, free = limit-b.QuotaBytes, free-max(b.QuotaBytes-b.Usage.Bytes, 0)
	}
	return max(min(limit, free-reserve), 0)
}

// checkRoom returns an error unless a quota can be changed from old, which is 0 for a new partner.
func (s *Service) checkRoom(quota, old int64) error {
	if old == 0 && len(s.Stored()) >= maxPartners {
		return ErrTooMany
	} else if quota < minQuotaBytes {
		return i18n.Refusal("bad-quota", "backup-partner.small-quota")
	} else if most := old + s.Room(); quota > most {
		return i18n.Conflict("no-room", "backup-partner.no-room", "size", func(tr *i18n.Translator) string { return tr.FormatBytes(most) })
	}
	return nil
}

// withStored calls fn with the store of the backup with the given ID.
func (s *Service) withStored(id string, fn func(*client, *holding, *store.Dir) error) error {
	st := s.snapshot()
	c := st.client(id)
	if c == nil {
		return ErrUnknown
	}
	h := s.holdingOf(*c)
	return h.use(func(d *store.Dir) error { return fn(c, h, d) })
}

func (s *Service) updateClient(id string, change func(*client)) error {
	return s.update(func(st *state) error {
		if st.client(id) == nil {
			return ErrUnknown
		}
		change(st.client(id))
		return nil
	})
}

// SetQuota changes the room of a partner. A quota below the usage deletes nothing.
func (s *Service) SetQuota(id string, bytes int64) error {
	return s.withStored(id, func(c *client, h *holding, d *store.Dir) error {
		if err := s.checkRoom(bytes, max(c.QuotaBytes, d.Usage().Bytes)); err != nil {
			return err
		} else if err := s.updateClient(id, func(c *client) { c.QuotaBytes = bytes }); err != nil {
			return err
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.cfg.MaxBytes = bytes
		d.SetQuota(bytes)
		return nil
	})
}

// SetKeepEverything turns the pruning of a partner's old backups off or on.
func (s *Service) SetKeepEverything(id string, keeps bool) error {
	return s.withStored(id, func(_ *client, _ *holding, d *store.Dir) error { return d.SetKeepEverything(keeps) })
}

// ConfirmPruning lets pruning go on after a restore, or after the partner has deleted much. It also
// removes the objects of failed runs.
func (s *Service) ConfirmPruning(id string) error {
	ctx := context.Background()
	return s.withStored(id, func(_ *client, _ *holding, d *store.Dir) error {
		return cmp.Or(d.RemoveUnfinished(ctx), d.ConfirmPruning(ctx), d.Prune(ctx))
	})
}

// StopStoring refuses the partner from now on, and deletes its backups in the background.
func (s *Service) StopStoring(id string) error {
	return s.updateClient(id, func(c *client) { c.StoppedAt = time.Now() })
}
