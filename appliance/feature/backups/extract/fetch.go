package extract

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/browse"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/lazystate"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

const (
	parallelFetches = 16  // files that a fetch copies at once
	maxFetchMissing = 100 // paths that a fetch lists
	maxFetchItems   = 1000
)

// FetchRequest asks for a folder or file as it was at an earlier time.
type FetchRequest struct {
	User   ident.AccountID
	Path   string    // in the user's files, or beginning with the title of a space that the user owned
	Before time.Time // the newest backup before this time is used
	Backup string    // the ID of the backup to use instead
	// Items, if not empty, replaces Path and Backup. Before then only gives the time zone.
	Items      []backupapi.BackupItem
	Translator *i18n.Translator
}

// FetchState is the progress or the result of a fetch.
type FetchState struct {
	backupapi.BackupFetch
	Err error // the caller translates it into Failure

	reading *Backup // its bytes are not yet in Bytes; may be nil
}

// FetcherConfig configures a [Fetcher]. All fields are required.
type FetcherConfig struct {
	Backups     *backup.Service
	Spaces      *spaceprovider.Provider
	IsWithheld  browse.WithheldFunc
	FormatLevel func() uint64 // of the circle
	TempPath    string        // a file for decrypted data
}

// Fetcher copies folders from encrypted backups into the files of their owners, one at a time. It
// replaces nothing, and repeating an interrupted fetch completes it. It is safe for concurrent use.
type Fetcher struct {
	cfg      FetcherConfig
	cache    *lazystate.Cache
	requests chan FetchRequest

	mu     sync.Mutex
	isBusy bool
	states map[ident.AccountID]FetchState
}

// NewFetcher returns a Fetcher, which works while [Fetcher.Run] runs.
func NewFetcher(cfg FetcherConfig) *Fetcher {
	return &Fetcher{
		cfg:      cfg,
		cache:    &lazystate.Cache{},
		requests: make(chan FetchRequest, 1),
		states:   map[ident.AccountID]FetchState{},
	}
}

// HasBackups reports whether the circle has a place for backups.
func (f *Fetcher) HasBackups() bool { return len(f.cfg.Backups.Targets()) > 0 }

// Start begins a fetch in the background, unless one is running.
func (f *Fetcher) Start(r FetchRequest) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(r.Items) > maxFetchItems {
		return i18n.Refusal(api.CodeBadRequest, "fetch.too-many", "n", maxFetchItems)
	}
	if f.isBusy {
		return i18n.Conflict("busy", "fetch.busy")
	}
	f.isBusy, f.states[r.User] = true, FetchState{BackupFetch: backupapi.BackupFetch{IsRunning: true}}
	f.requests <- r
	return nil
}

// State returns the state of a user's last fetch since the box started, or else the zero value.
func (f *Fetcher) State(user ident.AccountID) FetchState {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.states[user]
	if s.reading != nil {
		s.Bytes += s.reading.BytesRead()
	}
	return s
}

func (f *Fetcher) update(user ident.AccountID, change func(*FetchState)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.states[user]
	change(&s)
	f.states[user] = s
}

// Run carries out the requests until ctx ends.
func (f *Fetcher) Run(ctx context.Context) error {
	for {
		select {
		case r := <-f.requests:
			err := f.fetch(ctx, r)
			f.cache.Clear()
			f.update(r.User, func(s *FetchState) { s.IsRunning, s.Err, f.isBusy = false, err, false })
		case <-ctx.Done():
			return nil
		}
	}
}

// findSnapshot returns the newest snapshot before a time. It asks no further target, and so no
// partner, once it has one from the last day before that time.
func (f *Fetcher) findSnapshot(ctx context.Context, r FetchRequest) (target string, best format.Snapshot, failure error) {
	targets, oldest := f.cfg.Backups.Targets(), time.Time{}
	slices.SortStableFunc(targets, func(a, b backup.Target) int { return strings.Compare(string(b.Box), string(a.Box)) })
	for _, t := range targets {
		if r.Before.Sub(best.Time) < 24*time.Hour && best.IsComplete() {
			break
		}
		list, err := f.listSnapshots(ctx, t.ID)
		failure = cmp.Or(failure, err)
		for _, s := range list {
			if s.Time.Before(r.Before) && isPreferred(s, best) {
				target, best = t.ID, s
			} else if oldest.IsZero() || s.Time.Before(oldest) {
				oldest = s.Time
			}
		}
	}
	if target != "" {
		return target, best, nil
	} else if !oldest.IsZero() {
		return "", best, i18n.NewError("fetch.too-early", "date", r.Translator.FormatDate(oldest.In(r.Before.Location())))
	}
	return "", best, cmp.Or(failure, format.ErrNoBackup)
}

