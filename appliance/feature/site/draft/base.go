package draft

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"path"
	"slices"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
)

// base is what was published when a draft was begun, by the names of the files. By it a change
// in site.Public is told from one in the draft.
type base map[string]pair

// pair is the version of a published file and that of its copy in the draft, which is empty when it got none.
type pair [2]string

func basePath(draft space.Info) string { return site.Work + draft.Node.String() + ".json" }

// note stores the base of a folder that is to be the draft.
func (d Draft) note(ctx context.Context, laid, public tree, copied bool) error {
	b := base{}
	for name := range public.files {
		versions := pair{public.version(name)}
		if copied {
			versions[1] = laid.version(name)
		}
		b[name] = versions
	}
	_, err := d.fs.Put(ctx, basePath(laid.top), bytes.NewReader(inJSON(b)), space.PutOptions{})
	return err
}

// baseOf returns the base of a draft. One that a file manager made has none: it stands for the files that are older than it.
func (d Draft) baseOf(ctx context.Context, draft, public tree) (base, error) {
	b := base{}
	file, err := d.fs.Open(ctx, basePath(draft.top))
	if err == nil {
		defer file.Close()
		var text []byte
		if text, err = io.ReadAll(file); err == nil && json.Unmarshal(text, &b) == nil && b != nil {
			return b, nil
		}
	}
	if err != nil && !errors.Is(err, space.ErrNotFound) && !errors.Is(err, space.ErrOwed) {
		return nil, err
	}
	b = base{}
	for name, info := range public.files {
		if !info.Created.After(draft.top.Created) {
			b[name] = pair{public.version(name)}
		}
	}
	return b, nil
}

// carry does in mine what was done in theirs since the base, to the files that mine has left alone. The base follows.
func (d Draft) carry(ctx context.Context, b base, theirs, mine tree, r *Result) error {
	changed, err := d.changes(ctx, b, theirs, mine, r)
	if err != nil {
		return err
	}
	type outcome struct {
		name, version string
		blocked       bool
	}
	all := make([]*outcome, len(changed))
	for i, name := range changed {
		all[i] = &outcome{name: name}
	}
	err = each(ctx, all, func(ctx context.Context, o *outcome) (err error) {
		o.version, err = d.carryOne(ctx, theirs, mine, o.name)
		o.blocked = errors.Is(err, space.ErrSameName) || errors.Is(err, space.ErrNotDirectory) || errors.Is(err, space.ErrIsDirectory)
		if o.blocked {
			return nil
		}
		return err
	})
	for _, o := range all {
		if b[o.name] = (pair{theirs.version(o.name), o.version}); o.blocked {
			r.Replaced = append(r.Replaced, o.name)
		} else {
			r.Carried = append(r.Carried, o.name)
		}
	}
	return err
}

// changes returns the names that are to be carried, and tells of those that both have changed.
func (d Draft) changes(ctx context.Context, b base, theirs, mine tree, r *Result) (changed []string, err error) {
	names := slices.AppendSeq(theirs.names(), maps.Keys(b))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		was := b[name]
		if was[0] == theirs.version(name) {
			continue
		}
		same, err := d.sameBytes(ctx, theirs, mine, name)
		switch {
		case err != nil:
			return nil, err
		case same:
			b[name] = pair{theirs.version(name), mine.version(name)}
		case was[1] == mine.version(name) && (was[1] != "" || was[0] == ""):
			changed = append(changed, name)
		default:
			b[name] = pair{theirs.version(name), was[1]}
			r.Replaced = append(r.Replaced, name)
		}
	}
	return changed, nil
}

// carryOne makes a file of mine what it is in theirs, and returns its version.
func (d Draft) carryOne(ctx context.Context, theirs, mine tree, name string) (string, error) {
	if theirs.version(name) == "" {
		_, err := d.fs.Remove(ctx, mine.at(name), space.WriteOptions{})
		return "", ignore(err, space.ErrNotFound)
	}
	if slices.Contains(mine.dirs, name) {
		return "", space.ErrIsDirectory
	}
	if err := d.makeFolders(ctx, mine.path, []string{path.Dir(name)}); err != nil {
		return "", err
	}
	a, err := d.fs.Copy(ctx, theirs.at(name), mine.at(name), space.CopyOptions{Overwrite: true})
	return versionOf(a.Info), ignore(err, space.ErrNotFound)
}
