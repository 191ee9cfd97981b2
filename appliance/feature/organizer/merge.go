package organizer

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// ancestorsProp lists the versions that an edit builds on, the newest first, as short hashes. It
// lets a merge find the version that two edits have in common.
const ancestorsProp = "redhen:ancestors"

const (
	ancestorSize = 8 // bytes of one hash
	maxAncestors = 8
)

// conflictSuffix follows the title of a conflict copy.
const conflictSuffix = " (conflicting edit)"

func ancestorOf(version space.Info) []byte {
	return []byte(contentline.Hash(version.Version.String())[:ancestorSize])
}

// propsAfter returns the properties for the version that follows one.
func propsAfter(version space.Info) map[string][]byte {
	older := version.Props[ancestorsProp]
	props := map[string][]byte{}
	maps.Copy(props, version.Props)
	props[ancestorsProp] = append(ancestorOf(version), older[:min(len(older), (maxAncestors-1)*ancestorSize)]...)
	return props
}

// fold merges a conflict copy into the file that was meant, and removes it. Where both changed the
// same field, the newer edit wins, and the older one becomes an item of its own.
//
// Each step can be repeated, and two houses that do it at once write the same bytes.
func (o *Organizer) fold(ctx context.Context, files *space.FS, c Collection, beside, meant Item) (space.Info, error) {
	if err := budget.Reserve(ctx, budget.ForText(2*(beside.Size+meant.Size))); err != nil {
		return space.Info{}, err
	}
	older, newer := meant, beside
	if byAge(beside, meant) < 0 {
		older, newer = newer, older
	}
	a, errNewer := readVersion(ctx, files, c.Kind, newer.Info)
	b, errOlder := readVersion(ctx, files, c.Kind, older.Info)
	base, errBase := commonAncestor(ctx, files, c.Kind, beside.Info, meant.Info)
	if err := cmp.Or(errNewer, errOlder, errBase); err != nil {
		return space.Info{}, err
	}
	merged, conflict := contentline.Merge(base, a, b)
	// mutant: the newer edit replaces the older one
	if conflict {
		other, _ := contentline.Merge(base, b, a)
		if err := o.keepConflict(ctx, files, c, other, contentline.Hash(beside.Version.String())); err != nil {
			return space.Info{}, err
		}
	}
	answer, err := files.Put(ctx, meant.Path, bytes.NewReader(merged.Bytes()), space.PutOptions{
		WriteOptions: space.WriteOptions{IfMatch: []string{meant.ETag()}}, ModTime: newer.ModTime, Props: propsAfter(meant.Info),
	})
	if err != nil || answer.Beside {
		return space.Info{}, cmp.Or(err, space.ErrPrecondition)
	}
	_, err = files.Remove(ctx, beside.Path, space.WriteOptions{IfMatch: []string{beside.ETag()}})
	return answer.Info, err
}

func readVersion(ctx context.Context, files *space.FS, kind Kind, version space.Info) (*contentline.Part, error) {
	f, err := files.OpenVersion(ctx, version.Path, version.Version)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file, err := budget.ReadText(ctx, f, f.Size(), MaxItem)
	if err != nil {
		return nil, err
	}
	return parse(kind, file)
}

// commonAncestor returns the newest version of meant on which beside builds, and nil if that is not
// known or no longer there. A merge without one loses nothing, but finds more conflicts.
func commonAncestor(ctx context.Context, files *space.FS, kind Kind, beside, meant space.Info) (*contentline.Part, error) {
	history, err := files.Versions(ctx, meant.Path)
	if err != nil {
		return nil, err
	}
	for ancestor := range slices.Chunk(beside.Props[ancestorsProp], ancestorSize) {
		if i := slices.IndexFunc(history, func(v space.Info) bool { return bytes.Equal(ancestorOf(v), ancestor) }); i >= 0 {
			base, _ := readVersion(ctx, files, kind, history[i]) // see above
			return base, nil
		}
	}
	return nil, nil
}

// keepConflict stores the losing side of a conflict under a UID of its own, with a title that says so.
func (o *Organizer) keepConflict(ctx context.Context, files *space.FS, c Collection, side *contentline.Part, uid string) error {
	side, err := parse(c.Kind, side.Bytes()) // a copy that shares nothing
	if err != nil {
		return err
	}
	entries, label, title := side.Parts, "SUMMARY", ""
	if c.Kind == Book {
		entries, label = []*contentline.Part{side}, "FN"
	}
	for _, p := range entries {
		if p.Name == "VTIMEZONE" {
			continue
		}
		title = cmp.Or(title, p.Get(label).Text())
		p.Set("UID", uid)
		p.Set(label, p.Get(label).Value+conflictSuffix)
		if n := p.Get("N"); n.Name != "" { // phones show that, not FN
			family, rest, _ := strings.Cut(n.Value, ";")
			p.Set("N", family+conflictSuffix+";"+rest)
		}
	}
	_, err = files.Put(ctx, space.Join(c.Path, uid+c.Kind.Ending()), bytes.NewReader(side.Bytes()), space.PutOptions{IfNoneMatch: []string{"*"}})
	if err == nil && o.OnConflict != nil {
		o.OnConflict(ctx, files.Account(), title)
	}
	return unless(err, space.ErrPrecondition)
}
