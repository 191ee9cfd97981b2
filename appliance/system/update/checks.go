package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"redhen/images/layout"
	"redhen/images/update/releaseindex"
	"redhen/provision/ident"
)

const (
	checkInterval = 24 * time.Hour
	retryInterval = time.Hour // after a failed check, or while a peer runs a release that the index lacks
	indexTimeout  = 30 * time.Second
)

// Errors of [Updater.Check] and [Updater.InstallLatest], in addition to those of package
// releaseindex.
var (
	ErrNoIndexURL       = errors.New("the running release names no release index")
	ErrIndexUnreachable = errors.New("cannot download the release index")
	ErrOlderIndex       = errors.New("the release index is older than one that the box has seen")
	ErrNoFileForBoard   = errors.New("the newest release has no update file for this kind of box")
	ErrClockNotSet      = errors.New("the clock shows a time before the running release")
)

// CheckState holds the keeper's settings for the release index, and the result of the last check.
type CheckState struct {
	IsDisabled        bool      `json:"off,omitempty"`  // the box reads the index only on request
	IsUnattended      bool      `json:"auto,omitempty"` // the box installs what the index offers
	CheckedAt         time.Time `json:"checked,omitzero"`
	ProblemMessageKey string    `json:"problem,omitempty"` // why the last check failed
	// LatestName and LatestNumber describe the newest release that an index has named while the
	// release SeenByNumber was running. A new release forgets them, so that an index from a stolen
	// key, with a huge number, cannot block updates after that key was replaced.
	LatestName   string    `json:"release,omitempty"`
	LatestNumber uint64    `json:"number,omitempty"`
	SeenByNumber uint64    `json:"seenBy,omitempty"`
	ExpiresAt    time.Time `json:"expires,omitzero"` // zero unless the last index offered a newer release
	// InstallTriedAt and InstallMessageKey say when and why the last unattended installation failed.
	InstallTriedAt    time.Time `json:"tried,omitzero"`
	InstallMessageKey string    `json:"installProblem,omitempty"`
	// UnattendedBy is the keeper who has set IsUnattended, if that is known.
	UnattendedBy ident.AccountID `json:"autoBy,omitempty"`
	// LatestNotes holds the release notes of the release LatestNumber.
	LatestNotes string `json:"notes,omitempty"`
}

// Available returns the name of a newer release that the box can install at now, or "".
func (s CheckState) Available(now time.Time) string {
	if now.Before(s.ExpiresAt) {
		return s.LatestName
	}
	return ""
}

// IndexURL returns the URL of the release index, or "" if the running release names none.
func (u *Updater) IndexURL() string { return u.cfg.IndexURL }

// CheckState returns the settings and the result of the last check.
func (u *Updater) CheckState() CheckState { return u.currentChecks(u.store.loadState()) }

// currentChecks returns the state of the checks, without the results that another release has stored,
// and without a former keeper's consent to unattended installation.
func (u *Updater) currentChecks(s autoUpdateState) CheckState {
	c, running := s.Checks, u.cfg.RunningRelease.ReleaseNumber
	if keeper := u.cfg.Keeper(); c.IsUnattended && keeper != "" {
		// Older releases do not store who has agreed. The next check stores the keeper of that day.
		c.IsUnattended, c.UnattendedBy = cmp.Or(c.UnattendedBy, keeper) == keeper, keeper
	}
	if c.SeenByNumber != running {
		return CheckState{IsDisabled: c.IsDisabled, IsUnattended: c.IsUnattended, UnattendedBy: c.UnattendedBy, SeenByNumber: running}
	}
	return c
}

func (u *Updater) changeCheckState(change func(*CheckState)) error {
	u.storeMu.Lock()
	defer u.storeMu.Unlock()
	return u.store.updateState(func(s *autoUpdateState) {
		s.Checks = u.currentChecks(*s)
		change(&s.Checks)
	})
}

// SetCheckPolicy sets whether the box checks the index daily, and whether it installs what it finds.
// A nil argument changes nothing. Unattended installation needs the daily check.
func (u *Updater) SetCheckPolicy(isDaily, isUnattended *bool) error {
	return u.changeCheckState(func(s *CheckState) {
		if isUnattended != nil {
			s.IsUnattended, s.UnattendedBy, s.IsDisabled = *isUnattended, u.cfg.Keeper(), s.IsDisabled && !*isUnattended
		}
		if isDaily != nil {
			s.IsDisabled, s.IsUnattended = !*isDaily, s.IsUnattended && *isDaily
		}
	})
}

// Check reads the release index and records the result, which [Updater.CheckState] returns.
func (u *Updater) Check(ctx context.Context) error {
	_, err := u.check(ctx)
	return err
}

// check implements [Updater.Check]. A release that an earlier check has found stays on offer while
// the server is unreachable, but not after an index that the box refuses.
func (u *Updater) check(ctx context.Context) (releaseindex.Index, error) {
	if u.cfg.IndexURL == "" {
		return releaseindex.Index{}, ErrNoIndexURL
	}
	x, err := u.fetchIndex(ctx)
	if ctx.Err() != nil {
		return x, ctx.Err()
	}
	running := u.cfg.RunningRelease
	storeErr := u.changeCheckState(func(s *CheckState) {
		if !errors.Is(err, ErrIndexUnreachable) {
			s.ExpiresAt = time.Time{}
		}
		switch {
		case err != nil:
		case x.ReleaseNumber < s.LatestNumber:
			err = ErrOlderIndex
		case x.ReleaseNumber <= running.ReleaseNumber:
		case x.UpdateURLs[running.Board] == "":
			err = ErrNoFileForBoard
		default:
			s.LatestName, s.LatestNumber, s.ExpiresAt = x.ReleaseName, x.ReleaseNumber, x.ExpiresAt
			s.LatestNotes = x.Notes
		}
		if s.CheckedAt, s.ProblemMessageKey = time.Now(), ""; err != nil {
			s.ProblemMessageKey = MessageKey(err)
		}
	})
	return x, errors.Join(err, storeErr)
}

