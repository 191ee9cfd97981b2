package organizer

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// ancestorVersionsProp is the file property that lists the versions on which an edit is based, as short
// hashes, newest first. A merge uses it to find the common ancestor of two edits.
const ancestorVersionsProp = "redhen:ancestors"

const (
	ancestorHashSize    = 8 // bytes per hash
	maxAncestorVersions = 8
)

// conflictTitleSuffix is appended to the title of the extra event or contact that keeps the older
// of two edits that could not be merged.
const conflictTitleSuffix = " (conflicting edit)"

func ancestorHash(version space.Info) []byte {
	return []byte(contentline.HashLines(version.VersionID.String())[:ancestorHashSize])
}

// nextVersionProps returns the file properties for an edit that is based on version. They are those
// of version, with its hash added to the list in [ancestorVersionsProp].
func nextVersionProps(version space.Info) map[string][]byte {
	older := version.Props[ancestorVersionsProp]
	props := map[string][]byte{}
	maps.Copy(props, version.Props)
	props[ancestorVersionsProp] = append(ancestorHash(version), older[:min(len(older), (maxAncestorVersions-1)*ancestorHashSize)]...)
	return props
}

// mergeConflictCopy merges a conflict copy into the original file and deletes the copy. If both
// edits changed the same field, the newer edit wins and the older edit becomes a separate item.
//
// Every step is idempotent, and two houses that merge concurrently write the same bytes.
func (o *Organizer) mergeConflictCopy(ctx context.Context, files *space.FS, c Collection, conflictCopy, original Item) (space.Info, error) {
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(2*(conflictCopy.Size+original.Size))); err != nil {
		return space.Info{}, err
	}
	older, newer := original, conflictCopy
	if compareByModTime(conflictCopy, original) < 0 {
		older, newer = newer, older
	}
	a, errNewer := readVersion(ctx, files, c.Kind, newer.Info)
	b, errOlder := readVersion(ctx, files, c.Kind, older.Info)
	base, errBase := commonAncestor(ctx, files, c.Kind, conflictCopy.Info, original.Info)
	if err := cmp.Or(errNewer, errOlder, errBase); err != nil {
		return space.Info{}, err
	}
	merged, conflict := contentline.Merge(base, a, b)
	// mutant: keep only one of two conflicting organizer edits
	if conflict {
		other, _ := contentline.Merge(base, b, a)
		if err := o.saveLosingEdit(ctx, files, c, other, contentline.HashLines(conflictCopy.VersionID.String())); err != nil {
			return space.Info{}, err
		}
	}
	written, err := files.Put(ctx, original.Path, bytes.NewReader(merged.Bytes()), space.PutOptions{
		WriteOptions: space.WriteOptions{IfMatch: []string{original.ETag()}}, ModTime: newer.ModTime, Props: nextVersionProps(original.Info),
	})
	if err != nil || written.IsConflictCopy {
		return space.Info{}, cmp.Or(err, space.ErrPrecondition)
	}
	_, err = files.Remove(ctx, conflictCopy.Path, space.WriteOptions{IfMatch: []string{conflictCopy.ETag()}})
	return written.Info, err
}

func readVersion(ctx context.Context, files *space.FS, kind CollectionKind, version space.Info) (*contentline.Component, error) {
	f, err := files.OpenVersion(ctx, version.Path, version.VersionID)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file, err := budget.ReserveAndReadBody(ctx, f, f.Size(), MaxItemBytes)
	if err != nil {
		return nil, err
	}
	return parseItem(kind, file)
}

// commonAncestor returns the base for a three-way merge of two concurrent edits: the newest version
// in the history of original on which conflictCopy is based. It returns nil if that version is
// unknown or has been removed. A merge without a base loses no data, but it finds more conflicts.
func commonAncestor(ctx context.Context, files *space.FS, kind CollectionKind, conflictCopy, original space.Info) (*contentline.Component, error) {
	history, err := files.Versions(ctx, original.Path)
	if err != nil {
		return nil, err
	}
	for ancestor := range slices.Chunk(conflictCopy.Props[ancestorVersionsProp], ancestorHashSize) {
		if i := slices.IndexFunc(history, func(v space.Info) bool { return bytes.Equal(ancestorHash(v), ancestor) }); i >= 0 {
			base, _ := readVersion(ctx, files, kind, history[i]) // on error, merge without an ancestor
			return base, nil
		}
	}
	return nil, nil
}

// saveLosingEdit stores side, the older of two concurrent edits that changed the same field, as a
// separate event or contact. The new item gets the given UID and a title that marks it as
// conflicting.
func (o *Organizer) saveLosingEdit(ctx context.Context, files *space.FS, c Collection, side *contentline.Component, uid string) error {
	side, err := parseItem(c.Kind, side.Bytes()) // makes a deep copy
	if err != nil {
		return err
	}
	entries, label, title := side.Children, "SUMMARY", ""
	if c.Kind == KindAddressBook {
		entries, label = []*contentline.Component{side}, "FN"
	}
	for _, p := range entries {
		if p.Name == "VTIMEZONE" {
			continue
		}
		title = cmp.Or(title, p.FirstProperty(label).Text())
		p.SetProperty("UID", uid)
		p.SetProperty(label, p.FirstProperty(label).Value+conflictTitleSuffix)
		if n := p.FirstProperty("N"); n.Name != "" { // phones display the vCard's structured name (N) rather than FN
			family, rest, _ := strings.Cut(n.Value, ";")
			p.SetProperty("N", family+conflictTitleSuffix+";"+rest)
		}
	}
	_, err = files.Put(ctx, space.Join(c.Path, uid+c.Kind.FileExtension()), bytes.NewReader(side.Bytes()), space.PutOptions{IfNoneMatch: []string{"*"}})
	if err == nil && o.OnEditConflict != nil {
		o.OnEditConflict(ctx, files.Account(), title)
	}
	return ignoreError(err, space.ErrPrecondition)
}
