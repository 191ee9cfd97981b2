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
const timeProp = "redhen:modified" // → "CATALOG OWN", both in milliseconds

// MadeProp is the property that has the time at which a program says a file was made, in
// milliseconds from 1970 on.
const MadeProp = "redhen:made"

// Made returns when a file was made, as its program said or as it came here.
func (i Info) Made() time.Time {
	if said, ok := i.Props[MadeProp]; ok {
		if ms, err := strconv.ParseInt(string(said), 10, 64); err == nil {
			return time.UnixMilli(ms)
		}
	}
	return i.Created
}

// times returns the properties for those times of a Put that the catalog has no place for.
func (o PutOptions) times(stored int64) map[string][]byte {
	props := map[string][]byte{}
	if early(o.ModTime) {
		props = withTime(nil, stored, o.ModTime)
	}
	if !o.Made.IsZero() {
		props[MadeProp] = strconv.AppendInt(nil, o.Made.UnixMilli(), 10)
	}
	return props
}

// The years that every program can write down.
var (
	firstTime = time.Date(1, 1, 2, 0, 0, 0, 0, time.UTC)
	lastTime  = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
)

// CanKeep reports whether a file can have the time.
func CanKeep(t time.Time) bool { return t.After(firstTime) && t.Before(lastTime) }

// ownTime returns the time of an entry as its author's program said it.
func ownTime(e catalog.Entry) time.Time {
	stored, own, ok := strings.Cut(string(e.Props[timeProp]), " ")
	if ok && stored == strconv.FormatInt(e.ModTime, 10) {
		if ms, err := strconv.ParseInt(own, 10, 64); err == nil && CanKeep(time.UnixMilli(ms)) {
			return time.UnixMilli(ms)
		}
	}
	return timeOf(e.ModTime)
}

// withTime returns the properties with a time for an entry that has another in the catalog.
func withTime(props map[string][]byte, stored int64, t time.Time) map[string][]byte {
	all := map[string][]byte{timeProp: []byte(strconv.FormatInt(stored, 10) + " " + strconv.FormatInt(t.UnixMilli(), 10))}
	for name, value := range props {
		if name != timeProp {
			all[name] = value
		}
	}
	return all
}

// early reports whether the catalog has no such time.
func early(t time.Time) bool { return !t.IsZero() && t.UnixMilli() < 1 }

// SetProps changes the dead properties of a file or directory that it names; a nil value removes one.
// The others stay, also those that another house sets at the same time.
func (f *FS) SetProps(ctx context.Context, p string, props map[string][]byte, opt WriteOptions) (Answer, error) {
	return f.SetTime(ctx, p, props, time.Time{}, opt)
}

// SetTime is SetProps that gives the file or directory its own time, too, unless that is
// zero. The content stays the version that it is.
func (f *FS) SetTime(ctx context.Context, p string, named map[string][]byte, modified time.Time, opt WriteOptions) (Answer, error) {
	s, err := f.orRoot(ctx, p)
	if err != nil {
		return Answer{}, err
	}
	props := changed(s.entry.Props, named)
	op := catalog.Op{Kind: catalog.SetProps, Dir: s.dir.Node, Name: s.name, Node: s.entry.Node, Base: s.entry.Version,
		Props: props, Only: slices.Sorted(maps.Keys(named))}
	switch {
	case modified.IsZero() || modified.Equal(ownTime(*s.entry)):
	case s.entry.IsDir || early(modified):
		op.Props, op.Only = withTime(props, s.entry.ModTime, modified), append(op.Only, timeProp)
	default:
		e, err := f.stat(ctx, s.path) // with its content
		if err != nil {
			return Answer{}, err
		}
		// The same bytes again: no new version, but the time is another.
		op.Kind, op.Content, op.ModTime, op.If.Match = catalog.Put, &e.Content, modified.UnixMilli(), &e.Version
		op.Node, op.Base = e.Node, e.Version
		op.Props, op.Only = withTime(props, op.ModTime, modified), append(op.Only, timeProp)
	}
	if len(op.Only) == 0 { // none named would be all
		op.Only = []string{timeProp}
	}
	if !catalog.PropsFit(op.Props) || !catalog.PropsFit(named) {
		return Answer{}, ErrTooMany
	}
	return f.write(ctx, s, op, opt.Insist)
}

// changed returns the properties with others set, or removed where those are nil.
func changed(props, by map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	maps.Copy(all, props)
	for name, value := range by {
		if all[name] = value; value == nil {
			delete(all, name)
		}
	}
	return all
}
