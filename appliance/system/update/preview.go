package update

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/provision/statedir"
)

const (
	// maxPreviewSize limits how much of an update file is read for its header and its notes.
	maxPreviewSize = bundle.MaxHeaderSize + 1<<20
	// stagedFileName is the upload that waits while the keeper reads its notes. Because of its
	// prefix, the next update file that arrives replaces it.
	stagedFileName = statedir.IncomingUpdatePrefix + "staged"
	stagedLifetime = time.Hour
)

// ErrNotStaged means that the box does not hold the uploaded update file: it had no room for the
// file, or has deleted it since.
var ErrNotStaged = errors.New("the uploaded update file is not stored")

// Preview describes an update file that the box would accept.
type Preview struct {
	layout.ReleaseInfo
	Notes string // verified plain text; empty if the release has none
}

// Preview reads the beginning of an update file, and fails as [Updater.Install] does if the box
// would refuse the file. The returned reader yields the whole file.
func (u *Updater) Preview(r io.Reader) (Preview, io.Reader, error) {
	var head bytes.Buffer
	d, err := bundle.Open(io.TeeReader(io.LimitReader(r, maxPreviewSize), &head), u.trustedKeys()...)
	if err != nil {
		return Preview{}, nil, err
	}
	release := releaseOf(d.Header)
	if err := u.checkInstallable(release); err != nil {
		return Preview{}, nil, err
	}
	notes, err := d.ReadNotes()
	if err != nil {
		return Preview{}, nil, err
	}
	return Preview{ReleaseInfo: release, Notes: notes}, io.MultiReader(&head, r), nil
}

// PreviewURL is like [Updater.Preview], and downloads only the beginning of the file.
func (u *Updater) PreviewURL(ctx context.Context, address string) (Preview, error) {
	body, err := u.download(ctx, address)
	if err != nil {
		return Preview{}, fmt.Errorf("%w: %w", ErrDownloadFailed, err)
	}
	defer body.Close()
	preview, _, err := u.Preview(body)
	return preview, err
}

// Stage reads an update file to its end, and stores it for [Updater.InstallStaged] for about an
// hour. It returns [ErrNotStaged] if the file cannot be stored, as on a full disk.
func (u *Updater) Stage(ctx context.Context, r io.Reader) error {
	if !u.installMu.TryLock() {
		return ErrInstallInProgress
	}
	defer u.installMu.Unlock()
	f, w := u.store.createTemp(), &bestEffortWriter{err: ErrNotStaged}
	if f != nil {
		defer u.store.discardTemp(f) // has no effect once the file has been renamed
		w = &bestEffortWriter{w: f}
	}
	if _, err := io.Copy(w, &contextReader{ctx, r}); err != nil {
		return fmt.Errorf("receive update: %w", err)
	}
	if w.err == nil {
		w.err = os.Rename(f.Name(), u.store.path(stagedFileName))
	}
	if w.err != nil {
		return errors.Join(ErrNotStaged, w.err)
	}
	return nil
}

// InstallStaged installs the file that [Updater.Stage] has stored, if it holds the release with the
// given number. The file stays after a failure, so that the keeper can try again.
func (u *Updater) InstallStaged(ctx context.Context, number uint64) (layout.ReleaseInfo, error) {
	if !u.installMu.TryLock() {
		return layout.ReleaseInfo{}, ErrInstallInProgress
	}
	defer u.installMu.Unlock()
	if u.store.dir == "" {
		return layout.ReleaseInfo{}, ErrNotStaged
	}
	f, err := os.OpenFile(u.store.path(stagedFileName), os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		err = ErrNotStaged
	}
	if err != nil {
		return layout.ReleaseInfo{}, err
	}
	defer f.Close()
	release, err := u.verifyAndActivate(ctx, f, installOptions{announced: ReleaseOffer{ReleaseNumber: number}})
	if err != nil {
		return release, err
	}
	u.storeForPeers(f, release, 0)
	u.RequestRestart()
	return release, nil
}

// removeAbandonedUpload deletes a staged file that the keeper has not installed in time.
func (u *Updater) removeAbandonedUpload() {
	// The box refuses updates while the lock is held, so a poll takes it only if there is work.
	if !u.hasAbandonedUpload() || !u.installMu.TryLock() {
		return
	}
	defer u.installMu.Unlock()
	if u.hasAbandonedUpload() {
		os.Remove(u.store.path(stagedFileName)) // after a failure, the next poll tries again
	}
}

func (u *Updater) hasAbandonedUpload() bool {
	if u.store.dir == "" {
		return false
	}
	info, err := os.Stat(u.store.path(stagedFileName))
	return err == nil && time.Since(info.ModTime()).Abs() > stagedLifetime
}
