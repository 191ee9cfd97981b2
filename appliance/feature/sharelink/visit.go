package sharelink

import (
	"context"
	"errors"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/circlestate"
)

// Visit is a link that opens, for one request.
type Visit struct {
	Link
	// Key is as it stands in its address.
	Key string
	// Target is what it leads to, once Enter has been called.
	Target space.Info
	// Guest is who has come, at a link that takes photos; zero for nobody yet.
	Guest Guest

	manager *Manager
	tokens  pathCipher
	files   *space.FS
}

// Open returns the link of a key if it opens here and now: else ErrLinkGone, ErrSuspended or ErrTimeUnknown.
// The caller sees to its password, and then calls Enter.
func (l *Manager) Open(ctx context.Context, text string) (*Visit, error) {
	key, ok := parseKey(text)
	if !ok {
		return nil, ErrLinkGone
	}
	l.quorum.refresh(ctx)
	k, err := l.findOpenLink(key.hash())
	if err != nil {
		return nil, err
	}
	return &Visit{Link: k, Key: key.encode(), manager: l, tokens: newPathCipher(k)}, nil
}

func (l *Manager) findOpenLink(hash KeyHash) (k Link, err error) {
	var isSite, ok bool
	now := l.cfg.Node.AgreedTime().UnixMilli()
	err = l.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		var record circlestate.ShareLink
		if record, ok = v.UsableShareLink(hash, now); ok {
			sp, _ := v.Space(record.Space)
			k, isSite = l.linkFromRecord(v, record), sp.Site != nil
		}
		return nil
	})
	switch {
	case l.revocations.contains(hash):
		return k, ErrLinkGone
	case err != nil, l.quorum.isSuspended(): // one that is not known may have been made meanwhile
		return k, ErrSuspended
	case !ok || isSite:
		return k, ErrLinkGone
	case k.ExpiresAt == 0:
		return k, nil
	}
	if _, known := l.trustedNow(k.Created); !known {
		return k, ErrTimeUnknown
	}
	return k, nil
}

// CheckStillValid returns nil while the link opens as it did, for what takes long.
func (v *Visit) CheckStillValid() error {
	k, err := v.manager.findOpenLink(v.Hash)
	if err == nil && (k.AllowView != v.AllowView || k.AllowUpload != v.AllowUpload || k.KeepGeotags != v.KeepGeotags || string(k.Password) != string(v.Password)) {
		return ErrLinkGone
	}
	return err
}

// LoadTarget finds what the link leads to; ErrLinkGone when that was removed.
func (v *Visit) LoadTarget(ctx context.Context) (err error) {
	if v.files, err = v.manager.cfg.Spaces.ReadOnlySpace(v.Space); err == nil {
		v.Target, err = v.manager.ResolveTarget(ctx, v.Link)
	}
	if errors.Is(err, space.ErrNotFound) {
		return ErrLinkGone
	}
	return err
}

// Files is the whole space, for the library of photos. Only paths that Path or List gave may be read through it.
func (v *Visit) Files() *space.FS { return v.files }

// PathToken returns what stands for a path in addresses. Visitors never name a path themselves.
func (v *Visit) PathToken(path string) string { return v.tokens.encryptPath(path) }

// ResolveToken returns what a token stands for, space.ErrNotFound unless the visitor may see that now.
func (v *Visit) ResolveToken(ctx context.Context, token string) (string, error) {
	path, ok := v.tokens.decryptToken(token)
	if !ok || !v.IsSharedPath(path) {
		return "", space.ErrNotFound
	}
	if v.AllowView {
		return path, nil
	}
	info, err := v.files.Stat(ctx, path)
	if err == nil && (v.Guest.ID == "" || string(info.Props[guestTagProp]) != v.guestTag()) {
		err = space.ErrNotFound
	}
	return path, err
}

// IsSharedPath reports whether a clean path is the thing, or in it and not hidden.
func (v *Visit) IsSharedPath(path string) bool {
	if path == "" || !space.IsWithin(path, v.Target.Path) || !v.Target.IsDir && path != v.Target.Path {
		return false
	}
	return !slices.ContainsFunc(strings.Split(path[len(v.Target.Path):], "/"), isHiddenName)
}

func isHiddenName(name string) bool {
	return strings.HasPrefix(name, ".") || name != "" && filetype.IsSystemFile(name)
}

// List returns what a visitor sees in a folder.
func (v *Visit) List(ctx context.Context, dir string) ([]space.Info, error) {
	if !v.AllowView || !v.IsSharedPath(dir) {
		return nil, space.ErrNotFound
	}
	list, err := v.files.List(ctx, dir)
	return slices.DeleteFunc(list, func(info space.Info) bool { return isHiddenName(info.Name) }), err
}