// isPreferred reports whether s should be used instead of best, which may be zero. A complete snapshot
// comes before any incomplete one.
func isPreferred(s, best format.Snapshot) bool {
	if !best.Time.IsZero() && s.IsComplete() != best.IsComplete() {
		return s.IsComplete()
	}
	return !s.Time.Before(best.Time)
}

// listSnapshots returns the snapshots at a target, also those of which only the header's copy is left.
func (f *Fetcher) listSnapshots(ctx context.Context, target string) ([]format.Snapshot, error) {
	list, err := f.cfg.Backups.Snapshots(ctx, target)
	isHeaderDamaged := errors.Is(err, format.ErrDamaged) || len(list) > 0 && list[len(list)-1].NewerUnreadable > 0
	if !isHeaderDamaged {
		return list, err
	}
	source, keys, closeSource, err := f.cfg.Backups.OpenSource(ctx, target)
	if err != nil {
		return list, err
	}
	defer closeSource()
	return format.ListForRestore(ctx, source, keys.Codes()...)
}

func (f *Fetcher) fetch(ctx context.Context, r FetchRequest) error {
	if len(r.Items) > 0 {
		return f.fetchItems(ctx, r)
	}
	find := f.findSnapshot
	if r.Backup != "" {
		find = f.findSnapshotByID
	}
	target, snapshot, err := find(ctx, r)
	if err != nil {
		return err
	}
	return f.withBackup(ctx, r, target, snapshot, func(b *Backup) error {
		from, found, err := b.locate(ctx, r)
		if _, isRefusal := errors.AsType[*i18n.Error](err); isRefusal && !errors.Is(err, format.ErrSourceGone) && b.mayHide(found.space.ID) {
			return i18n.NewError("fetch.list-damaged.not-found")
		}
		if err != nil {
			return err
		}
		return f.copyBack(ctx, r, b, from, found)
	})
}

// withBackup calls fn with a snapshot of a target. The other targets supply what that one has lost.
func (f *Fetcher) withBackup(ctx context.Context, r FetchRequest, target string, snapshot format.Snapshot, fn func(*Backup) error) error {
	f.update(r.User, func(s *FetchState) { s.BackupTime = snapshot.Time })
	source, keys, closeSource, err := f.cfg.Backups.OpenSource(ctx, target)
	if err != nil {
		return err
	}
	defer closeSource()
	source, closeMirrors := f.cfg.Backups.WithMirrors(ctx, target, source)
	defer closeMirrors()
	snapshot.Keys = slices.Concat(snapshot.Keys, keys) // a replaced object may have a later key
	b, err := Open(ctx, source, snapshot, f.cfg.TempPath)
	if err != nil {
		return err
	}
	defer b.Close()
	b.ReadOnDemand(f.cache)
	f.update(r.User, func(s *FetchState) {
		s.BackupTime = b.Snapshot.Time
		s.IsIncomplete = s.IsIncomplete || !b.Snapshot.IsComplete()
		s.reading = b
	})
	defer f.update(r.User, func(s *FetchState) {
		s.Bytes += b.BytesRead()
		s.reading = nil
	})
	return fn(b)
}

// copyBack copies a file or folder into the user's folder for the date of its backup. If it meets damage
// to the list, it begins again, because the repaired list has other entries.
func (f *Fetcher) copyBack(ctx context.Context, r FetchRequest, b *Backup, from *space.FS, found located) error {
	var before backupapi.BackupFetch
	f.update(r.User, func(s *FetchState) { before = s.BackupFetch })
	wasWhole := b.damageOf(found.space.ID) == nil
	err := f.copyOnce(ctx, r, b, from, found)
	if !wasWhole || b.damageOf(found.space.ID) == nil {
		return err
	}
	f.update(r.User, func(s *FetchState) { s.BackupFetch = before })
	return f.copyOnce(ctx, r, b, from, found)
}

