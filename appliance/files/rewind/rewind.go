// Package rewind returns a folder or a whole space to its state at an earlier time, which the pages
// call "Go back in time". It also finds the bursts of changes that may call for that.
//
// The catalog plans a rewind. This package checks who may ask for one, and applies the plan with
// ordinary writes. It stores no progress, because a new plan contains only what is left to do.
package rewind

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/slots"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
	"redhen/raftnode/replica/outbox"
)

// MaxAge is how far back a rewind can go.
const MaxAge = time.Duration(catalog.RetentionPeriod) * time.Millisecond

// Errors with their own messages for users.
var (
	ErrFuture      = &space.CodedError{Cause: space.ErrLimitExceeded, Code: "rewind-future"}
	ErrTooOld      = &space.CodedError{Cause: space.ErrLimitExceeded, Code: "rewind-old"}
	ErrRunning     = &space.CodedError{Cause: space.ErrLocked, Code: "rewind-running"}
	ErrUnsupported = &space.CodedError{Cause: space.ErrNotFound, Code: "rewind-kind"}
	ErrNotManager  = &space.CodedError{Cause: space.ErrReadOnly, Code: "rewind-manager"}
	ErrNoDevice    = &space.CodedError{Cause: space.ErrNotFound, Code: "rewind-device"}
)

// Store is the storage of one space, without any access rules.
type Store interface {
	space.Store
	space.Availability
	PlanRewind(ctx context.Context, q catalog.RewindRequest, withSteps bool) (catalog.RewindPlan, error)
	Bursts(ctx context.Context, q catalog.RewindRequest) ([]catalog.Burst, error)
	Stats(ctx context.Context) (catalog.Stats, error)
	ReportRewoundFiles(user ident.AccountID, names []string, count int)
}

// Config holds the dependencies of a [Service]. All fields are required.
type Config struct {
	ViewCircleState circlestate.ViewerFunc
	OpenStore       func(ident.ShardID) Store
	// FindSharing returns those fields of a [catalog.Sharing] that say what others can read.
	FindSharing func(context.Context, circlestate.Space) (catalog.Sharing, error)
	// DescribeDevice describes to user the device with which author has made a change. The device's
	// ID may be empty.
	DescribeDevice func(v circlestate.View, user, author ident.AccountID, id catalog.DeviceID) Device
	// CalendarFolders are the top folders of a personal space that are rewound only on request.
	// ReactionFolders are those of an album that are never rewound.
	CalendarFolders, ReactionFolders []string
	// Now must be the clock that dates this box's writes.
	Now func() time.Time
}

// Service rewinds the spaces of a circle. It is safe for concurrent use.
type Service struct {
	cfg      Config
	planSlot chan struct{} // plans are made one at a time, which limits their memory

	mu      sync.Mutex // guards the fields below
	running map[ident.ShardID]bool
	watches map[ident.ShardID]*burstWatch
}

// New returns the service for cfg.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, planSlot: make(chan struct{}, 1), running: map[ident.ShardID]bool{}, watches: map[ident.ShardID]*burstWatch{}}
}

// Space is a personal space, an album or a shared folder that a user may rewind.
type Space struct {
	circlestate.Space
	service *Service
	store   Store
	user    ident.AccountID
	isAlbum bool
}

// Open returns the named space for a user, who must manage it. An empty user stands for the owner.
func (s *Service) Open(user ident.AccountID, name string) (sp Space, err error) {
	err = s.cfg.ViewCircleState(func(v circlestate.View) error {
		record, ok := v.SpaceByName(name)
		if !ok {
			return space.ErrNotFound
		}
		sp, err = s.open(v, record, cmp.Or(user, record.OwnerID))
		return err
	})
	return sp, err
}

func (s *Service) open(v circlestate.View, record circlestate.Space, user ident.AccountID) (Space, error) {
	switch right := record.PermissionOf(user); {
	case right == circlestate.PermissionNone || record.DeletedAt != 0:
		return Space{}, space.ErrNotFound
	case record.Site != nil || record.Bucket != nil:
		return Space{}, ErrUnsupported
	case right < circlestate.PermissionManage:
		return Space{}, ErrNotManager
	}
	return Space{record, s, s.cfg.OpenStore(record.ID), user, v.IsAlbum(record)}, nil
}

