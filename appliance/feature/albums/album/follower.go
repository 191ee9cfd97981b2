package album

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

const (
	// leaderCheckInterval is how often a box checks whether it has become the leader of a space.
	leaderCheckInterval = 15 * time.Second
	// minPassPause is the shortest time between two passes. After a slow pass, the pause is
	// passPauseFactor times as long as the pass, so that an import does not keep the processor busy.
	minPassPause, passPauseFactor = 200 * time.Millisecond, 4
	// maxRetryDelay limits the growing delay before an unreachable album is tried again.
	maxRetryDelay = 2 * time.Minute
	// recheckDelay is the time from a change until one further pass. That pass finds the copies that
	// were being written during the change, in albums of whose changes this box is not told.
	recheckDelay = 30 * time.Second
	// otherAlbumsInterval limits how often a user's changes make a pass look into the albums that had no
	// file of theirs, and to which they cannot add. A history merge can bring such a file back. It is also
	// how often an album without a local replica is polled while its trash has a folder.
	otherAlbumsInterval = 5 * time.Minute
)

// Replica tells a [Follower] what this box knows of a space. It is implemented by [raftnode.Space].
type Replica interface {
	IsLeader() bool
	Partitioned() bool
	HasApplied(catalog.WriteID) bool
	PlanRewind(ctx context.Context, q catalog.RewindRequest, withSteps bool) (catalog.RewindPlan, error)
	TrashedContent(catalog.NodeID) (manifest.Content, bool)
	EstimatePurge(context.Context, []catalog.NodeID) ([]manifest.Fingerprint, int64, error)
}

// Follower passes deletions, restores, hiding, captions, dates and rotations from users' own files
// to their copies in albums. It compares states, so it does not matter which frontend made a change,
// or whether the box was running then. DESIGN.md has the rules. All fields are required.
type Follower struct {
	Albums        Albums
	Box           ident.BoxID
	Replica       func(ident.ShardID) Replica
	CircleChanged func() <-chan struct{}
	Now           func() time.Time
	Logger        *slog.Logger
}

