package rebuild

import (
	"context"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// The first bytes of the keys of a space's state; see docs/reference/backup-format.md.
const (
	namesTable    = 0x12
	contentsTable = 0x13
)

// Lists reads the index and the states of a snapshot. Where both copies of a piece are lost, it takes
// what it can from other dates. It is not safe for concurrent use, but its Reader is.
type Lists struct {
	Reader *format.Reader
	// Snapshot is the requested one, or the nearest one whose index is readable.
	Snapshot format.Snapshot
	Index    format.Index

	source format.Source
	others []otherDate // nil until damage needs them
}

// otherDate is another snapshot with its index.
type otherDate struct {
	format.Snapshot
	index format.Index
}

// OpenLists reads the index of a snapshot, whose keys must include those of the later snapshots.
func OpenLists(ctx context.Context, source format.Source, s format.Snapshot) (*Lists, error) {
	l := &Lists{Reader: format.NewRestoreReader(source, s.Keys), Snapshot: s, source: source}
	var err error
	l.Index, err = l.Reader.Index(ctx, s)
	if !format.IsLost(err) {
		return l, err
	}
	if err := l.findOtherDates(ctx); err != nil {
		return nil, err
	}
	if len(l.others) == 0 {
		return nil, err
	}
	l.Snapshot = l.others[0].Snapshot
	l.Snapshot.Keys = s.Keys
	l.Index = l.others[0].index
	l.others = l.others[1:]
	return l, nil
}

// findOtherDates reads the indexes of the other snapshots, once.
func (l *Lists) findOtherDates(ctx context.Context) error {
	if l.others != nil {
		return nil
	}
	snapshots, err := format.OtherSnapshots(ctx, l.source, l.Snapshot)
	if err != nil {
		return err
	}
	others := []otherDate{}
	for _, s := range snapshots {
		index, err := l.Reader.Index(ctx, s)
		if err != nil && !format.IsLost(err) {
			return err
		}
		if err == nil && s.FormatLevel <= layout.FormatLevel {
			others = append(others, otherDate{s, index})
		}
	}
	l.others = others
	return nil
}

func stateIn(index format.Index, shard ident.ShardID) format.Stream {
	if shard == ident.CircleShard {
		return index.Circle
	}
	return index.Spaces[shard]
}

// salvage calls fn for what is left of a state, and for the records with which other dates fill its gaps.
func (l *Lists) salvage(ctx context.Context, shard ident.ShardID, fn func(key, value []byte, from time.Time) error) error {
	if err := l.findOtherDates(ctx); err != nil {
		return err
	}
	var states []format.DatedState
	for _, other := range l.others {
		state := stateIn(other.index, shard)
		if state != nil && other.FormatLevel <= l.Snapshot.FormatLevel {
			states = append(states, format.DatedState{Time: other.Time, Stream: state})
		}
	}
	return l.Reader.Salvage(ctx, stateIn(l.Index, shard), states, fn)
}

// ListDamage describes a state of which a part was lost. It can have cost more files than it names.
// The paths are relative to the space.
type ListDamage struct {
	IsEmpty bool `json:"empty,omitempty"` // nothing was left
	// HasLostAndFound means that the space has the folder for files without a name or location.
	HasLostAndFound bool `json:"lost_and_found,omitempty"`
	// Lost has the files whose content is lost. Some have an older version instead.
	Lost []string `json:"lost,omitempty"`
	// Replaced has the files whose content is from another date, and may differ for that reason.
	Replaced []string `json:"replaced,omitempty"`
}

// State is a state of a backup in a temporary file. It is not safe for concurrent use.
type State struct {
	Damage *ListDamage // nil if the state is whole

	file    *kv.Store
	repairs *kv.Layer // nil without repairs
}

// View calls fn with the state.
func (s *State) View(fn func(kv.Reader) error) error {
	return s.file.View(func(r kv.Reader) error {
		if s.repairs != nil {
			r = s.repairs.WithBase(r)
		}
		return fn(r)
	})
}

// Close closes the file, and does not remove it.
func (s *State) Close() error { return s.file.Close() }

// OpenState downloads a state to a new file at path, and repairs that of a space if it has gaps. The
// caller closes the state and removes the file.
func (l *Lists) OpenState(ctx context.Context, shard ident.ShardID, path string) (*State, error) {
	s, err := writeState(path, func(put putFunc) error { return l.Reader.Records(ctx, stateIn(l.Index, shard), put) })
	if !format.IsLost(err) {
		return s, err
	}
	return l.openDamagedState(ctx, shard, path, catalog.WriteID{Incarnation: entry.NewIncarnation(0)})
}

// OpenCircleState is [Lists.OpenState] for the circle state. Like a restore, it prefers the whole state
// of the nearest other date to a damaged one, and then returns that date.
func (l *Lists) OpenCircleState(ctx context.Context, path string) (*State, time.Time, error) {
	openWhole := func(index format.Index) (*State, error) {
		return writeState(path, func(put putFunc) error { return l.Reader.Records(ctx, index.Circle, put) })
	}
	if s, err := openWhole(l.Index); !format.IsLost(err) {
		return s, time.Time{}, err
	}
	if err := l.findOtherDates(ctx); err != nil {
		return nil, time.Time{}, err
	}
	for _, other := range l.others {
		if s, err := openWhole(other.index); !format.IsLost(err) {
			return s, other.Time, err
		}
	}
	s, err := l.OpenState(ctx, ident.CircleShard, path)
	return s, time.Time{}, err
}

// openDamagedState is [Lists.OpenState] for a state with gaps. by names the writes of the repair.
func (l *Lists) openDamagedState(ctx context.Context, shard ident.ShardID, path string, by catalog.WriteID) (*State, error) {
	damage := &ListDamage{IsEmpty: true}
	borrowed := map[catalog.NodeID]time.Time{}
	hasOwnEntries := true
	s, err := writeState(path, func(put putFunc) error {
		return l.salvage(ctx, shard, func(key, value []byte, from time.Time) error {
			damage.IsEmpty = false
			if !from.IsZero() && key[0] == namesTable {
				hasOwnEntries = false
			}
			if !from.IsZero() && key[0] == contentsTable && len(key) == 1+len(catalog.NodeID{}) {
				borrowed[catalog.NodeID(key[1:])] = from
			}
			return put(key, value)
		})
	})
	if err != nil {
		return nil, err
	}
	s.Damage = damage
	if shard == ident.CircleShard {
		return s, nil
	}
	err = s.file.View(func(r kv.Reader) error {
		s.repairs = kv.NewLayer(r)
		damage.Lost = catalog.Repair(s.repairs, by, l.Snapshot.Time.UnixMilli())
		damage.Replaced = l.findReplaced(catalog.View{Reader: s.repairs}, borrowed, hasOwnEntries, damage.Lost)
		_, err := catalog.View{Reader: s.repairs}.Stat(catalog.LostAndFoundDirName)
		damage.HasLostAndFound = err == nil
		return nil
	})
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// findReplaced returns the files that have their content from another date, except those that are
// known not to have changed since then, and those in lost. Only the state's own entries can show
// that, because an entry from another date does not know of later changes.
func (l *Lists) findReplaced(view catalog.View, borrowed map[catalog.NodeID]time.Time, hasOwnEntries bool, lost []string) (paths []string) {
	for node, from := range borrowed {
		e, exists := view.EntryByNodeID(node)
		path, _ := view.Path(node)
		path = strings.TrimPrefix(path, "/")
		isUnchanged := hasOwnEntries && e.ChangedAt < from.UnixMilli() && !from.After(l.Snapshot.Time)
		if exists && !isUnchanged && !slices.Contains(lost, path) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

func writeState(path string, records func(putFunc) error) (*State, error) {
	err := kv.WriteFile(path, func(put putFunc) (index, term uint64, err error) { return 1, 1, records(put) })
	if err != nil {
		return nil, err
	}
	file, err := kv.OpenLazy(path)
	if err != nil {
		return nil, err
	}
	return &State{file: file}, nil
}
