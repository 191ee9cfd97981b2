package raftnode_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// noticeHour makes 30 days pass in 18 seconds.
const noticeHour = 25 * time.Millisecond

// TestRandomRefusals has keepers refuse the owner of a space and think better of it, while things go wrong, clocks jump
// and the circle rises to level 2. One of them stays willing, and nothing is lost. In the end all may refuse.
func TestRandomRefusals(t *testing.T) {
	eachSeed(t, 13, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		w := newWorld(t, ctx, seed, rand.NewPCG(seed, 23))
		w.c = raftnodetest.New(t, raftnodetest.Config{Seed: seed, KeepEntries: 16, CutEntries: 48, NoticeHour: noticeHour, Logger: logger()})
		defer w.end()
		w.setUp()
		r := w.watchRefusals(noticeHour)
		defer r.end()
		w.comeIn(seed, 1, 60, 20*time.Second)
		r.comeAndGo(w.anyOne())
		w.healAll()
		w.goHome()
		w.check()
		if !t.Failed() && seed%2 == 1 {
			r.allRefuse()
		}
	})
}

// aWillingHouseHasAll is the promise to people, for any story that has healed: each space is whole at a willing box, if one
// has room. A box counts as having room unless its keeper has set a bound.
func (w *world) aWillingHouseHasAll() (bool, error) {
	return allIsAtWillingHouses(w.ctx, w.standing()[0])
}

// allIsAtWillingHouses is that for the circle of a box.
func allIsAtWillingHouses(ctx context.Context, at *raftnodetest.Box) (bool, error) {
	willing := map[ident.ShardID][]ident.BoxID{}
	err := at.Node.Directory(func(v circlestate.View) error {
		for _, s := range v.Spaces() {
			var boxes []ident.BoxID
			for _, b := range v.Roster().Members() {
				set := v.BoxSettings(b.ID)
				if set.Leaving || slices.Contains(set.Refuses, s.Owner) {
					continue
				}
				boxes = append(boxes, b.ID)
				if _, bounded := set.Room[s.Owner]; set.Given == 0 && !bounded {
					willing[s.ID] = nil
				}
			}
			if _, hasRoom := willing[s.ID]; hasRoom {
				willing[s.ID] = boxes
			}
		}
		return nil
	})
	if err != nil {
		return false, err
	}
	answers, err := at.Node.CircleStatus(ctx)
	for _, st := range answers {
		for _, sh := range st.Shards {
			whole := func(m raftnode.MemberStatus) bool { return m.Complete() && slices.Contains(willing[sh.Shard], m.Box) }
			if sh.Leads && slices.ContainsFunc(sh.Members, whole) {
				delete(willing, sh.Shard)
			}
		}
	}
	return len(willing) == 0, err
}

// refusals is what keepers have said of the owner of a world's space, by the true clock. It holds every change of the
// placement against that. Its refuse, tick and read are faults for any story.
type refusals struct {
	*world
	hour  time.Duration
	owner ident.AccountID
	end   func()

	guard  sync.Mutex // guards what follows
	said   map[ident.BoxID]*refusal
	placed circlestate.Placement
}

// refusal has the earliest moments at which the circle can have heard of something.
type refusal struct {
	said, read time.Time
	kept       int // writes before it
}

// watchRefusals looks at the placement until end is called.
func (w *world) watchRefusals(hour time.Duration) *refusals {
	r := &refusals{world: w, hour: hour, owner: recordOf(w.T, w.standing()[0], w.space).Owner, said: map[ident.BoxID]*refusal{}}
	ctx, cancel := context.WithCancel(w.ctx)
	var looks sync.WaitGroup
	looks.Go(func() {
		for ctx.Err() == nil {
			r.look()
			time.Sleep(250 * time.Millisecond)
		}
	})
	r.end = func() { cancel(); looks.Wait() }
	return r
}

func (r *refusals) comeAndGo(faithful *raftnodetest.Box) {
	for range 8 + r.rng.IntN(6) {
		time.Sleep(r.upTo(5 * time.Second))
		switch b, k := r.anyOne(), r.rng.IntN(8); {
		case k < 4 && b != faithful:
			r.refuse(b)
		case k == 4:
			r.tick(b)
		case k < 7:
			r.read(b)
		}
		r.oneOf2(faultsOfMany, r.anyOne(), r.anyOne())
		if r.holds(); r.rng.IntN(2) == 0 {
			r.healAll()
		}
	}
}

// allRefuse lets the notice for the last copy run out, and the space begin anew.
func (r *refusals) allRefuse() {
	for _, b := range r.standing() {
		r.refuse(b)
	}
	for _, b := range r.standing() {
		time.Sleep(r.upTo(4 * time.Second))
		if b.SetClock(farOff(r.rng)); r.rng.IntN(3) > 0 {
			r.read(b)
		}
	}
	r.eventually("no box has a copy, and each says so", func() (bool, error) {
		return !slices.ContainsFunc(r.standing(), func(b *raftnodetest.Box) bool {
			_, err := b.Stat(r.ctx, r.space, "")
			return !errors.Is(err, raftnode.ErrLost)
		}), nil
	})
	b := r.anyOne()
	r.tick(b)
	if err := b.Node.BeginAnew(r.ctx, r.space); err != nil {
		r.Fatalf("begin anew: %v", err)
	}
	r.eventually("a willing house has all", func() (bool, error) {
		if err := r.beginAlbumsAnew(b); err != nil {
			return false, err
		}
		return r.aWillingHouseHasAll()
	})
	// A box that has seen more than the empty space has refuses to answer for half a minute.
	time.Sleep(time.Minute)
	mustPut(r.T, r.ctx, r.anyOne(), r.space, "k0", pattern(100_000))
	mustGet(r.T, r.ctx, r.anyOne(), r.space, "k0", pattern(100_000))
}