func (f *Fetcher) copyOnce(ctx context.Context, r FetchRequest, b *Backup, from *space.FS, found located) error {
	to, err := f.cfg.Spaces.PersonalSpace(r.User, r.User, false)
	if err != nil {
		return err
	}
	copies, copyCtx := errgroup.WithContext(ctx)
	copies.SetLimit(parallelFetches)
	c := fetchCopier{
		cfg:    &f.cfg,
		from:   from,
		to:     to,
		source: found.space,
		record: found.space.FindRecord(b.Spaces),
		copies: copies,
		update: func(change func(*FetchState)) { f.update(r.User, change) },
	}
	if c.withholds(ctx, found.Info) {
		return browse.ErrNotInBackup
	}
	// The time of day keeps two backups of one day apart.
	date := b.Snapshot.Time.In(r.Before.Location()).Format("2006-01-02 15.04")
	dir, err := c.createFolders(ctx, "/"+r.Translator.Translate("fetch.folder", "time", date), path.Dir(found.Path))
	if err != nil {
		return err
	}
	c.update(func(s *FetchState) {
		s.Folder = commonFolder(s.Folder, path.Join(dir, map[bool]string{true: found.Name}[found.IsDir]))
	})
	err = c.copy(copyCtx, found.Info, path.Join(dir, found.Name))
	if err = cmp.Or(copies.Wait(), err); err != nil {
		return err
	}
	return c.reportListDamage(b.damageOf(found.space.ID), found.Info)
}

// mayHide reports whether damage to a list can be the reason why something is not found in a space.
func (b *Backup) mayHide(space ident.ShardID) bool {
	return b.mayLackAccounts() || b.damageOf(space) != nil
}

// reportListDamage adds the files at or below src that a damaged list has cost. For a folder, it returns
// an error if it can name none, because the list may have lost files together with their names.
func (c fetchCopier) reportListDamage(damage *rebuild.ListDamage, src space.Info) error {
	if damage == nil {
		return nil
	}
	isNamed := false
	for _, file := range slices.Concat(damage.Lost, damage.Replaced) {
		if strings.HasPrefix("/"+file+"/", strings.TrimSuffix(src.Path, "/")+"/") {
			c.addMissing("/" + file)
			isNamed = true
		}
	}
	if src.IsDir && !isNamed {
		return i18n.NewError("fetch.list-damaged")
	}
	return nil
}

// located is a file or folder in a backup.
type located struct {
	space.Info
	space browse.OwnedSpace
}

// locate finds what a user has typed, whatever its case. If there is no such thing, the error lists
// the folders at the deepest level that exists.
func (b *Backup) locate(ctx context.Context, r FetchRequest) (files *space.FS, at located, err error) {
	i := slices.IndexFunc(b.Accounts, func(a circlestate.Account) bool { return a.ID == r.User })
	if i < 0 {
		return nil, at, i18n.NewError("fetch.no-account")
	}
	files, at.Info = b.Files(circlestate.Space{ID: b.Accounts[i].PersonalSpace}), space.Info{Path: "/", IsDir: true}
	at.space.ID = b.Accounts[i].PersonalSpace
	for depth, typed := range strings.FieldsFunc(r.Path, func(r rune) bool { return r == '/' || r == '\\' }) {
		list, err := files.List(ctx, at.Path)
		if err != nil {
			return nil, at, err
		}
		spaces := map[int]browse.OwnedSpace{} // by position in list
		if depth == 0 {
			for _, sp := range browse.OwnedSpaces(b.Accounts[i], b.Spaces)[1:] {
				spaces[len(list)] = sp
				list = append(list, space.Info{Name: sp.Title, IsDir: true})
			}
		}
		n := slices.IndexFunc(list, func(e space.Info) bool { return collation.FoldTyped(e.Name) == collation.FoldTyped(typed) })
		if sp, ok := spaces[n]; ok {
			files = b.Files(circlestate.Space{ID: sp.ID})
			at.space = sp
		} else if n >= 0 {
			at.Info = list[n]
		} else {
			return nil, at, notInBackup(r.Translator, typed, list)
		}
	}
	return files, at, nil
}

func notInBackup(tr *i18n.Translator, typed string, beside []space.Info) error {
	var names []string
	for _, e := range beside {
		if e.IsDir {
			names = append(names, e.Name)
		}
	}
	if len(names) == 0 {
		return i18n.NewError("fetch.not-found", "name", collation.DisplayName(typed))
	}
	shown := min(len(names), 30)
	return i18n.NewError("fetch.not-found.beside", "name", collation.DisplayName(typed), "folders", tr.FormatFileNames(names[:shown], len(names)-shown))
}
