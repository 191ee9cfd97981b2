package rewind

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// NoticeThreshold is the largest number of files that a burst can change without a notice.
	NoticeThreshold = 500
	// minNoticeFiles is the smallest burst that can raise a notice; see [Burst.isSuspicious].
	minNoticeFiles = 20
	// trashWatchPeriod is how long after a burst a space is checked even if its tree stays the same,
	// because emptying the trash does not change the tree.
	trashWatchPeriod = time.Hour
	// noticePeriod is how long a notice lasts if nobody dismisses it.
	noticePeriod = 14 * 24 * time.Hour
	// dismissedProp is a property of a space's root. It holds the date, in Unix milliseconds, up to
	// which changes raise no notice.
	dismissedProp = "redhen:bursts-dismissed"
	// undonePropPrefix, followed by the ID of a device, is like dismissedProp for that device alone.
	undonePropPrefix = "redhen:bursts-undone:"
	// confirmedProp holds the date at which a user last said that the changes were on purpose.
	confirmedProp = "redhen:bursts-confirmed"
	// checkTimeout limits one check of a space.
	checkTimeout = time.Minute
	// checkPauseFactor is how many times as long as a check took the next one waits at least.
	checkPauseFactor = 20
)

// Burst is one device's run of overwrites, renames and deletions without a pause of five minutes.
type Burst struct {
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
	FileCount   int       `json:"files"`
	IsRewind    bool      `json:"isRewind"`        // an earlier rewind made the changes
	Device      Device    `json:"device,omitzero"` // zero if the device is not recorded
	Folder      string    `json:"-"`               // the deepest folder that has all changes; "" is the root
	hiddenCount int       // how many of the files were emptied from the trash
}

// isSuspicious reports whether the burst calls for a notice in a space that now has spaceFiles
// files: it is large, it hit a third of the space, or its files were also emptied from the trash.
func (b Burst) isSuspicious(spaceFiles int64) bool {
	return b.FileCount > NoticeThreshold || b.FileCount >= minNoticeFiles && 3*int64(b.FileCount) >= spaceFiles || b.hiddenCount >= minNoticeFiles
}

// Before returns the time to which a rewind must go to undo the burst.
func (b Burst) Before() time.Time { return b.Start.Add(-time.Millisecond) }

// Undo returns the rewind that undoes the burst and as little else as possible: the changes of its
// device or, if that is not recorded, the changes in its folder.
func (b Burst) Undo() Request {
	if b.Device.ID == "" {
		return Request{Path: "/" + b.Folder, To: b.Before()}
	}
	return Request{Path: "/", To: b.Before(), Device: b.Device.ID}
}

// Bursts returns the newest and the largest bursts in a folder, newest first.
func (sp Space) Bursts(ctx context.Context, folder string) ([]Burst, error) {
	return sp.burstsSince(ctx, folder, sp.service.cfg.Now().Add(-MaxAge))
}

// nameableFolder returns the folder of a burst, or its parent if the owner of an album may have
// deleted it. The other managers must not learn its name then.
func (sp Space) nameableFolder(ctx context.Context, folder string) string {
	if !sp.isAlbum || len(managersOf(sp.Space)) < 2 {
		return folder
	}
	if _, err := sp.store.Stat(ctx, folder); err == nil {
		return folder
	}
	parent, _ := space.Split("/" + folder)
	return parent[1:]
}

func (sp Space) burstsSince(ctx context.Context, folder string, since time.Time) ([]Burst, error) {
	q, err := sp.query(folder, since, false)
	if err != nil {
		return nil, err
	}
	found, err := sp.store.Bursts(ctx, q)
	list := []Burst{}
	for _, b := range found {
		list = append(list, Burst{
			Start:       time.UnixMilli(b.Start),
			End:         time.UnixMilli(b.End),
			FileCount:   b.FileCount,
			IsRewind:    b.IsRewind,
			Device:      sp.describeDevice(cmp.Or(b.Author, sp.user), b.Device),
			Folder:      sp.nameableFolder(ctx, b.Folder),
			hiddenCount: b.HiddenCount,
		})
	}
	return list, space.MapStoreError(err)
}

// Notice reports the earliest suspicious burst that nobody has dismissed.
type Notice struct {
	Space circlestate.Space
	Burst
	// OfOtherDevice is the earliest suspicious burst of a device other than that of Burst, or zero.
	OfOtherDevice Burst
	// Later lists the suspicious bursts after Burst, oldest first.
	Later []Burst
}