// Request describes a rewind.
type Request struct {
	// Path is the folder. "" and "/" are the whole space.
	Path string    `json:"path,omitempty"`
	To   time.Time `json:"to"`
	// PreviewedAt is the time of the preview. Whatever has changed since then is skipped.
	PreviewedAt       time.Time `json:"previewedAt,omitzero"`
	IncludesCalendars bool      `json:"calendars,omitempty"`
	// Device limits the rewind to the changes of one device. It is the ID of any device, or the name
	// of one of the user's app passwords.
	Device catalog.DeviceID `json:"device,omitempty"`
	// Reopen selects the withdrawals of access that are undone too. The others stay.
	Reopen catalog.Withdrawals `json:"reopen,omitzero"`
}

// Preview describes what a rewind would do.
type Preview struct {
	// Request carries the rewind out as it was previewed.
	Request Request `json:"request"`
	catalog.RewindEffects
	// HasChanges is false if the rewind would do nothing.
	HasChanges bool `json:"hasChanges"`
	// KnowsNames is false if renames, moves and properties since the requested time may be unknown.
	// They are then known from NamesKnownSince on. That is zero until all boxes are updated.
	KnowsNames      bool      `json:"knowsNames"`
	NamesKnownSince time.Time `json:"namesKnownSince,omitzero"`
	// OmitsCalendars reports that the folder has calendars or contacts, which stay as they are.
	OmitsCalendars bool `json:"omitsCalendars"`
	// Device describes the device of Request, if it has one.
	Device Device `json:"device,omitzero"`
	// OtherDevices lists the newer files and versions that the user's devices lose, unless Request
	// has a device. OtherPeople lists those that other users lose.
	OtherDevices []Loss `json:"otherDevices,omitempty"`
	OtherPeople  []Loss `json:"otherPeople,omitempty"`
	// TellsPeople reports that OtherPeople get a notice, which needs format level 5.
	TellsPeople bool `json:"tellsPeople,omitempty"`
}

// Result describes a rewind that has run.
type Result struct {
	// Preview is the plan that was applied. Skipped also lists the items whose writes were rejected,
	// which the other groups still count.
	Preview
	// Damaged lists the files and folders that keep their newer content, because earlier content is
	// lost or cannot be reached. The groups of Preview still count them.
	Damaged catalog.RewindGroup `json:"damaged,omitzero"`
	// Undo is the rewind that undoes this one.
	Undo Request `json:"undo,omitzero"`
	// ChangeCount is the number of planned changes, less the skipped and damaged items.
	ChangeCount int `json:"-"`
}

// query returns the catalog's request for a folder and a time.
func (sp Space) query(folder string, t time.Time, includesCalendars bool) (catalog.RewindRequest, error) {
	folder, err := space.Clean(folder)
	if err != nil {
		return catalog.RewindRequest{}, err
	}
	q := catalog.RewindRequest{Path: folder[1:], Time: t.UnixMilli()}
	if sp.isAlbum {
		q.ExcludedFolders = sp.service.cfg.ReactionFolders
	} else if !includesCalendars && folder == "/" {
		q.ExcludedFolders = sp.service.cfg.CalendarFolders
	}
	if top, _, _ := strings.Cut(q.Path, "/"); slices.ContainsFunc(q.ExcludedFolders, func(name string) bool { return strings.EqualFold(name, top) }) {
		return q, space.ErrNotFound
	}
	return q, nil
}

// Preview describes a rewind without changing anything.
func (sp Space) Preview(ctx context.Context, r Request) (Preview, error) {
	p, _, err := sp.plan(ctx, r, false)
	return p, err
}

