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

// The catalog has a time for each content, in milliseconds from 1970 on, and none that
// can be changed for a directory. Other times stand in a property, together with the
// catalog's own time: it counts only as long as that is the same, so that a program
// which gives the file another time need not know of it.
const modTimeProp = "redhen:modified" // → "CATALOG OWN", both in milliseconds

// CreationTimeProp is the property that has the time at which a program says a file was made, in
// milliseconds from 1970 on.
const CreationTimeProp = "redhen:made"

// ClientCreationTime returns when a file was made, as its program said or as it came here.
func (i Info) ClientCreationTime() time.Time {
	if value, ok := i.Props[CreationTimeProp]; ok {
		if ms, err := strconv.ParseInt(string(value), 10, 64); err == nil {
			return time.UnixMilli(ms)
		}
	}
	return i.Created
}

// timeProps returns the properties for those times of a Put that the catalog has no place for.
func (o PutOptions) timeProps(stored int64) map[string][]byte {
	props := map[string][]byte{}
	if isBeforeEpoch(o.ModTime) {
		props = withModTimeProp(nil, stored, o.ModTime)
	}
	if !o.CreationTime.IsZero() {
		props[CreationTimeProp] = strconv.AppendInt(nil, o.CreationTime.UnixMilli(), 10)
	}
	return props
}

// The years that every program can write down.
var (
	minFileTime = time.Date(1, 1, 2, 0, 0, 0, 0, time.UTC)
	maxFileTime = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
)

// IsValidFileTime reports whether a file can have the time.
func IsValidFileTime(t time.Time) bool { return t.After(minFileTime) && t.Before(maxFileTime) }

// clientModTime returns the time of an entry as its author's program said it.
func clientModTime(e catalog.Entry) time.Time {
	stored, own, ok := strings.Cut(string(e.Props[modTimeProp]), " ")
	if ok && stored == strconv.FormatInt(e.ModTime, 10) {
		if ms, err := strconv.ParseInt(own, 10, 64); err == nil && IsValidFileTime(time.UnixMilli(ms)) {
			return time.UnixMilli(ms)
		}
	}
	return timeFromMillis(e.ModTime)
}

// withModTimeProp returns the properties with a time for an entry that has another in the catalog.
func withModTimeProp(props map[string][]byte, stored int64, t time.Time) map[string][]byte {
	all := map[string][]byte{modTimeProp: []byte(strconv.FormatInt(stored, 10) + " " + strconv.FormatInt(t.UnixMilli(), 10))}
	for name, value := range props {
		if name != modTimeProp {
			all[name] = value
		}
	}
	return all
}

// isBeforeEpoch reports whether the catalog has no such time.
func isBeforeEpoch(t time.Time) bool { return !t.IsZero() && t.UnixMilli() < 1 }

// SetProps changes the dead properties of a file or directory that it names; a nil value removes one.
// The others stay, also those that another house sets at the same time.
func (f *FS) SetProps(ctx context.Context, p string, props map[string][]byte, opt WriteOptions) (WriteResult, error) {
	return f.SetPropsAndModTime(ctx, p, props, time.Time{}, opt)
}

// SetPropsAndModTime is SetProps that gives the file or directory its own time, too, unless that is
// zero. The content stays the version that it is.
func (f *FS) SetPropsAndModTime(ctx context.Context, p string, named map[string][]byte, modified time.Time, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolveExistingOrRoot(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	props := mergeProps(s.entry.Props, named)
	op := catalog.Op{Kind: catalog.SetProps, Dir: s.parent.Node, Name: s.name, Node: s.entry.Node, BaseWrite: s.entry.Version,
		Props: props, ChangedProps: slices.Sorted(maps.Keys(named))}
	switch {
	case modified.IsZero() || modified.Equal(clientModTime(*s.entry)):
	case s.entry.IsDir || isBeforeEpoch(modified):
		op.Props, op.ChangedProps = withModTimeProp(props, s.entry.ModTime, modified), append(op.ChangedProps, modTimeProp)
	default:
		e, err := f.stat(ctx, s.path) // with its content
		if err != nil {
			return WriteResult{}, err
		}
		// The same bytes again: no new version, but the time is another.
		op.Kind, op.Content, op.ModTime, op.If.Match = catalog.Put, &e.Content, modified.UnixMilli(), &e.Version
		op.Node, op.BaseWrite = e.Node, e.Version
		op.Props, op.ChangedProps = withModTimeProp(props, op.ModTime, modified), append(op.ChangedProps, modTimeProp)
	}
	if len(op.ChangedProps) == 0 { // none named would be all
		op.ChangedProps = []string{modTimeProp}
	}
	if !catalog.PropsWithinLimits(op.Props) || !catalog.PropsWithinLimits(named) {
		return WriteResult{}, ErrLimitExceeded
	}
	return f.write(ctx, s, op, opt.MinCopies)
}

// mergeProps returns the properties with others set, or removed where those are nil.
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
