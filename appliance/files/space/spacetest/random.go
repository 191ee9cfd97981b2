package spacetest

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

// RandomChanges changes a space in all the ways that a view derived from it must survive: by ordinary
// writes, rewinds, merges, writes that are lost again, and snapshots from another box.
type RandomChanges struct {
	T     testing.TB
	Store *Store
	Rand  *rand.Rand
	// Folders are the paths in which files get one of Names.
	Folders, Names []string
	// Props lists the values that each property may get.
	Props []Prop
	// Content, if not nil, returns the content for a new version of a file.
	Content func() string
	// OnPut, if not nil, is called for each new version of a file.
	OnPut func(space.Info)

	times        []time.Time // to which a rewind may return
	earlier      *Store      // a state from before the last few changes
	incarnations uint64
}

// Prop is a property with one of its values.
type Prop struct{ Name, Value string }

// Next makes one change, which may be rejected.
func (r *RandomChanges) Next() {
	r.times = append(r.times, r.Store.Now())
	r.Store.AdvanceClock(time.Hour)
	switch n := r.Rand.IntN(40); {
	case n == 0:
		r.rewind()
	case n == 1:
		other := r.divergedCopy()
		r.write(r.Store)
		r.merge(other)
	case n == 2:
		r.replaceState(r.divergedCopy())
	case n <= 4 && r.earlier != nil:
		r.replaceState(r.earlier)
		r.earlier = nil
	case n <= 6:
		r.earlier = r.copyStore()
	default:
		r.write(r.Store)
	}
}

// DuringRejectedWrite calls read, which derives a view. A pending write appears just after read has
// looked up its first digest, and is rejected when read returns. The space then has its earlier digests
// again.
func (r *RandomChanges) DuringRejectedWrite(read func()) {
	before := r.copyStore()
	r.Store.withView(func(catalog.View) { r.Store.afterNextStat = func() { r.write(r.Store) } })
	read()
	r.replaceState(before)
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// write makes an ordinary write. Many are rejected, because the names collide on purpose.
func (r *RandomChanges) write(s *Store) {
	ctx, fs := context.Background(), space.New(space.Config{Store: s, Account: "ada", Now: s.Now})
	existing, _, _ := s.Find(ctx, "", catalog.FileQuery{IncludeDirs: true}, 1<<20)
	slices.SortFunc(existing, func(a, b catalog.SearchResult) int { return strings.Compare(a.Path, b.Path) })
	dir := pick(r.Rand, r.Folders)
	newPath, n := space.Join(dir, pick(r.Rand, r.Names)), r.Rand.IntN(20)
	if n < 9 || len(existing) == 0 {
		fs.EnsureFolder(ctx, dir)
		modified := time.Unix(1e9+r.Rand.Int64N(50)*1e5, 0)
		content := strings.Repeat("x", 1+r.Rand.IntN(8))
		if r.Content != nil {
			content = r.Content()
		}
		result, err := fs.Put(ctx, newPath, strings.NewReader(content), space.PutOptions{ModTime: modified})
		if err == nil && r.OnPut != nil {
			r.OnPut(result.Info)
		}
		return
	}
	target, prop := pick(r.Rand, existing), pick(r.Rand, r.Props)
	if target.Entry.IsDir {
		newPath = dir
	}
	switch trash, _ := s.ListTrash(ctx, "", 10); {
	case n < 13:
		fs.SetProps(ctx, target.Path, map[string][]byte{prop.Name: []byte(prop.Value)}, space.WriteOptions{})
	case n < 14:
		fs.SetProps(ctx, target.Path, map[string][]byte{prop.Name: nil}, space.WriteOptions{})
	case n < 17:
		fs.Move(ctx, target.Path, newPath, space.MoveOptions{Overwrite: !target.Entry.IsDir})
	case n < 19 || len(trash) == 0:
		fs.Remove(ctx, target.Path, space.WriteOptions{})
	default:
		fs.RestoreFromTrash(ctx, pick(r.Rand, trash).Entry.Node, space.WriteOptions{})
	}
}

func (r *RandomChanges) rewind() {
	var plan catalog.RewindPlan
	now := r.Store.Now().UnixMilli()
	request := catalog.RewindRequest{Time: pick(r.Rand, r.times[max(0, len(r.times)-20):]).Add(time.Minute).UnixMilli()}
	r.Store.withView(func(v catalog.View) {
		plan, _ = v.PlanRewind(request, catalog.Clock{CatalogTime: now, WallTime: now}) // the time may be too early
	})
	for _, step := range plan.Steps {
		if _, _, err := r.Store.Write(context.Background(), "ada", step.Op(), 0); err != nil {
			r.T.Fatal(err)
		}
	}
}

// copyStore returns the space as another box has it, with a change log of its own.
func (r *RandomChanges) copyStore() *Store {
	s := r.Store
	r.incarnations++
	return &Store{
		FormatLevel:  s.FormatLevel,
		chunkStore:   s.chunkStore,
		catalogState: s.catalogState.WithBase(kv.EmptyReader{}),
		appliedIndex: s.appliedIndex,
		incarnation:  r.incarnations,
		clockOffset:  s.clockOffset,
		changeSignal: make(chan struct{}),
	}
}

func (r *RandomChanges) divergedCopy() *Store {
	other := r.copyStore()
	for range 3 {
		r.write(other)
	}
	return other
}

func (r *RandomChanges) replaceState(from *Store) {
	s := r.Store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catalogState = from.catalogState
	s.incarnation = from.incarnation
	s.appliedIndex = from.appliedIndex
	s.signalChange()
}

func (r *RandomChanges) merge(from *Store) {
	s := r.Store
	s.mu.Lock()
	defer s.mu.Unlock()
	r.incarnations++
	cfg := catalog.BranchMergeConfig{Box: BoxID, Incarnation: 1 + r.incarnations, Now: s.now().UnixMilli()}
	cfg.HouseNameOf = func(ident.BoxID) string { return HouseName }
	writes := slices.Collect(func(yield func(catalog.Write) bool) {
		catalog.BranchMergeWrites(catalog.View{Reader: from.catalogState}, catalog.View{Reader: s.catalogState}, cfg, yield)
	})
	for _, w := range writes {
		s.appliedIndex++
		w.LeaderTime = cfg.Now
		if _, err := s.changeLog.Apply(s.catalogState, s.appliedIndex, w, nil); err != nil {
			r.T.Fatal(err)
		}
	}
	s.signalChange()
}
