package update

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"time"

	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

// Protocol is how boxes of a circle hand a release on. Its form is frozen: a box that is
// too old for everything else is brought up to date by it.
const Protocol = "/redhen/update/1"

// Canary is how long a release does well at the first box before others take it by
// themselves.
const Canary = 24 * time.Hour

// Limits of one exchange.
const (
	maxMessage = 4 << 10 // bytes
	askFor     = 15 * time.Second
	sendFor    = 6 * time.Hour // a whole release, over the slowest line that people have
)

// ask asks for a release.
type ask struct {
	Send bool `cbor:"1,keyasint,omitempty"` // the file follows the offer
}

// Friends is where a box gets releases from, and what its keeper decided about that.
type Friends struct {
	// InReach are the boxes that are linked now.
	InReach func() []ident.BoxID
	// Open opens a stream of Protocol to a box.
	Open func(ctx context.Context, box ident.BoxID) (p2p.Stream, error)
	// Pinned says that the keeper decides about each update.
	Pinned func() bool
	// Needed says that the circle has no use for what runs here: then the box looks more often,
	// and does not wait for the canary. nil: never.
	Needed func() bool
	Canary time.Duration // 0: Canary
	Every  time.Duration // between two looks; 0: 10 minutes
	Now    func() time.Time
}

// Serve answers a friend's box that asks for a release.
func (u *Updater) Serve(_ context.Context, _ ident.BoxID, s p2p.Stream) {
	if err := u.Give(s); err != nil {
		u.cfg.Log.Debug("a friend asks for a release", "err", err)
		s.Reset()
	}
}

// Give answers one question for a release, on a stream of any protocol.
func (u *Updater) Give(s p2p.Stream) error {
	var a ask
	if err := s.SetDeadline(time.Now().Add(askFor)); err != nil {
		return err
	}
	if err := wire.Read(s, maxMessage, &a); err != nil {
		return err
	}
	o, ok := u.Offer()
	if err := wire.Write(s, o); err != nil || !ok || !a.Send {
		return err
	}
	f, err := u.shelf.open()
	if err != nil {
		return err
	}
	defer f.Close()
	if err := s.SetDeadline(time.Now().Add(sendFor)); err != nil {
		return err
	}
	_, err = io.Copy(s, f)
	return err
}

// Offer is the release that runs, where its file is kept and it is confirmed; zero and
// false otherwise.
func (u *Updater) Offer() (Offer, bool) {
	u.offering.Lock() // whoever asks first says since when it counts
	defer u.offering.Unlock()
	o, ok := u.shelf.offer(u.cfg.Running)
	if trial, err := u.cfg.System.OnTrial(); !ok || err != nil || trial {
		return Offer{}, false
	}
	if o.Since == 0 { // the first to have it
		o.Since = time.Now().UnixMilli()
		if err := u.shelf.write(statedir.Offer, o); err != nil {
			return Offer{}, false
		}
	}
	return o, true
}

// NoteFailed has a release that was tried at a time, and did not do well here, be left alone
// for a while, which it returns; then it may come from friends again. To say the same twice
// changes nothing.
func (u *Updater) NoteFailed(number uint64, tried time.Time) (pause time.Duration, err error) {
	u.offering.Lock()
	defer u.offering.Unlock()
	f := u.shelf.notes().Failures[number]
	if f.Times > 0 && f.Tried.Equal(tried) {
		return f.pause(), nil // no write: a card has only so many, and this is said until the diary has it
	}
	f = failure{tried, f.Times + 1}
	return f.pause(), u.shelf.note(func(n *notes) {
		if n.Failures == nil {
			n.Failures = map[uint64]failure{}
		}
		maps.DeleteFunc(n.Failures, func(other uint64, _ failure) bool { return other <= u.cfg.Running.Number }) // never taken again
		n.Failures[number] = f
	})
}

// Postpone takes nothing from friends until then.
func (u *Updater) Postpone(until time.Time) error {
	u.offering.Lock()
	defer u.offering.Unlock()
	return u.shelf.note(func(n *notes) { n.Postponed = until })
}

// Postponed is until when nothing is taken from friends; zero, or past: it is.
func (u *Updater) Postponed() time.Time { return u.shelf.notes().Postponed }

