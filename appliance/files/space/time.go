package space

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/raftnode/fsm/catalog"
)

// modTimeProp is the property that stores a modification time that the catalog (the index of a
// space's files) cannot represent. The catalog has one time for each file content, in milliseconds
// since 1970. It cannot hold an earlier time and cannot change the time of a directory.
//
// The property also contains the time that the catalog had when the property was set, and is
// ignored once that time changes. A client that gives the file a new time therefore does not need
// to know about the property.
const modTimeProp = "redhen:modified" // value: the catalog's time, a space, and the actual time, both in Unix milliseconds

// CreationTimeProp is the property that holds the creation time of a file as reported by a client,
// in milliseconds since 1970.
const CreationTimeProp = "redhen:made"

// ClientCreationTime returns the creation time that the client reported for the file. If there is
// none, it returns the time at which the file was added to the space.
func (i Info) ClientCreationTime() time.Time {
	if value, ok := i.Props[CreationTimeProp]; ok {
		if ms, err := strconv.ParseInt(string(value), 10, 64); err == nil {
			return time.UnixMilli(ms)
		}
	}
	return i.CreatedAt
}

// timeProps returns the file properties that hold the times in o for which a directory entry has no
// field: the client's creation time, and a modification time before 1970. The argument stored is
// the value, in Unix milliseconds, that is written to the entry's own modification time field.
func (o PutOptions) timeProps(stored int64) map[string][]byte {
	props := map[string][]byte{}
	if isAtOrBeforeEpoch(o.ModTime) {
		props = withModTimeProp(nil, stored, o.ModTime)
	}
	if !o.CreationTime.IsZero() {
		props[CreationTimeProp] = strconv.AppendInt(nil, o.CreationTime.UnixMilli(), 10)
	}
	return props
}

// The range of times that every client can represent.
var (
	minFileTime = time.Date(1, 1, 2, 0, 0, 0, 0, time.UTC)
	maxFileTime = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
)

// IsValidFileTime reports whether t can be stored as the time of a file.
func IsValidFileTime(t time.Time) bool { return t.After(minFileTime) && t.Before(maxFileTime) }

// clientModTime returns the modification time of an entry as the author's client reported it.
func clientModTime(e catalog.Entry) time.Time {
	stored, own, ok := strings.Cut(string(e.DeadProps[modTimeProp]), " ")
	if ok && stored == strconv.FormatInt(e.ModTime, 10) {
		if ms, err := strconv.ParseInt(own, 10, 64); err == nil && IsValidFileTime(time.UnixMilli(ms)) {
			return time.UnixMilli(ms)
		}
	}
	return timeFromMillis(e.ModTime)
}

// withModTimeProp returns a copy of props in which modTimeProp records t as the entry's actual
// modification time. The argument stored is the value of the entry's own modification time field in
// Unix milliseconds. The property applies only while that field keeps this value.
func withModTimeProp(props map[string][]byte, stored int64, t time.Time) map[string][]byte {
	all := map[string][]byte{modTimeProp: []byte(strconv.FormatInt(stored, 10) + " " + strconv.FormatInt(t.UnixMilli(), 10))}
	for name, value := range props {
		if name != modTimeProp {
			all[name] = value
		}
	}
	return all
}

// isAtOrBeforeEpoch reports whether t is set and is not later than the Unix epoch, in which case the
// modification time field of a catalog entry cannot hold it.
func isAtOrBeforeEpoch(t time.Time) bool { return !t.IsZero() && t.UnixMilli() < 1 }

// SetProps changes the named dead properties of a file or directory. A nil value removes a
// property. All other properties are preserved, including those that another house sets
// concurrently.
func (f *FS) SetProps(ctx context.Context, p string, props map[string][]byte, opt WriteOptions) (WriteResult, error) {
	return f.SetPropsAndModTime(ctx, p, props, time.Time{}, opt)
}

// SetPropsAndModTime is like [FS.SetProps] but also sets the modification time, unless modified is
// zero. The content keeps its version.
func (f *FS) SetPropsAndModTime(ctx context.Context, p string, named map[string][]byte, modified time.Time, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolveExistingOrRoot(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	props := mergeProps(s.entry.DeadProps, named)
	op := catalog.Op{Kind: catalog.SetProps, Dir: s.parent.Node, Name: s.name, Node: s.entry.Node, BaseVersion: s.entry.VersionID,
		DeadProps: props, ChangedProps: slices.Sorted(maps.Keys(named))}
	switch {
	case modified.IsZero() || modified.Equal(clientModTime(*s.entry)):
	case s.entry.IsDir, isAtOrBeforeEpoch(modified), f.IsContentMissing(ctx, s.path): // a Put of missing content cannot be committed
		op.DeadProps, op.ChangedProps = withModTimeProp(props, s.entry.ModTime, modified), append(op.ChangedProps, modTimeProp)
	default:
		e, err := f.stat(ctx, s.path) // stat again, because s.entry may lack the content
		if err != nil {
			return WriteResult{}, err
		}
		// Writing the same content again changes the time without creating a new version.
		op.Kind, op.Content, op.ModTime, op.Precondition.MatchVersion = catalog.Put, &e.Content, modified.UnixMilli(), &e.VersionID
		op.Node, op.BaseVersion = e.Node, e.VersionID
		op.DeadProps, op.ChangedProps = withModTimeProp(props, op.ModTime, modified), append(op.ChangedProps, modTimeProp)
	}
	if len(op.ChangedProps) == 0 { // an empty ChangedProps would mean that all properties are replaced
		op.ChangedProps = []string{modTimeProp}
	}
	if !catalog.PropsWithinLimits(op.DeadProps) || !catalog.PropsWithinLimits(named) {
		return WriteResult{}, ErrPropsTooLarge
	}
	return f.write(ctx, s, op, opt.MinCopies)
}

// mergeProps returns a copy of props with the values in updates applied. A nil value removes a
// property.
func mergeProps(props, updates map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	maps.Copy(all, props)
	for name, value := range updates {
		if all[name] = value; value == nil {
			delete(all, name)
		}
	}
	return all
}
