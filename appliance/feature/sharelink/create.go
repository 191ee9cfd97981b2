package sharelink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// commitTimeout is how long a person waits for the other houses.
const commitTimeout = 10 * time.Second

// Settings are what a link allows.
type Settings struct {
	// AllowView: visitors see what is there. Send: they may add photos to an album, and see those. One is needed.
	AllowView, AllowUpload bool
	// KeepLocation: photos and films go out as they are.
	KeepLocation bool
	// Lifetime is how long it holds from now on: zero is Life, or for one that is changed as before.
	Lifetime time.Duration
	// Password is empty for none, or for one that is changed as before.
	Password string
}

// NoExpiry is the For of a link without an end.
const NoExpiry time.Duration = -1

// CreateOptions describes a new link.
type CreateOptions struct {
	Settings
	// Space is the name of one, and Path what in it is shown: "/" is all, which only albums and shared folders allow.
	Space, Path string
	// IdempotencyKey tells this wish from the person's others: made twice, it is one link. It must not be guessed.
	IdempotencyKey string
}

// CheckCanCommit returns why no link can be made or changed just now: space.ErrBoxOutdated, ErrPartitioned.
func (l *Manager) CheckCanCommit() error {
	err := l.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Level() < MinFormatLevel {
			return space.ErrBoxOutdated
		}
		return nil
	})
	if err == nil && l.cfg.Node.Partitioned() {
		return ErrPartitioned
	}
	return err
}

// PrepareLink returns a link to something that a person cares for, without terms and without making it.
// Who may not gets space.ErrNotFound or space.ErrReadOnly.
func (l *Manager) PrepareLink(ctx context.Context, user ident.AccountID, name, path string) (k Link, target space.Info, err error) {
	err = l.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		switch sp, ok := v.SpaceByName(name); {
		case !ok || sp.PermissionOf(user) == circlestate.PermissionNone || sp.Site != nil:
			return space.ErrNotFound
		case sp.PermissionOf(user) < circlestate.PermissionManage:
			return space.ErrReadOnly
		default:
			k = l.linkFromRecord(v, circlestate.ShareLink{Space: sp.ID, CreatedBy: user})
			return nil
		}
	})
	if err != nil {
		return k, target, err
	}
	fs, err := l.cfg.Spaces.ReadOnlySpace(k.Space)
	if err == nil {
		target, err = fs.Stat(ctx, path)
	}
	switch {
	case err != nil:
	case target.Path != "/":
		k.Node = target.NodeID
	case k.AlbumTitle == "":
		err = space.ErrReadOnly
	default:
		target.Name = k.AlbumTitle
	}
	return k, target, err
}

// SupportsUploads reports whether it leads to a whole album: only there can photos be sent.
func (k Link) SupportsUploads() bool { return k.IsWholeSpace() && !k.IsSharedFolder }

// Create makes a link.
func (l *Manager) Create(ctx context.Context, user ident.AccountID, opts CreateOptions) (Link, error) {
	k, _, err := l.PrepareLink(ctx, user, opts.Space, opts.Path)
	if err == nil {
		err = l.CheckCanCommit()
	}
	if err != nil {
		return Link{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if opts.Lifetime == 0 {
		opts.Lifetime = DefaultLifetime
	}
	if err := l.applySettings(ctx, &k, opts.Settings); err != nil {
		return Link{}, err
	}
	k.Salt = deriveSalt(k, opts.IdempotencyKey)
	secret, err := l.getOrCreateSecret(ctx)
	if err != nil {
		return Link{}, fmt.Errorf("%w: %w", ErrPartitioned, err)
	}
	k.Hash = deriveKey(secret, k.Salt).hash()
	if err := l.commitCommand(ctx, circlestate.Command{PutLink: &circlestate.PutLink{Link: k.ShareLink}}); err != nil && !errors.Is(err, space.ErrExists) {
		return Link{}, err
	}
	_ = waitForPropagation(ctx) // so that no house takes it for unknown; it is made all the same
	return l.Get(user, k.Hash)
}

// Update gives a link other terms; its address stays. With noPassword it has none afterwards.
func (l *Manager) Update(ctx context.Context, user ident.AccountID, hash KeyHash, t Settings, removePassword bool) error {
	k, err := l.Get(user, hash)
	if err != nil {
		return err
	}
	if removePassword {
		k.Password, t.Password = nil, ""
	}
	if err := l.applySettings(ctx, &k, t); err != nil {
		return err
	}
	if err := l.commitCommand(ctx, circlestate.Command{PutLink: &circlestate.PutLink{Link: k.ShareLink, IfVersion: k.Version}}); err != nil {
		return err
	}
	return waitForPropagation(ctx)
}

func (l *Manager) applySettings(ctx context.Context, k *Link, t Settings) (err error) {
	if k.AllowView, k.AllowUpload, k.KeepGeotags = t.AllowView, t.AllowUpload && k.SupportsUploads(), t.KeepLocation; !k.AllowView && !k.AllowUpload {
		return ErrNoPermissions
	}
	switch now, known := l.trustedNow(k.Created); {
	case t.Lifetime == NoExpiry:
		k.ExpiresAt = 0
	case t.Lifetime > 0 && !known:
		return ErrTimeUnknown
	case t.Lifetime > 0:
		k.ExpiresAt = now.Add(t.Lifetime).UnixMilli()
	}
	if t.Password != "" {
		k.Password, err = l.cfg.Hasher.HashPassword(ctx, t.Password)
	}
	return err
}

// commitCommand has the circle decide a command.
func (l *Manager) commitCommand(ctx context.Context, c circlestate.Command) error {
	if err := l.CheckCanCommit(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	proposedAt := time.Now()
	out, err := l.cfg.Node.ProposeCommand(ctx, c)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrPartitioned, err)
	}
	l.quorum.recordConfirmation(proposedAt)
	switch out.Code {
	case circlestate.Done:
		return nil
	case circlestate.NotFound:
		return space.ErrNotFound
	case circlestate.NotAuthorized:
		return space.ErrReadOnly
	case circlestate.AlreadyExists:
		return space.ErrExists
	case circlestate.VersionConflict:
		return space.ErrPrecondition
	case circlestate.LimitReached:
		return space.ErrLimitExceeded
	}
	return fmt.Errorf("decide on a link: %s", out.Code)
}