// fetchIndex downloads and verifies the release index.
func (u *Updater) fetchIndex(ctx context.Context) (x releaseindex.Index, err error) {
	if time.Now().Before(ReleaseTime(u.cfg.RunningRelease)) {
		return x, ErrClockNotSet // such a clock would accept an expired index
	}
	ctx, cancel := context.WithTimeout(ctx, indexTimeout)
	defer cancel()
	body, err := u.download(ctx, u.cfg.IndexURL)
	if err != nil {
		return x, fmt.Errorf("%w: %w", ErrIndexUnreachable, err)
	}
	defer body.Close()
	file, err := io.ReadAll(io.LimitReader(body, releaseindex.MaxSize+1))
	if err != nil {
		return x, fmt.Errorf("%w: %w", ErrIndexUnreachable, err)
	}
	return releaseindex.Verify(file, u.trustedKeys(), time.Now())
}

// InstallLatest reads the release index again and installs the release that it names.
func (u *Updater) InstallLatest(ctx context.Context) (layout.ReleaseInfo, error) {
	x, err := u.check(ctx)
	if err != nil {
		return layout.ReleaseInfo{}, err
	}
	return u.installFromIndex(ctx, x, installOptions{})
}

// installFromIndex installs the release of the index x. If a peer has announced a release, the
// index must name that release.
func (u *Updater) installFromIndex(ctx context.Context, x releaseindex.Index, opts installOptions) (layout.ReleaseInfo, error) {
	switch want := opts.announced; {
	case x.ReleaseNumber <= u.cfg.RunningRelease.ReleaseNumber:
		return layout.ReleaseInfo{}, ErrAlreadyInstalled
	case want.ReleaseNumber != 0 && want.ReleaseNumber != x.ReleaseNumber:
		return layout.ReleaseInfo{}, ErrUnexpectedRelease
	}
	opts.announced.ReleaseNumber = x.ReleaseNumber
	return u.installFromURL(ctx, x.UpdateURLs[u.cfg.RunningRelease.Board], opts)
}

// followIndex checks the index if that is due, and installs its release if the keeper has chosen
// unattended installation. It also does so if otherBoard, the offer of a peer whose update file does
// not fit this box, is the same release. It never installs a pre-release.
func (u *Updater) followIndex(ctx context.Context, f AutoUpdateConfig, otherBoard ReleaseOffer) {
	s := u.CheckState()
	if u.cfg.IndexURL == "" || s.IsDisabled || f.HasKeeper != nil && !f.HasKeeper() {
		return
	}
	interval := checkInterval - rand.N(time.Hour) // spreads the boxes' requests over the day
	if s.ProblemMessageKey != "" || otherBoard.ReleaseNumber > s.LatestNumber {
		interval = retryInterval
	}
	if time.Since(s.CheckedAt).Abs() >= interval {
		if err := u.Check(ctx); err != nil {
			u.cfg.Logger.Warn("cannot check for updates", "err", err)
			return
		}
		s = u.CheckState()
	}
	if otherBoard.ReleaseNumber != s.LatestNumber {
		otherBoard = ReleaseOffer{}
	}
	if releaseindex.IsPreRelease(s.LatestName) {
		return
	}
	if s.Available(time.Now()) != "" && (s.IsUnattended || otherBoard.ReleaseNumber != 0) && u.mayInstallUnasked(f) &&
		!u.store.loadState().isInBackoff(s.LatestNumber, f.Now()) && time.Since(s.InstallTriedAt).Abs() >= checkInterval {
		u.installUnattended(ctx, installOptions{announced: otherBoard, mustAwaitSave: f.mustAwaitSave})
	}
}

// installUnattended installs the release of the index. After a failure, the next attempt waits for
// a day, unless the box only had to wait.
func (u *Updater) installUnattended(ctx context.Context, opts installOptions) {
	x, err := u.check(ctx)
	if err == nil && !releaseindex.IsPreRelease(x.ReleaseName) { // the index may have changed since the last check
		_, err = u.installFromIndex(ctx, x, opts)
	}
	if err == nil || ctx.Err() != nil {
		return
	}
	if errors.Is(err, ErrOtherBoxUpdating) || errors.Is(err, ErrInstallInProgress) || errors.Is(err, errUnsavedData) {
		return // the next poll tries again
	}
	storeErr := u.changeCheckState(func(s *CheckState) { s.InstallTriedAt, s.InstallMessageKey = time.Now(), MessageKey(err) })
	u.cfg.Logger.Warn("cannot install update from the release index", "err", errors.Join(err, storeErr))
}

// ReleaseTime returns when a release was made.
func ReleaseTime(r layout.ReleaseInfo) time.Time { return time.Unix(int64(r.ReleaseNumber), 0) }

// firstReleaseYear is a year before the first release. A smaller release number is not a date.
const firstReleaseYear = 2020

// IsYearOld reports whether a release was made at least a year before now.
func IsYearOld(r layout.ReleaseInfo, now time.Time) bool {
	at := ReleaseTime(r)
	return at.Year() >= firstReleaseYear && !now.Before(at.AddDate(1, 0, 0))
}

// Announcement returns the name of the available release of which the keeper should be told, or "".
// A release is not announced while updates are paused, or soon after it has failed on this box.
func (u *Updater) Announcement(now time.Time) string {
	state := u.store.loadState()
	s := u.currentChecks(state)
	if now.Before(state.PostponedUntil) || state.isInBackoff(s.LatestNumber, now) {
		return ""
	}
	return s.Available(now)
}
