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
	// Thing is what it leads to, once Enter has been called.
	Thing space.Info
	// Guest is who has come, at a link that takes photos; zero for nobody yet.
	Guest Guest

	links *Links
	seal  seal
	files *space.FS
}

// Open returns the link of a key if it opens here and now: else ErrEnded, ErrRests or ErrNoTime.
// The caller sees to its password, and then calls Enter.
func (l *Links) Open(ctx context.Context, text string) (*Visit, error) {
	key, ok := parseKey(text)
	if !ok {
		return nil, ErrEnded
	}
	l.company.renew(ctx)
	k, err := l.opens(key.hash())
	if err != nil {
		return nil, err
	}
	return &Visit{Link: k, Key: key.text(), links: l, seal: sealOf(k)}, nil
}

func (l *Links) opens(hash Hash) (k Link, err error) {
	var site, ok bool
	now := l.cfg.Node.Date().UnixMilli()
	err = l.cfg.Node.Directory(func(v circlestate.View) error {
		var record circlestate.Link
		if record, ok = v.OpenLink(hash, now); ok {
			sp, _ := v.Space(record.Space)
			k, site = l.linkOf(v, record), sp.Site != nil
		}
		return nil
	})
	switch {
	case l.ends.has(hash):
		return k, ErrEnded
	case err != nil, l.company.rests(): // one that is not known may have been made meanwhile
		return k, ErrRests
	case !ok || site:
		return k, ErrEnded
	case k.Until == 0:
		return k, nil
	}
	if _, known := l.now(k.Created); !known {
		return k, ErrNoTime
	}
	return k, nil
}

// Holds returns nil while the link opens as it did, for what takes long.
func (v *Visit) Holds() error {
	k, err := v.links.opens(v.Hash)
	if err == nil && (k.Look != v.Look || k.Send != v.Send || k.Places != v.Places || string(k.Password) != string(v.Password)) {
		return ErrEnded
	}
	return err
}

// Enter finds what the link leads to; ErrEnded when that was removed.
func (v *Visit) Enter(ctx context.Context) (err error) {
	if v.files, err = v.links.cfg.Spaces.Shown(v.Space); err == nil {
		v.Thing, err = v.links.Thing(ctx, v.Link)
	}
	if errors.Is(err, space.ErrNotFound) {
		return ErrEnded
	}
	return err
}

// Files is the whole space, for the library of photos. Only paths that Path or List gave may be read through it.
func (v *Visit) Files() *space.FS { return v.files }

// Token returns what stands for a path in addresses. Visitors never name a path themselves.
func (v *Visit) Token(path string) string { return v.seal.token(path) }

// Path returns what a token stands for, space.ErrNotFound unless the visitor may see that now.
func (v *Visit) Path(ctx context.Context, token string) (string, error) {
	path, ok := v.seal.path(token)
	if !ok || !v.Within(path) {
		return "", space.ErrNotFound
	}
	if v.Look {
		return path, nil
	}
	info, err := v.files.Stat(ctx, path)
	if err == nil && (v.Guest.ID == "" || string(info.Props[guestProp]) != v.mark()) {
		err = space.ErrNotFound
	}
	return path, err
}

// Within reports whether a clean path is the thing, or in it and not hidden.
func (v *Visit) Within(path string) bool {
	if path == "" || !space.Within(path, v.Thing.Path) || !v.Thing.Dir && path != v.Thing.Path {
		return false
	}
	return !slices.ContainsFunc(strings.Split(path[len(v.Thing.Path):], "/"), hidden)
}

func hidden(name string) bool {
	return strings.HasPrefix(name, ".") || name != "" && filetype.Leftover(name)
}

// List returns what a visitor sees in a folder.
func (v *Visit) List(ctx context.Context, dir string) ([]space.Info, error) {
	if !v.Look || !v.Within(dir) {
		return nil, space.ErrNotFound
	}
	list, err := v.files.List(ctx, dir)
	return slices.DeleteFunc(list, func(info space.Info) bool { return hidden(info.Name) }), err
}
