package upload

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// A bundle is many small files in one request. Its sender gives it a key, and each file a number. What has
// arrived is remembered by those, so that it is not stored again when the answer was lost.
const (
	// MaxBundle is how many files a bundle has at most.
	MaxBundle = 256
	// bundleBytes bounds what is remembered of all bundles: those that were quiet for longest are forgotten. Their
	// files are still found by their bytes, as any that is sent twice.
	bundleBytes = 8 << 20
	answerBytes = 400 // of an answer or an empty bundle, without names
)

// ErrNoBundle says that a list of files is none that a bundle can have.
var ErrNoBundle = errors.New("upload: no bundle")

// Member is a file of a bundle.
type Member struct {
	N     int    // from 0 to MaxBundle-1
	Size  int64  // at most Small
	Name  string // see Coming
	Store Store
}

// Outcome is what became of a member.
type Outcome struct {
	Answer space.Answer // without properties
	Err    error

	name string
	size int64
}

type bundleKey struct {
	owner ident.AccountID
	key   string
}

type bundle struct {
	turn chan struct{} // full while a request works on it

	// Guarded by Uploads.mu.
	arrived map[int]Outcome
	bytes   int
	users   int                // requests that have the turn, or wait for it
	stop    context.CancelFunc // ends the storing of the last that had it
	last    time.Time
}

// Bundle stores members, whose bytes follow each other in body. It returns the outcomes of these and of all that
// have arrived under the key before, by their numbers. If body breaks off (space.ErrCut) or ctx ends, the
// files that came whole are stored all the same, and the next call waits for that.
func (u *Uploads) Bundle(ctx context.Context, owner ident.AccountID, key string, members []Member, body io.Reader) (map[int]Outcome, error) {
	if key == "" || len(key) > 64 || len(members) > MaxBundle || slices.ContainsFunc(members, Member.unfit) {
		return nil, ErrNoBundle
	}
	life, stop := context.WithCancel(context.WithoutCancel(ctx)) // until Close
	b, all, err := u.takeTurn(ctx, bundleKey{owner, key}, stop)
	if err != nil {
		stop()
		return nil, err
	}
	crowd := u.Crowd()
	cut := crowd.addMembers(life, members, body, all)
	over := make(chan struct{})
	go func() { // ends with the stores, and those with life
		defer close(over)
		crowd.Wait()
		stop()
		u.remember(b, all)
	}()
	select {
	case <-over:
		return all, cut
	case <-ctx.Done():
		return nil, errors.Join(space.ErrCut, ctx.Err())
	}
}

func (m Member) unfit() bool { return m.N < 0 || m.N >= MaxBundle || m.Size < 0 || m.Size > Small }

// addMembers adds those that have no outcome in all, and has theirs noted there.
func (c *Crowd) addMembers(ctx context.Context, members []Member, body io.Reader, all map[int]Outcome) error {
	for _, m := range members {
		b := make([]byte, m.Size)
		if _, err := io.ReadFull(body, b); err != nil {
			return errors.Join(space.ErrCut, err)
		}
		if was, ok := all[m.N]; ok && was.name == m.Name && was.size == m.Size {
			continue
		}
		c.addSmall(ctx, Coming{m.Name, m.Store, func(a space.Answer, err error) {
			a.Info.Props = nil
			all[m.N] = Outcome{a, err, m.Name, m.Size}
		}}, b)
	}
	return nil
}

// takeTurn waits until nobody else works on a bundle, and returns a copy of what has arrived of it. The caller ends with remember.
func (u *Uploads) takeTurn(ctx context.Context, k bundleKey, stop context.CancelFunc) (*bundle, map[int]Outcome, error) {
	b, err := u.use(k)
	if err != nil {
		return nil, nil, err
	}
	select {
	case b.turn <- struct{}{}:
	case <-ctx.Done():
		err = errors.Join(space.ErrCut, ctx.Err())
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil && u.closed {
		<-b.turn
		err = ErrBusy
	}
	if err != nil {
		b.users--
		return nil, nil, err
	}
	b.stop = stop
	return b, maps.Clone(b.arrived), nil
}

// use finds or makes a bundle, and counts one more user of it. ErrBusy when there are too many.
func (u *Uploads) use(k bundleKey) (*bundle, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	all, own := 0, 0
	for other, b := range u.bundles {
		if all += b.users; other.owner == k.owner {
			own += b.users
		}
	}
	if u.closed || all >= MaxOpen || own >= MaxPerson {
		return nil, ErrBusy
	}
	if u.bundles[k] == nil {
		u.tidyBundles()
		u.bundles[k] = &bundle{turn: make(chan struct{}, 1), arrived: map[int]Outcome{}, stop: func() {}}
	}
	u.bundles[k].users++
	return u.bundles[k], nil
}

// remember ends a turn. A file that was refused may be tried again.
func (u *Uploads) remember(b *bundle, all map[int]Outcome) {
	u.mu.Lock()
	defer u.mu.Unlock()
	b.arrived, b.bytes = map[int]Outcome{}, 0
	for n, o := range all {
		if o.Err == nil {
			b.arrived[n] = o
			b.bytes += answerBytes + len(o.name) + len(o.Answer.Info.Path) + len(o.Answer.Meant)
		}
	}
	b.users, b.last = b.users-1, u.now()
	<-b.turn
	u.tidyBundles()
}

// tidyBundles forgets what is old or too much. mu is held.
func (u *Uploads) tidyBundles() {
	for {
		var quietest bundleKey
		var q *bundle
		total := 0
		for k, b := range u.bundles {
			if total += max(b.bytes, bundleBytes/maxKnown); b.users == 0 && (q == nil || b.last.Before(q.last)) {
				quietest, q = k, b
			}
		}
		if q == nil || total <= bundleBytes && u.now().Sub(q.last) <= kept {
			return
		}
		delete(u.bundles, quietest)
	}
}

// Arrived returns the members of a bundle that have arrived, by their numbers; none of one that is not known.
// It waits for those that are being stored, or for ctx. Nobody changes the map.
func (u *Uploads) Arrived(ctx context.Context, owner ident.AccountID, key string) map[int]Outcome {
	u.mu.Lock()
	b := u.bundles[bundleKey{owner, key}]
	u.mu.Unlock()
	if b == nil {
		return nil
	}
	select {
	case b.turn <- struct{}{}:
		<-b.turn
	case <-ctx.Done():
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return b.arrived
}