// burstWatch caches the notice of one space. Service.mu guards it.
type burstWatch struct {
	bursts    []Burst        // the suspicious ones, oldest first; some may have expired since
	digest    catalog.Digest // of the root, when bursts were found; zero forces the next check
	checkedAt time.Time      // when the last check started
	pause     time.Duration  // least time from checkedAt to the next check
}

// notice returns the notice about the bursts that have not expired, without its space. It returns false
// if there is none, and for a nil w.
func (w *burstWatch) notice(now time.Time) (Notice, bool) {
	if w == nil {
		return Notice{}, false
	}
	current := slices.DeleteFunc(slices.Clone(w.bursts), func(b Burst) bool { return now.Sub(b.End) >= noticePeriod })
	if len(current) == 0 {
		return Notice{}, false
	}
	n := Notice{Burst: current[0], Later: current[1:]}
	if i := slices.IndexFunc(current, func(b Burst) bool { return b.Device != n.Device }); i >= 0 {
		n.OfOtherDevice = current[i]
	}
	return n, true
}

// Notices returns the notices of the spaces that a user manages, or of all spaces if user is empty.
// It checks the spaces whose last check is older than maxAge. A check continues after ctx has ended,
// and a later call returns its result.
func (s *Service) Notices(ctx context.Context, user ident.AccountID, maxAge time.Duration) (list []Notice) {
	var spaces []Space
	circlestate.Inspect(s.cfg.ViewCircleState, func(v circlestate.View) {
		mayHaveNotice := func(sp circlestate.Space) bool {
			return sp.PermissionOf(cmp.Or(user, sp.OwnerID)) >= circlestate.PermissionManage && !s.isQuiet(sp.ID, maxAge)
		}
		for _, record := range v.SpacesWhere(mayHaveNotice) {
			if sp, err := s.open(v, record, cmp.Or(user, record.OwnerID)); err == nil {
				spaces = append(spaces, sp)
			}
		}
	})
	var checks []<-chan struct{}
	for _, sp := range spaces {
		checks = append(checks, sp.startCheck(ctx, maxAge))
	}
	for i, sp := range spaces {
		select {
		case <-checks[i]:
		case <-ctx.Done():
		}
		s.mu.Lock()
		if n, ok := s.watches[sp.ID].notice(s.cfg.Now()); ok {
			n.Space = sp.Space
			list = append(list, n)
		}
		s.mu.Unlock()
	}
	return list
}

// isQuiet reports whether the last check of a space has found no burst, and the next is not due.
func (s *Service) isQuiet(id ident.ShardID, maxAge time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watches[id]
	return w != nil && len(w.bursts) == 0 && !w.isDue(maxAge)
}

func (w *burstWatch) isDue(maxAge time.Duration) bool {
	return time.Since(w.checkedAt) >= max(maxAge, w.pause)
}

// startCheck starts a check of the space if one is due. The channel is closed when it has ended.
func (sp Space) startCheck(ctx context.Context, maxAge time.Duration) <-chan struct{} {
	s, done := sp.service, make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[sp.ID] == nil {
		s.watches[sp.ID] = &burstWatch{}
	}
	w := s.watches[sp.ID]
	if !w.isDue(maxAge) {
		close(done)
		return done
	}
	w.checkedAt, w.pause = time.Now(), checkTimeout
	go func(next burstWatch) { // ends with its timeout
		defer close(done)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), checkTimeout)
		defer cancel()
		sp.check(ctx, &next)
		next.pause = checkPauseFactor * time.Since(next.checkedAt)
		s.mu.Lock()
		defer s.mu.Unlock()
		*w = next
	}(*w)
	return done
}

// check updates w if the space has changed. It leaves w as it is while the space cannot be read.
func (sp Space) check(ctx context.Context, w *burstWatch) {
	root, err := sp.store.Stat(ctx, "")
	if err != nil || root.SubtreeDigest == w.digest {
		return
	}
	bursts, mayGrow, err := sp.suspiciousBursts(ctx, root)
	if err != nil {
		return
	}
	for i, b := range bursts {
		bursts[i].Device = Device{ID: b.Device.ID} // the description was made for one of several managers
	}
	w.bursts = bursts
	w.digest = root.SubtreeDigest
	if mayGrow {
		w.digest = catalog.Digest{}
	}
}

