package organizer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// FileGuard keeps the file frontends from removing or corrupting the calendars and address books in
// a user's own space. It protects:
//   - an item (an event, a to-do or a contact) from being overwritten with anything but an item;
//   - a collection that contains an item, has settings, or is the default collection, from being
//     deleted, moved or overwritten;
//   - likewise the folders Calendars and Contacts, if they contain a protected collection.
//
// Everything else in these folders is an ordinary file. The zero value protects nothing. All paths
// must be clean.
type FileGuard struct {
	organizer *Organizer
	files     *space.FS
}

// FileGuard returns the guard for a user's own space. If o is nil, the guard protects nothing.
func (o *Organizer) FileGuard(files *space.FS) FileGuard { return FileGuard{o, files} }

// The number of path elements of a collection and of an item.
const (
	collectionDepth = 2
	itemDepth       = 3
)

// classify returns what a path may be, judging by its names alone. The depth is 0 for a path that
// is never protected.
func (g FileGuard) classify(p string) (kind CollectionKind, depth int) {
	names := strings.SplitN(strings.TrimPrefix(p, "/"), "/", itemDepth+1)
	for _, k := range []CollectionKind{KindCalendar, KindAddressBook} {
		if strings.EqualFold(names[0], string(k)) { // an existing folder "contacts" serves as "Contacts"
			kind = k
		}
	}
	switch depth = len(names); {
	case g.organizer == nil, kind == "", depth > itemDepth,
		depth >= collectionDepth && isHiddenName(names[1]),
		depth == itemDepth && !(Collection{Kind: kind}).IsValidItemName(names[2]):
		return "", 0
	}
	return kind, depth
}

// MayBeItem reports whether a file at p would be an event or contact if it had suitable content.
func (g FileGuard) MayBeItem(p string) bool {
	_, depth := g.classify(p)
	return depth == itemDepth
}

// IsProtected reports whether a file or folder is protected. An entry that cannot be read at the
// moment counts as protected.
func (g FileGuard) IsProtected(ctx context.Context, info space.Info) bool {
	kind, depth := g.classify(info.Path)
	switch {
	case depth == 0, info.IsDir == (depth == itemDepth):
		return false
	case depth == itemDepth:
		return g.isItem(ctx, kind, info)
	case depth == collectionDepth && (info.Name == DefaultCollectionName || hasCollectionProps(info)):
		return true
	}
	children, err := g.files.List(ctx, info.Path)
	return err != nil || g.hasProtected(ctx, children)
}

func (g FileGuard) hasProtected(ctx context.Context, entries []space.Info) bool {
	return slices.ContainsFunc(entries, func(e space.Info) bool { return g.IsProtected(ctx, e) })
}

// hasCollectionProps reports whether a folder has settings of a collection, such as a title.
func hasCollectionProps(folder space.Info) bool {
	for name := range folder.Props {
		if strings.HasPrefix(name, "organizer.") || name == SupportedComponentsProp {
			return true
		}
	}
	return false
}

func (g FileGuard) isItem(ctx context.Context, kind CollectionKind, info space.Info) bool {
	if summary, ok := g.organizer.cachedSummary(g.files, kind, info); ok {
		return Item{Info: info, summary: summary}.isListed()
	}
	if ctx.Err() != nil {
		return true
	}
	it, _, err := g.organizer.readItem(ctx, g.files, kind, info.Path)
	return err != nil || it.isListed()
}

// CheckChange returns an error that matches [space.ErrReadOnly] if p is a protected folder.
func (g FileGuard) CheckChange(ctx context.Context, p string) error {
	if _, depth := g.classify(p); depth == 0 || depth == itemDepth {
		return nil
	}
	info, err := g.files.Stat(ctx, p)
	if err == nil && g.IsProtected(ctx, info) {
		return &space.CodedError{Cause: space.ErrReadOnly, Code: "calendar-protected"}
	}
	return ignoreError(ignoreError(err, space.ErrNotFound), space.ErrNotDirectory)
}

// CheckWrite returns an error that matches [space.ErrReadOnly] if a file at p would replace an item
// without being one, or would be another version of an item with a different name. Of two files with
// the same UID only the newer one is listed. content yields the file's size bytes.
func (g FileGuard) CheckWrite(ctx context.Context, p string, content io.Reader, size int64) error {
	kind, depth := g.classify(p)
	if depth != itemDepth {
		return nil
	}
	dir, name := space.Split(p)
	folder, err := g.files.Stat(ctx, dir)
	if err != nil {
		return ignoreError(err, space.ErrNotFound) // the write reports a missing folder
	}
	if size > MaxItemBytes {
		size = 0 // the file is no more an item than an empty one is
	}
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(size)); err != nil {
		return err
	}
	file := make([]byte, size)
	if _, err := io.ReadFull(content, file); err != nil {
		return err
	}
	summary, invalid := g.organizer.summarize(kind, file)
	existing, _, err := g.organizer.readItem(ctx, g.files, kind, p)
	switch exists := !errors.Is(err, space.ErrNotFound) && !errors.Is(err, space.ErrNotDirectory); {
	case invalid != nil && exists && existing.isListed():
		return &space.CodedError{Cause: space.ErrReadOnly, Code: "calendar-invalid"}
	case invalid != nil, existing.uid() == summary.uid, temporaryName.MatchString(name):
		return nil
	}
	return g.checkNotOtherVersion(ctx, collectionFromInfo(g.files, kind, folder), name, summary.uid, file)
}

// CheckWriteFrom is like [FileGuard.CheckWrite] for a copy of a file or folder in the space from.
func (g FileGuard) CheckWriteFrom(ctx context.Context, p string, from *space.FS, fromPath string) error {
	if !g.MayBeItem(p) {
		return nil
	}
	source, err := from.Open(ctx, fromPath)
	if errors.Is(err, space.ErrIsDirectory) {
		return g.CheckWrite(ctx, p, nil, 0)
	}
	if err != nil {
		return err
	}
	defer source.Close()
	return g.CheckWrite(ctx, p, source, source.Info().Size)
}

// temporaryName matches the temporary file or the backup with which an editor saves an item, such as
// "sedX4kQ1z" or "tmp8f2a.ics". Both versions then exist for a moment.
var temporaryName = regexp.MustCompile(`(?i)^[^.]*$|tmp|~|(^|[^a-z])temp[^a-z]|\.(bak|new|old)\.`)

func (g FileGuard) checkNotOtherVersion(ctx context.Context, c Collection, name, uid string, file []byte) error {
	err := g.organizer.checkUIDUnused(ctx, g.files, c, uid, name)
	conflict, ok := errors.AsType[*UIDConflictError](err)
	if !ok {
		return err
	}
	existing, _, err := loadFile(ctx, g.files, space.Join(c.Path, conflict.Name))
	if err != nil || bytes.Equal(existing, file) || path.Ext(conflict.Name) != "" && temporaryName.MatchString(conflict.Name) {
		return err
	}
	return &space.CodedError{Cause: space.ErrReadOnly, Code: "calendar-duplicate"}
}