// FromURL installs the update file at an address. What it is signed with counts, and not
// who sends it.
func (u *Updater) FromURL(ctx context.Context, address string) (layout.About, error) {
	ctx, end := context.WithTimeout(ctx, sendFor)
	defer end()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil || req.URL.Scheme != "https" && req.URL.Scheme != "http" {
		return layout.About{}, fmt.Errorf("%w: %w", ErrAddress, errors.Join(err))
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return layout.About{}, fmt.Errorf("%w: %w", ErrAddress, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return layout.About{}, fmt.Errorf("%w: %s", ErrAddress, resp.Status)
	}
	return u.Install(ctx, io.LimitReader(resp.Body, MaxUpload))
}

// ErrAddress says that nothing came from an address.
var ErrAddress = errors.New("no update is there")

// Follow takes newer releases from friends until ctx ends: once one has done well at the
// first box for a day, and its keeper did not decide otherwise.
func (u *Updater) Follow(ctx context.Context, f Friends) error {
	if f.Canary == 0 {
		f.Canary = Canary
	}
	if f.Every == 0 {
		f.Every = 10 * time.Minute
	}
	if f.Now == nil {
		f.Now = time.Now
	}
	for {
		box, o, ok := u.best(ctx, f)
		if ok {
			if err := u.fetch(ctx, f, box, o); err != nil {
				u.cfg.Log.Warn("update from a friend", "box", box.Short(), "release", o.Release, "err", err)
			}
		}
		if !f.pause(ctx, ok) {
			return nil
		}
	}
}

// soon is the pause between two looks for a release that is needed.
const soon = 3 * time.Second

// pause waits for the next look, and reports whether ctx still holds. After a release was
// fetched it takes its whole time: what failed is not to fill the line.
func (f Friends) pause(ctx context.Context, fetched bool) bool {
	next := time.After(f.Every)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-next:
			return true
		case <-time.After(soon):
			if !fetched && f.needed() {
				return true
			}
		}
	}
}

func (f Friends) needed() bool { return f.Needed != nil && f.Needed() }

// best finds the newest release that may be taken now.
func (u *Updater) best(ctx context.Context, f Friends) (from ident.BoxID, best Offer, ok bool) {
	n, now := u.shelf.notes(), f.Now()
	trial, err := u.cfg.System.OnTrial()
	if err != nil || trial || f.Pinned() || now.Before(n.Postponed) {
		return "", Offer{}, false
	}
	boxes := f.InReach()
	for _, i := range rand.Perm(len(boxes)) { // not always the same one first: its file may have rotted
		box := boxes[i]
		o, err := exchange(ctx, f, box, ask{}, nil)
		age := now.Sub(time.UnixMilli(o.Since))
		if err != nil || o.Board != u.cfg.Running.Board || o.Number <= max(u.cfg.Running.Number, best.Number) || n.refuses(o.Number, now) || age < f.Canary && !f.needed() {
			continue
		}
		from, best, ok = box, o, true
	}
	return from, best, ok
}

// fetch installs a release from a friend's box.
func (u *Updater) fetch(ctx context.Context, f Friends, box ident.BoxID, want Offer) error {
	_, err := exchange(ctx, f, box, ask{Send: true}, func(o Offer, r io.Reader) error {
		if o.Number != want.Number {
			return fmt.Errorf("it has release %d by now, and not %d", o.Number, want.Number)
		}
		_, err := u.install(ctx, io.LimitReader(r, min(o.Size, MaxUpload)), o.Since)
		return err
	})
	return err
}

// errNoOffer says that a box has no release that this one would take.
var errNoOffer = errors.New("no release is to be had there")

// Take installs what Give has at the other end of a stream, at once: for a box that is in no
// circle yet. As always, the signature counts, and not who sends it.
func (u *Updater) Take(ctx context.Context, s p2p.Stream) error {
	giver := Friends{Open: func(context.Context, ident.BoxID) (p2p.Stream, error) { return s, nil }}
	_, err := exchange(ctx, giver, "", ask{Send: true}, func(o Offer, r io.Reader) error {
		if o.Number == 0 || u.shelf.notes().refuses(o.Number, time.Now()) {
			return errNoOffer
		}
		_, err := u.install(ctx, io.LimitReader(r, min(o.Size, MaxUpload)), o.Since)
		return err
	})
	return err
}

// exchange asks one box, and has take read the file behind the answer.
func exchange(ctx context.Context, f Friends, box ident.BoxID, a ask, take func(Offer, io.Reader) error) (o Offer, err error) {
	patience := askFor
	if take != nil {
		patience = sendFor
	}
	ctx, end := context.WithTimeout(ctx, patience)
	defer end()
	s, err := f.Open(ctx, box)
	if err != nil {
		return o, err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	defer s.Close()
	if err = wire.Write(s, a); err == nil {
		err = wire.Read(s, maxMessage, &o)
	}
	if err != nil || take == nil {
		return o, err
	}
	if err = take(o, s); err != nil {
		s.Reset()
	}
	return o, err
}
