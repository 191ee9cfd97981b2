package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

const (
	// maxRounds limits how often a space is read again because chunks were collected meanwhile.
	maxRounds = 8
	// uploadsPerListing is how many times as long as the lists have taken a pass uploads at least, unless
	// the target has no backup yet. It limits the cost of the incomplete snapshots of a large circle.
	uploadsPerListing = 5
)

// errMayNotFit ends a pass that has more to send than the target has room for without deleting anything.
var errMayNotFit = errors.New("the backup may not fit")

// pass writes one snapshot: first the lists, and then the files, the newest first.
type pass struct {
	*Config
	writer  *format.Writer
	reader  *format.Reader
	earlier []format.Snapshot // including the incomplete ones

	lists       spaceLists // is updated
	versions    map[ident.ShardID]spaceVersion
	trustsLists bool          // a list whose version is current is not read again
	budget      time.Duration // for sending files, after which the snapshot is incomplete; 0 means no limit
	maxBytes    int64         // see [errMayNotFit]; 0 means no limit

	awaitsRestore bool // a chunk that the circle lacks makes the snapshot incomplete

	level      uint64
	deadline   time.Time               // zero without a budget
	planned    *format.NameSet         // the fingerprints of the contents so far
	chunkBytes map[ident.ShardID]int64 // of the contents that are not copies

	isOutOfTime   bool
	offlineSpaces int
}

// save uploads each space and then the circle state, so that the latter knows whatever the spaces
// refer to. It returns what the caller must commit.
func (p *pass) save(ctx context.Context) (s format.Snapshot, index format.Index, err error) {
	s = format.Snapshot{Sequence: nextSequence(p.earlier), Time: p.Now(), IsPartitioned: p.Node.Partitioned()}
	var spaces []ident.ShardID
	err = p.Node.ViewCircleState(func(v circlestate.View) error {
		for _, space := range spacesToBackUp(v) {
			spaces = append(spaces, space.ID)
		}
		p.level = v.FormatLevel()
		return v.Err()
	})
	if err != nil {
		return s, index, err
	}
	for id := range p.lists {
		if !slices.Contains(spaces, id) {
			p.lists.set(id, nil)
		}
	}
	if s.Missing, err = p.saveSpaces(ctx, spaces); err != nil {
		return s, index, err
	}
	index = format.Index{Spaces: map[ident.ShardID]format.Stream{}, Unreadable: map[ident.ShardID][]string{}}
	circle := p.newStagedState()
	defer circle.close()
	err = p.Node.ViewState(ctx, ident.CircleShard, func(r kv.Reader) (err error) {
		v := new(circlestate.StateMachine).View(r)
		s.Circle, s.CircleName, s.FormatLevel = v.Roster().Circle(), v.Roster().Name(), v.FormatLevel()
		for _, space := range v.Spaces() { // without those that were purged meanwhile
			p.addSpace(&s, index, space.ID)
		}
		if s.Restore, err = p.RestoreMaterial(r); err == nil {
			err = circle.read(ctx, r.Scan(nil, nil), nil)
		}
		return cmp.Or(err, v.Err())
	})
	if err == nil {
		index.Circle, err = circle.upload()
	}
	s.IsPartitioned = s.IsPartitioned || p.Node.Partitioned()
	return s, index, err
}

// nextSequence returns a number above those of all snapshots, also of the unreadable ones.
func nextSequence(earlier []format.Snapshot) uint64 {
	if len(earlier) == 0 {
		return 1
	}
	unreadable := earlier[format.DefaultIndex(earlier)].NewerUnreadable
	return earlier[len(earlier)-1].Sequence + uint64(unreadable) + 1
}

// spacesToBackUp omits the spaces that have stayed with the other side of a split.
func spacesToBackUp(v circlestate.View) []circlestate.Space {
	return slices.DeleteFunc(v.Spaces(), func(s circlestate.Space) bool { return len(v.SpaceHoldersOnOtherSide(s.ID)) > 0 })
}

func (p *pass) addSpace(s *format.Snapshot, index format.Index, id ident.ShardID) {
	list := p.lists[id]
	if list == nil {
		return
	}
	s.Bytes += list.contents.inlineBytes() + p.chunkBytes[id]
	if list.state != nil {
		index.Spaces[id] = list.state
	}
	unreadable := list.unreadable
	if list.isOffline {
		p.offlineSpaces++
		s.UnreadableFiles += len(list.missed)
		unreadable = slices.Concat([]string{"/"}, unreadable)
	} else {
		s.UnreadableFiles += max(len(unreadable), len(list.missed)) // old versions have no path
	}
	if len(unreadable) > 0 {
		index.Unreadable[id] = unreadable
	}
}

// saveSpaces saves the states of the spaces with their chunks, and returns what it has left out.
func (p *pass) saveSpaces(ctx context.Context, spaces []ident.ShardID) (missing format.Missing, _ error) {
	began := time.Now()
	for _, id := range spaces {
		if err := p.updateList(ctx, id); err != nil {
			return missing, err
		}
	}
	p.planned = new(format.NameSet)
	p.chunkBytes = map[ident.ShardID]int64{}
	isWaiting := false
	for round, stale := 1, spaces; len(stale) > 0; round++ {
		plan, err := p.plan(ctx, stale)
		if err != nil {
			return missing, err
		}
		if round == 1 && p.maxBytes > 0 && plan.bytes > p.maxBytes {
			return missing, errMayNotFit
		}
		if round == 1 {
			p.setDeadline(time.Since(began))
		}
		result, err := p.upload(ctx, plan)
		if err != nil {
			return missing, err
		}
		isWaiting = isWaiting || result.isWaiting
		if result.isOutOfTime {
			p.isOutOfTime = true
			break
		}
		if stale, err = p.confirmMissed(ctx, stale, result, round < maxRounds); err != nil {
			return missing, err
		}
	}
	p.planned = nil
	if !isWaiting && !p.isOutOfTime {
		return missing, nil
	}
	seen := new(format.NameSet)
	for _, id := range spaces {
		if err := p.countMissing(ctx, id, seen, &missing); err != nil {
			return missing, err
		}
	}
	// The contents that are left may all have been unreadable before, which the next pass has to try again.
	if p.isOutOfTime {
		missing.Files = max(missing.Files, 1)
	}
	return missing, nil
}

func (p *pass) setDeadline(listingTime time.Duration) {
	if p.budget == 0 {
		return
	}
	budget := p.budget
	if len(p.earlier) > 0 {
		budget = max(budget, uploadsPerListing*listingTime)
	}
	p.deadline = time.Now().Add(budget)
}

// confirmMissed notes the contents that a round could not read, and returns the spaces that need another
// round. A chunk may be missing because it was collected after the state was copied, so a file counts as
// unreadable only if a fresh state still needs it.
func (p *pass) confirmMissed(ctx context.Context, spaces []ident.ShardID, result uploadResult, mayRepeat bool) (stale []ident.ShardID, _ error) {
	for _, id := range spaces {
		list, missed := p.lists[id], result.missed[id]
		switch {
		case list.isOffline:
			list.missed = missed
		case len(missed) == 0:
			list.missed = nil
			list.unreadable = nil
		case maps.Equal(missed, list.missed):
		case mayRepeat:
			if err := p.copyList(ctx, id, missed); err != nil {
				return nil, err
			}
			stale = append(stale, id)
		default:
			list.missed = missed
			list.version = spaceVersion{} // the paths are those of the round before
		}
	}
	return stale, nil
}