func (sp Space) plan(ctx context.Context, r Request, withSteps bool) (Preview, []*catalog.RewindStep, error) {
	q, err := sp.query(r.Path, r.To, r.IncludesCalendars)
	switch age := sp.service.cfg.Now().Sub(r.To); {
	case err != nil:
		return Preview{}, nil, err
	case age < -time.Minute: // the time may come from a box whose clock is slightly ahead
		return Preview{}, nil, ErrFuture
	case age > MaxAge+time.Hour: // "30 days ago" must still be valid when the user confirms
		return Preview{}, nil, ErrTooOld
	case !r.PreviewedAt.IsZero():
		q.SkipChangedAfter = r.PreviewedAt.UnixMilli()
	}
	if r.Device, err = sp.findDevice(r.Device); err != nil {
		return Preview{}, nil, err
	}
	q.Device = r.Device
	if q.Sharing, err = sp.sharing(ctx, r.Reopen); err != nil {
		return Preview{}, nil, err
	}
	if err := slots.Acquire(ctx, sp.service.planSlot); err != nil {
		return Preview{}, nil, err
	}
	defer func() { <-sp.service.planSlot }()
	plan, err := sp.store.PlanRewind(ctx, q, withSteps)
	if r.Path = "/" + q.Path; r.PreviewedAt.IsZero() {
		r.PreviewedAt = time.UnixMilli(plan.PlannedAt)
	}
	p := Preview{Request: r, RewindEffects: plan.Effects, HasChanges: plan.StepCount > 0,
		KnowsNames: plan.HasHistory && plan.HistoryStart <= q.Time, OmitsCalendars: plan.HasExcludedFolders && !sp.isAlbum}
	if plan.HasHistory && !p.KnowsNames {
		p.NamesKnownSince = time.UnixMilli(plan.HistoryStart)
	}
	sp.describeWriters(&p, plan.Losses)
	return p, plan.Steps, space.MapStoreError(err)
}

// sharing returns what the catalog must know to keep the withdrawals that reopen does not select.
func (sp Space) sharing(ctx context.Context, reopen catalog.Withdrawals) (*catalog.Sharing, error) {
	root, err := sp.store.Stat(ctx, "")
	if err != nil {
		return nil, space.MapStoreError(err)
	}
	s, err := sp.service.cfg.FindSharing(ctx, sp.Space)
	s.User = sp.user
	s.Managers = managersOf(sp.Space)
	s.ConfirmedUntil = sp.service.dateIn(root, confirmedProp).UnixMilli()
	s.Reopen = reopen
	if sp.isAlbum {
		s.AlbumOwner = sp.OwnerID
	}
	return &s, err
}

// Rewind plans a rewind and applies it. It calls progress from time to time with the number of
// writes. After an error, a part of the rewind may have been applied, which [Result.Undo] undoes
// and the same request without PreviewedAt completes.
func (sp Space) Rewind(ctx context.Context, r Request, progress func(done, total int)) (res Result, err error) {
	if !sp.service.setRunning(sp.ID, true) {
		return res, ErrRunning
	}
	defer sp.service.setRunning(sp.ID, false)
	var steps []*catalog.RewindStep
	if res.Preview, steps, err = sp.plan(ctx, r, true); err != nil || len(steps) == 0 {
		return res, err
	}
	formerPlaces, err := sp.findFormerPlaces(ctx, r, steps)
	if err != nil {
		return res, err
	}
	res.Undo = res.Request
	// From format level 4 on, the catalog knows that the steps of a rewind withdraw nothing.
	res.Undo.Reopen = catalog.Withdrawals{Deleted: !res.KnowsNames && res.NamesKnownSince.IsZero()}
	res.Undo.To = sp.service.endMillisecond()
	if device := res.Request.Device; device != "" { // so that the same request can continue or undo the rewind
		ctx = outbox.WithDevice(ctx, func() catalog.DeviceID { return device })
	}
	sp.tellPeople(ctx, res.OtherPeople) // first, because an interrupted rewind would not find them again
	total := res.Restored.Count + res.Reverted.Count + res.Moved.Count + res.Updated.Count + res.Removed.Count + res.Skipped.Count
	err = sp.applySteps(ctx, steps, &res, progress)
	// The corrections also follow an error, because the next plan would not know what these steps have done.
	err = cmp.Or(err, sp.applyCorrections(ctx, steps, formerPlaces, &res.Damaged))
	res.ChangeCount = max(total-res.Skipped.Count-res.Damaged.Count, 0)
	res.Undo.PreviewedAt = sp.service.endMillisecond()
	if err == nil && res.Damaged.Count == 0 {
		sp.dismissIfUndone(ctx, res)
	}
	return res, err
}

