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

// DefaultCanaryPeriod is how long a release does well at the first box before others take it by
// themselves.
const DefaultCanaryPeriod = 24 * time.Hour

// Limits of one exchange.
const (
	maxMessageSize  = 4 << 10 // bytes
	queryTimeout    = 15 * time.Second
	transferTimeout = 6 * time.Hour // a whole release, over the slowest line that people have
)

// releaseRequest asks for a release.
type releaseRequest struct {
	SendFile bool `cbor:"1,keyasint,omitempty"` // the file follows the offer
}

// PeerConfig is where a box gets releases from, and what its keeper decided about that.
type PeerConfig struct {
	// OnlinePeers are the boxes that are linked now.
	OnlinePeers func() []ident.BoxID
	// OpenStream opens a stream of Protocol to a box.
	OpenStream func(ctx context.Context, box ident.BoxID) (p2p.Stream, error)
	// IsPinned says that the keeper decides about each update.
	IsPinned func() bool
	// IsUpdateRequired says that the circle has no use for what runs here: then the box looks more often,
	// and does not wait for the canary. nil: never.
	IsUpdateRequired func() bool
	CanaryPeriod     time.Duration // 0: Canary
	PollInterval     time.Duration // between two looks; 0: 10 minutes
	Now              func() time.Time
}

// HandleStream answers a friend's box that asks for a release.
func (u *Updater) HandleStream(_ context.Context, _ ident.BoxID, s p2p.Stream) {
	if err := u.ServeRelease(s); err != nil {
		u.cfg.Logger.Debug("a friend asks for a release", "err", err)
		s.Reset()
	}
}

// ServeRelease answers one question for a release, on a stream of any protocol.
func (u *Updater) ServeRelease(s p2p.Stream) error {
	var a releaseRequest
	if err := s.SetDeadline(time.Now().Add(queryTimeout)); err != nil {
		return err
	}
	if err := wire.Read(s, maxMessageSize, &a); err != nil {
		return err
	}
	o, ok := u.CurrentOffer()
	if err := wire.Write(s, o); err != nil || !ok || !a.SendFile {
		return err
	}
	f, err := u.store.openUpdateFile()
	if err != nil {
		return err
	}
	defer f.Close()
	if err := s.SetDeadline(time.Now().Add(transferTimeout)); err != nil {
		return err
	}
	_, err = io.Copy(s, f)
	return err
}

// CurrentOffer is the release that runs, where its file is kept and it is confirmed; zero and
// false otherwise.
func (u *Updater) CurrentOffer() (ReleaseOffer, bool) {
	u.storeMu.Lock() // whoever asks first says since when it counts
	defer u.storeMu.Unlock()
	o, ok := u.store.loadOffer(u.cfg.Running)
	if trial, err := u.cfg.System.OnTrial(); !ok || err != nil || trial {
		return ReleaseOffer{}, false
	}
	if o.HealthySince == 0 { // the first to have it
		o.HealthySince = time.Now().UnixMilli()
		if err := u.store.writeJSON(statedir.LastUpdateInfoFile, o); err != nil {
			return ReleaseOffer{}, false
		}
	}
	return o, true
}

// RecordFailure has a release that was tried at a time, and did not do well here, be left alone
// for a while, which it returns; then it may come from friends again. To say the same twice
// changes nothing.
func (u *Updater) RecordFailure(number uint64, tried time.Time) (backoff time.Duration, err error) {
	u.storeMu.Lock()
	defer u.storeMu.Unlock()
	f := u.store.loadState().Failures[number]
	if f.Attempts > 0 && f.LastAttempt.Equal(tried) {
		return f.backoff(), nil // no write: a card has only so many, and this is said until the diary has it
	}
	f = releaseFailure{tried, f.Attempts + 1}
	return f.backoff(), u.store.updateState(func(n *autoUpdateState) {
		if n.Failures == nil {
			n.Failures = map[uint64]releaseFailure{}
		}
		maps.DeleteFunc(n.Failures, func(other uint64, _ releaseFailure) bool { return other <= u.cfg.Running.Number }) // never taken again
		n.Failures[number] = f
	})
}

// Postpone takes nothing from friends until then.
func (u *Updater) Postpone(until time.Time) error {
	u.storeMu.Lock()
	defer u.storeMu.Unlock()
	return u.store.updateState(func(n *autoUpdateState) { n.PostponedUntil = until })
}

// PostponedUntil is until when nothing is taken from friends; zero, or past: it is.
func (u *Updater) PostponedUntil() time.Time { return u.store.loadState().PostponedUntil }

// InstallFromURL installs the update file at an address. What it is signed with counts, and not
// who sends it.
func (u *Updater) InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil || req.URL.Scheme != "https" && req.URL.Scheme != "http" {
		return layout.ReleaseInfo{}, fmt.Errorf("%w: %w", ErrDownloadFailed, errors.Join(err))
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return layout.ReleaseInfo{}, fmt.Errorf("%w: %w", ErrDownloadFailed, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return layout.ReleaseInfo{}, fmt.Errorf("%w: %s", ErrDownloadFailed, resp.Status)
	}
	return u.Install(ctx, io.LimitReader(resp.Body, MaxFileSize))
}