// suspiciousBursts returns the bursts that call for a notice, oldest first. mayGrow reports that
// emptying the trash could add one.
func (sp Space) suspiciousBursts(ctx context.Context, root catalog.Entry) (list []Burst, mayGrow bool, _ error) {
	bursts, err := sp.burstsSince(ctx, "/", sp.service.dateIn(root, dismissedProp))
	if err != nil {
		return nil, false, err
	}
	stats, err := sp.store.Stats(ctx)
	if err != nil {
		return nil, false, err
	}
	for _, b := range slices.Backward(bursts) {
		switch age := sp.service.cfg.Now().Sub(b.End); {
		case b.IsRewind || age >= noticePeriod:
		case !b.End.After(sp.service.dateIn(root, undonePropPrefix+string(b.Device.ID))):
		case b.isSuspicious(stats.FileCount):
			list = append(list, b)
		case b.FileCount >= minNoticeFiles && age < trashWatchPeriod:
			mayGrow = true
		}
	}
	return list, mayGrow, nil
}

// dateIn returns the date in a property of the root. It returns the earliest time of a rewind
// instead of a date that is missing, earlier than that, or in the future.
func (s *Service) dateIn(root catalog.Entry, prop string) time.Time {
	now := s.cfg.Now()
	ms, err := strconv.ParseInt(string(root.DeadProps[prop]), 10, 64)
	if t := time.UnixMilli(ms); err == nil && t.After(now.Add(-MaxAge)) && t.Before(now.Add(time.Hour)) {
		return t
	}
	return now.Add(-MaxAge)
}

// Dismiss ends the space's notice at every house. Further changes can raise a new one.
func (sp Space) Dismiss(ctx context.Context) error {
	return sp.storeDate(ctx, sp.service.endMillisecond(), dismissedProp, confirmedProp)
}

// dismissIfUndone ends the notice about a burst that a rewind has undone. Below format level 4, the
// writes of the rewind itself look like a burst too.
func (sp Space) dismissIfUndone(ctx context.Context, r Result) {
	root, err := sp.store.Stat(ctx, "")
	if err != nil {
		return // the rewind has succeeded, and the user can still dismiss the notice
	}
	bursts, _, _ := sp.suspiciousBursts(ctx, root)
	prop := dismissedProp
	if device := r.Request.Device; device != "" {
		prop = undonePropPrefix + string(device)
		bursts = slices.DeleteFunc(bursts, func(b Burst) bool { return b.Device.ID != device })
	}
	isCovered := func(b Burst) bool { return space.IsWithin("/"+b.Folder, r.Request.Path) }
	if len(bursts) == 0 || !bursts[0].End.After(r.Request.To) {
		return
	}
	if !isCovered(bursts[0]) && r.ChangeCount < max(minNoticeFiles, min(bursts[0].FileCount, NoticeThreshold+1)) {
		return
	}
	until := r.Undo.PreviewedAt
	if i := slices.IndexFunc(bursts[1:], func(b Burst) bool { return !isCovered(b) }); i >= 0 {
		until = bursts[1+i].Before() // that burst gets its notice next
	}
	_ = sp.storeDate(ctx, until, prop) // the user can still dismiss the notice
}

// storeDate stores a date in properties of the root, and deletes the expired ones of devices.
func (sp Space) storeDate(ctx context.Context, t time.Time, props ...string) error {
	root, err := sp.store.Stat(ctx, "")
	if err != nil {
		return space.MapStoreError(err)
	}
	op := catalog.Op{Kind: catalog.SetProps, ChangedProps: props, DeadProps: map[string][]byte{}}
	for name, value := range root.DeadProps { // format level 1 replaces all properties
		if strings.HasPrefix(name, undonePropPrefix) && t.Sub(sp.service.dateIn(root, name)) > noticePeriod {
			op.ChangedProps = append(op.ChangedProps, name)
		} else {
			op.DeadProps[name] = value
		}
	}
	for _, name := range props {
		op.DeadProps[name] = strconv.AppendInt(nil, t.UnixMilli(), 10)
	}
	out, _, err := sp.store.Write(ctx, sp.user, op, 0)
	if err == nil && out.Status == catalog.Locked {
		return space.ErrLocked
	}
	sp.service.mu.Lock()
	defer sp.service.mu.Unlock()
	delete(sp.service.watches, sp.ID)
	return space.MapStoreError(err)
}

// Managers returns the users who may rewind the space, and who therefore get the notice.
func (n Notice) Managers() []ident.AccountID { return managersOf(n.Space) }

func managersOf(sp circlestate.Space) []ident.AccountID {
	list := []ident.AccountID{sp.OwnerID}
	for _, m := range sp.Members {
		if m.Permission == circlestate.PermissionManage {
			list = append(list, m.Account)
		}
	}
	return list
}