// beginAlbumsAnew does for the person's albums, which all have refused too, what was done for the space.
func (r *refusals) beginAlbumsAnew(b *raftnodetest.Box) error {
	var lost []ident.ShardID
	err := b.Node.Directory(func(v circlestate.View) error {
		for _, s := range v.Spaces() {
			if p, _ := v.Placement(s.ID); s.Owner == r.owner && s.ID != r.space && p.Loss != nil {
				lost = append(lost, s.ID)
			}
		}
		return nil
	})
	for _, id := range lost {
		err = errors.Join(err, b.Node.BeginAnew(r.ctx, id))
	}
	return err
}

func (r *refusals) refuse(b *raftnodetest.Box) {
	r.mu.Lock()
	kept := len(r.kept)
	r.mu.Unlock()
	r.note(b, func(old *refusal) *refusal {
		if old == nil {
			return &refusal{said: time.Now(), kept: kept}
		}
		return old
	})
	r.say(b, r.owner)
}

func (r *refusals) tick(b *raftnodetest.Box) {
	if r.say(b) {
		r.note(b, func(*refusal) *refusal { return nil })
	}
}

// read has the person read of the refusal of a box, at any house.
func (r *refusals) read(b *raftnodetest.Box) {
	r.note(b, func(old *refusal) *refusal {
		if old != nil && old.read.IsZero() {
			old.read = time.Now()
		}
		return old
	})
	if n, err := r.anyOne().Running(); err == nil {
		ctx, end := context.WithTimeout(r.ctx, 2*time.Second)
		defer end()
		_, _ = n.Command(ctx, circlestate.Command{ReadRefusal: &circlestate.ReadRefusal{Box: b.Key.BoxID(), Account: r.owner}}) // or not
	}
}

func (r *refusals) say(b *raftnodetest.Box, refuses ...ident.AccountID) (done bool) {
	defer r.ownSettings()()
	ctx, end := context.WithTimeout(r.ctx, 5*time.Second)
	defer end()
	return b.Set(ctx, func(s *circlestate.BoxSettings) { s.Refuses = refuses }) == nil
}

// note changes what is known of a box, after all that happened before was judged.
func (r *refusals) note(b *raftnodetest.Box, change func(*refusal) *refusal) {
	r.look()
	r.guard.Lock()
	defer r.guard.Unlock()
	r.said[b.Key.BoxID()] = change(r.said[b.Key.BoxID()])
}

// look judges the newest placement that any box knows.
func (r *refusals) look() {
	for _, b := range r.standing() {
		if n, err := b.Running(); err == nil {
			_ = n.Directory(func(v circlestate.View) error { // it may be going down
				r.judge(v)
				return nil
			})
		}
	}
}

// judge guards that a refused copy goes only when its notice is over, or two willing houses have the bytes of all.
func (r *refusals) judge(v circlestate.View) {
	r.guard.Lock()
	defer r.guard.Unlock()
	was := r.placed
	is, _ := v.Placement(r.space)
	if is.Version <= was.Version {
		return
	}
	r.placed = is
	refuses := func(box ident.BoxID) bool { return slices.Contains(v.BoxSettings(box).Refuses, r.owner) }
	others := 0
	for _, one := range was.Replicas {
		if !refuses(one.Box) {
			others++
		}
	}
	for _, one := range was.Replicas {
		n := r.said[one.Box]
		stays := is.NumberAt(one.Box) != 0 || !v.Roster().Active(one.Box) || v.BoxSettings(one.Box).Leaving
		if stays || n == nil || !refuses(one.Box) || others >= 3 || v.Level() >= 2 && r.over(n) {
			continue
		}
		if houses := r.housesWithAll(is, n.kept); houses < 2 {
			r.Errorf("the copy at %s goes %v after its refusal, and %d other houses have everything", r.c.Named(one.Box), time.Since(n.said), houses)
		}
	}
}

func (r *refusals) over(n *refusal) bool {
	return time.Since(n.said) >= 90*24*r.hour || !n.read.IsZero() && time.Since(n.read) >= 30*24*r.hour
}

// housesWithAll counts the houses of a placement on whose disks are the bytes of the first writes.
func (r *refusals) housesWithAll(p circlestate.Placement, writes int) int {
	r.mu.Lock()
	kept := slices.Clone(r.kept[:writes])
	r.mu.Unlock()
	houses := map[string]bool{}
	for _, one := range p.Replicas {
		b := r.c.Box(r.c.Named(one.Box))
		lacks := func(k keptWrite) bool {
			return k.kept > 1 && len(k.text) > manifest.InlineMax && !b.Disk.Off() && !here(b, chunk.Sum([]byte(k.text)))
		}
		if !slices.ContainsFunc(kept, lacks) {
			houses[b.House] = true
		}
	}
	return len(houses)
}