// ErrDownloadFailed says that nothing came from an address.
var ErrDownloadFailed = errors.New("no update is there")

// RunAutoUpdate takes newer releases from friends until ctx ends: once one has done well at the
// first box for a day, and its keeper did not decide otherwise.
func (u *Updater) RunAutoUpdate(ctx context.Context, f PeerConfig) error {
	if f.CanaryPeriod == 0 {
		f.CanaryPeriod = DefaultCanaryPeriod
	}
	if f.PollInterval == 0 {
		f.PollInterval = 10 * time.Minute
	}
	if f.Now == nil {
		f.Now = time.Now
	}
	for {
		box, o, ok := u.findBestOffer(ctx, f)
		if ok {
			if err := u.installFromPeer(ctx, f, box, o); err != nil {
				u.cfg.Logger.Warn("update from a friend", "box", box.Short(), "release", o.Release, "err", err)
			}
		}
		if !f.waitForNextPoll(ctx, ok) {
			return nil
		}
	}
}

// urgentPollInterval is the pause between two looks for a release that is needed.
const urgentPollInterval = 3 * time.Second

// waitForNextPoll waits for the next look, and reports whether ctx still holds. After a release was
// fetched it takes its whole time: what failed is not to fill the line.
func (f PeerConfig) waitForNextPoll(ctx context.Context, fetched bool) bool {
	next := time.After(f.PollInterval)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-next:
			return true
		case <-time.After(urgentPollInterval):
			if !fetched && f.updateRequired() {
				return true
			}
		}
	}
}

func (f PeerConfig) updateRequired() bool { return f.IsUpdateRequired != nil && f.IsUpdateRequired() }

// findBestOffer finds the newest release that may be taken now.
func (u *Updater) findBestOffer(ctx context.Context, f PeerConfig) (from ident.BoxID, best ReleaseOffer, ok bool) {
	n, now := u.store.loadState(), f.Now()
	trial, err := u.cfg.System.OnTrial()
	if err != nil || trial || f.IsPinned() || now.Before(n.PostponedUntil) {
		return "", ReleaseOffer{}, false
	}
	boxes := f.OnlinePeers()
	for _, i := range rand.Perm(len(boxes)) { // not always the same one first: its file may have rotted
		box := boxes[i]
		o, err := requestRelease(ctx, f, box, releaseRequest{}, nil)
		age := now.Sub(time.UnixMilli(o.HealthySince))
		if err != nil || o.Board != u.cfg.Running.Board || o.Number <= max(u.cfg.Running.Number, best.Number) || n.isInBackoff(o.Number, now) || age < f.CanaryPeriod && !f.updateRequired() {
			continue
		}
		from, best, ok = box, o, true
	}
	return from, best, ok
}

// installFromPeer installs a release from a friend's box.
func (u *Updater) installFromPeer(ctx context.Context, f PeerConfig, box ident.BoxID, want ReleaseOffer) error {
	_, err := requestRelease(ctx, f, box, releaseRequest{SendFile: true}, func(o ReleaseOffer, r io.Reader) error {
		if o.Number != want.Number {
			return fmt.Errorf("it has release %d by now, and not %d", o.Number, want.Number)
		}
		_, err := u.install(ctx, io.LimitReader(r, min(o.Size, MaxFileSize)), o.HealthySince)
		return err
	})
	return err
}

// errNoOffer says that a box has no release that this one would take.
var errNoOffer = errors.New("no release is to be had there")

// InstallFromStream installs what Give has at the other end of a stream, at once: for a box that is in no
// circle yet. As always, the signature counts, and not who sends it.
func (u *Updater) InstallFromStream(ctx context.Context, s p2p.Stream) error {
	source := PeerConfig{OpenStream: func(context.Context, ident.BoxID) (p2p.Stream, error) { return s, nil }}
	_, err := requestRelease(ctx, source, "", releaseRequest{SendFile: true}, func(o ReleaseOffer, r io.Reader) error {
		if o.Number == 0 || u.store.loadState().isInBackoff(o.Number, time.Now()) {
			return errNoOffer
		}
		_, err := u.install(ctx, io.LimitReader(r, min(o.Size, MaxFileSize)), o.HealthySince)
		return err
	})
	return err
}

// requestRelease asks one box, and has take read the file behind the answer.
func requestRelease(ctx context.Context, f PeerConfig, box ident.BoxID, a releaseRequest, readFile func(ReleaseOffer, io.Reader) error) (o ReleaseOffer, err error) {
	timeout := queryTimeout
	if readFile != nil {
		timeout = transferTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := f.OpenStream(ctx, box)
	if err != nil {
		return o, err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	defer s.Close()
	if err = wire.Write(s, a); err == nil {
		err = wire.Read(s, maxMessageSize, &o)
	}
	if err != nil || readFile == nil {
		return o, err
	}
	if err = readFile(o, s); err != nil {
		s.Reset()
	}
	return o, err
}