// setRunning records whether a space is being rewound, and reports whether that is a change.
func (s *Service) setRunning(id ident.ShardID, running bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.running[id]
	s.running[id] = running
	return was != running
}

// endMillisecond returns a time that lies between the dates of this box's earlier and later writes.
func (s *Service) endMillisecond() time.Time {
	t := s.cfg.Now().Truncate(time.Millisecond)
	time.Sleep(time.Millisecond)
	return t
}

// stepsPerBatch is how many steps lie between two checks of the user's permission.
const stepsPerBatch = 8 * space.MaxConcurrentWrites

// applySteps applies the steps phase by phase. If the write for an item is rejected, the item is
// added to res.Skipped and its later steps are left out. The same goes for res.Damaged if its earlier
// content is missing, except that a photo is still hidden again.
func (sp Space) applySteps(ctx context.Context, steps []*catalog.RewindStep, res *Result, progress func(done, total int)) error {
	failed, hasFailedMove := map[catalog.NodeID]bool{}, false
	lacksContent := map[catalog.NodeID]bool{}
	omit := func(s *catalog.RewindStep) bool {
		if lacksContent[s.Node] && s.Kind == catalog.SetProps {
			return !visibility.IsConcealed(s.DeadProps)
		}
		return failed[s.Node] || (hasFailedMove && s.NeedsAllMoves())
	}
	for done := 0; done < len(steps); {
		progress(done, len(steps))
		batch := steps[done:min(done+stepsPerBatch, len(steps))]
		if end := slices.IndexFunc(batch, func(s *catalog.RewindStep) bool { return s.Phase != batch[0].Phase }); end >= 0 {
			batch = batch[:end]
		}
		results, err := sp.applyBatch(ctx, batch, omit)
		if err != nil {
			return err
		}
		for i, s := range batch {
			if !results[i].isApplied && !failed[s.Node] {
				failed[s.Node], hasFailedMove = true, hasFailedMove || s.EmptiesDir()
				group := &res.Skipped
				if results[i].isContentMissing {
					group = &res.Damaged
					lacksContent[s.Node] = true
				}
				group.Add(1, func() string { return sp.pathOf(ctx, s) })
			}
		}
		done += len(batch)
	}
	progress(len(steps), len(steps))
	return nil
}

// stepResult says whether a step took effect, or was left out because the earlier content is missing.
type stepResult struct{ isApplied, isContentMissing bool }

// applyBatch applies independent steps concurrently, and returns the result of each.
func (sp Space) applyBatch(ctx context.Context, batch []*catalog.RewindStep, omit func(*catalog.RewindStep) bool) ([]stepResult, error) {
	if _, err := sp.service.Open(sp.user, sp.Name); err != nil {
		return nil, err
	}
	results := make([]stepResult, len(batch))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(space.MaxConcurrentWrites)
	for i, s := range batch {
		group.Go(func() error {
			if ctx.Err() != nil || omit(s) {
				return ctx.Err()
			}
			isApplied, err := sp.applyStep(ctx, s)
			if errors.Is(err, errContentMissing) {
				results[i].isContentMissing = true
				return nil
			}
			results[i].isApplied = isApplied
			return err
		})
	}
	return results, group.Wait()
}

// pathOf returns the current path of a step's node, or its name if it is not live.
func (sp Space) pathOf(ctx context.Context, s *catalog.RewindStep) string {
	found, _ := sp.store.Locate(ctx, s.Node[:])
	return cmp.Or(found.Path, s.Name)
}