// Run follows the spaces of which this box has a replica until ctx is done.
func (f Follower) Run(ctx context.Context) error {
	type task struct {
		cancel context.CancelFunc
		done   chan struct{}
	}
	tasks := map[ident.AccountID]task{}
	for {
		changed := f.CircleChanged()
		owners := f.localOwners()
		for id, t := range tasks {
			if _, ok := owners[id]; !ok || ctx.Err() != nil {
				t.cancel()
				<-t.done
				delete(tasks, id)
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		for id, own := range owners {
			if _, ok := tasks[id]; !ok {
				taskCtx, cancel := context.WithCancel(ctx)
				t := task{cancel, make(chan struct{})}
				tasks[id] = t
				go func() {
					defer close(t.done)
					(&ownerFollower{Follower: f, owner: id, ownSpace: own, own: space.New(f.Albums.fullViewConfig(own, id))}).run(taskCtx)
				}()
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// localOwners returns the own spaces of which this box has a replica, by account. It returns none
// below [FollowMinFormatLevel].
func (f Follower) localOwners() map[ident.AccountID]circlestate.Space {
	owners := map[ident.AccountID]circlestate.Space{}
	circlestate.Inspect(f.Albums.CircleState, func(v circlestate.View) {
		for _, acc := range v.Accounts() {
			placement, _ := v.Placement(acc.PersonalSpace)
			for _, r := range placement.Replicas {
				if r.Box == f.Box && !acc.IsRemoved && v.FormatLevel() >= FollowMinFormatLevel {
					owners[acc.ID], _ = v.Space(acc.PersonalSpace)
				}
			}
		}
	})
	return owners
}

// ownerFollower follows the originals of one user.
type ownerFollower struct {
	Follower
	owner     ident.AccountID
	ownSpace  circlestate.Space
	own       *space.FS
	startedAt time.Time
	albums    map[ident.ShardID]*albumIndex
	// See otherAlbumsInterval. othersDigest is that of the own space when those albums were all read.
	othersVisitedAt time.Time
	othersDigest    catalog.Digest
}

// role says what a box may pass on for a space.
type role uint8

const (
	roleNone        role = iota
	rolePartitioned      // the space has no leader here, so the box hides copies but changes nothing else
	roleLeader
)

func (f *ownerFollower) role() role {
	switch r := f.Replica(f.ownSpace.ID); {
	case r.Partitioned():
		return rolePartitioned
	case r.IsLeader():
		return roleLeader
	}
	return roleNone
}

func (f *ownerFollower) run(ctx context.Context) {
	f.startedAt = f.Now()
	retryDelay, wasChanged := time.Second, true
	for ctx.Err() == nil {
		role, start, wake := f.role(), time.Now(), []<-chan struct{}{f.CircleChanged(), f.own.Changed()}
		p := &followPass{ownerFollower: f, onlyHides: role == rolePartitioned, folders: map[string]*originalsFolder{}}
		var err error
		if role != roleNone {
			err = p.run(ctx)
		}
		delay := time.Duration(0)
		switch {
		case err != nil && ctx.Err() == nil:
			f.Logger.Debug("cannot update the copies in albums", "space", f.ownSpace.ID, "err", err)
			delay, retryDelay = retryDelay, min(2*retryDelay, maxRetryDelay)
		case wasChanged && len(f.albums) > 0 || p.needsLaterPass:
			delay, retryDelay = recheckDelay, time.Second
		case p.needsPoll:
			delay, retryDelay = otherAlbumsInterval, time.Second
		}
		select {
		case <-time.After(min(max(minPassPause, passPauseFactor*time.Since(start)), leaderCheckInterval)):
		case <-ctx.Done():
		}
		wasChanged = f.wait(ctx, role, append(wake, p.albumChanges...), delay)
	}
}

// wait returns true when a channel is closed, ctx is done or the box no longer has the given role. It
// returns false after delay, unless that is zero.
func (f *ownerFollower) wait(ctx context.Context, current role, channels []<-chan struct{}, delay time.Duration) bool {
	ticker := time.NewTicker(leaderCheckInterval)
	defer ticker.Stop()
	var timeout <-chan time.Time
	if delay > 0 {
		timeout = time.After(delay)
	}
	receive := func(c any) reflect.SelectCase {
		return reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(c)}
	}
	cases := []reflect.SelectCase{receive(ticker.C), receive(timeout), receive(ctx.Done())}
	for _, c := range channels {
		cases = append(cases, receive(c))
	}
	for {
		if i, _, _ := reflect.Select(cases); i > 0 || f.role() != current {
			return i != 1
		}
	}
}

// activeAlbumsKey is the key under which activeAlbums is derived. All followers share the list.
type activeAlbumsKey struct{}

func activeAlbums(v circlestate.View) []circlestate.Space {
	return slices.DeleteFunc(v.Spaces(), func(sp circlestate.Space) bool { return !v.IsAlbum(sp) || sp.DeletedAt != 0 })
}

// run compares the owner's copies in all albums with their originals. An album that fails does not
// stop the others.
func (p *followPass) run(ctx context.Context) error {
	var spaces []circlestate.Space
	err := p.Albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		spaces = circlestate.Derive(v, activeAlbumsKey{}, activeAlbums)
		return nil
	})
	if err != nil {
		return err
	}
	root, _ := p.own.Stat(ctx, "/") // after an error, the pass fails at the first original
	additions := AdditionsIn(root)
	p.trackAlbums(spaces)
	var errs []error
	var others []int // indexes into spaces
	for i, sp := range spaces {
		index := p.albums[sp.ID]
		if index.isIrrelevant && !index.couldGetPhotos && !p.mayGetPhotos(sp, additions) {
			others = append(others, i)
		} else {
			errs = append(errs, p.visitAlbum(ctx, sp, additions))
		}
	}
	if len(others) == 0 || root.DirDigest == p.othersDigest {
		return errors.Join(errs...)
	}
	if p.Now().Sub(p.othersVisitedAt).Abs() < otherAlbumsInterval {
		p.needsLaterPass = true
		return errors.Join(errs...)
	}
	p.othersVisitedAt = p.Now()
	for _, i := range others {
		errs = append(errs, p.visitAlbum(ctx, spaces[i], additions))
	}
	err = errors.Join(errs...)
	if err == nil && !p.onlyHides {
		p.othersDigest = root.DirDigest
	}
	return err
}

// mayGetPhotos reports whether the owner or somebody else can put the owner's photos into an album.
func (p *followPass) mayGetPhotos(sp circlestate.Space, additions []Addition) bool {
	if sp.PermissionOf(p.owner) >= circlestate.PermissionAdd {
		return true
	}
	return slices.ContainsFunc(additions, func(a Addition) bool { return a.Album == sp.ID })
}

// visitAlbum updates the owner's copies in one album, and the album's index.
func (p *followPass) visitAlbum(ctx context.Context, sp circlestate.Space, additions []Addition) error {
	if p.onlyHides && !p.Replica(sp.ID).Partitioned() {
		return nil
	}
	index := p.albums[sp.ID]
	err := p.followAlbum(ctx, sp, index)
	if err == nil {
		index.couldGetPhotos = p.mayGetPhotos(sp, additions)
	}
	if p.isUnrecordedFormerAlbum(sp, index, additions) {
		err = errors.Join(err, p.recordFormerAlbum(ctx, sp.ID))
	}
	if index.isIrrelevant && !index.couldGetPhotos { // that is true of most users and albums
		*index = albumIndex{isIrrelevant: true, digest: index.digest}
	}
	return err
}

// trackAlbums gives each of the albums an index, and drops the indexes of all others.
func (f *ownerFollower) trackAlbums(spaces []circlestate.Space) {
	tracked := 0
	for i := range spaces {
		if f.albums[spaces[i].ID] != nil {
			tracked++
		}
	}
	if tracked == len(spaces) && tracked == len(f.albums) {
		return
	}
	earlier := f.albums
	f.albums = make(map[ident.ShardID]*albumIndex, len(spaces))
	for i := range spaces {
		f.albums[spaces[i].ID] = cmp.Or(earlier[spaces[i].ID], &albumIndex{})
	}
}

// isUnrecordedFormerAlbum reports whether recordFormerAlbum must be called for an album.
func (p *followPass) isUnrecordedFormerAlbum(sp circlestate.Space, index *albumIndex, additions []Addition) bool {
	// The owner must be offered to take back the photos that they can no longer remove.
	if index.hasOwnPhotos && !canRemoveOwnFiles(sp, p.owner) {
		return !slices.ContainsFunc(additions, func(a Addition) bool { return a.Album == sp.ID && a.AddedBy == p.owner })
	}
	// The owner must be warned before a deletion takes a copy from the members.
	if len(index.copies) > 0 && sp.PermissionOf(p.owner) == circlestate.PermissionNone {
		return !slices.ContainsFunc(additions, func(a Addition) bool { return a.Album == sp.ID })
	}
	return false
}

// recordFormerAlbum records that an album still has files of the owner, although the owner can no
// longer add to it. [Albums.ListWithCopiesOf] would not find the album otherwise.
func (p *followPass) recordFormerAlbum(ctx context.Context, album ident.ShardID) error {
	if p.onlyHides || !p.Albums.CanAddOthersPhotos() {
		return nil
	}
	return p.Albums.recordAddition(ctx, p.owner, Addition{Album: album, AddedBy: p.owner})
}
