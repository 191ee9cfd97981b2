package audience

import (
	"context"
	"sync"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// requestMemo holds what the loads of one request have looked up, by a key of the lookup's own type.
// Each row of a list may lie in another share of the same space, and would repeat the same lookups.
type requestMemo struct{ results sync.Map }

// The keys of a requestMemo.
type (
	indexMemoKey     ident.ShardID
	wholeViewMemoKey ident.ShardID
	locationsMemoKey ident.ShardID
	recordedMemoKey  ident.ShardID
	folderMemoKey    struct {
		space ident.ShardID
		path  string
	}
)

// ForOneRequest returns a Service whose loads share their lookups, and so do not notice later changes.
// It must not outlive a request, nor be used again after a write.
func (s Service) ForOneRequest() Service {
	s.memo = &requestMemo{}
	return s
}

// remember returns the result of lookUp, which it calls only once for each key unless m is nil or the
// lookup fails.
func remember[T any](m *requestMemo, key any, lookUp func() (T, error)) (T, error) {
	if m == nil {
		return lookUp()
	}
	if known, ok := m.results.Load(key); ok {
		return known.(T), nil
	}
	value, err := lookUp()
	if err == nil {
		m.results.Store(key, value)
	}
	return value, err
}

// rememberedShare returns where a shared folder or file is. The path is empty if s has no memo, or if
// this box cannot tell.
func (s Service) rememberedShare(id space.Identity) catalog.SharedEntry {
	if s.memo == nil {
		return catalog.SharedEntry{}
	}
	locations, _ := remember(s.memo, locationsMemoKey(id.Shard), func() (catalog.ShareLocations, error) {
		locations, _ := s.LocateShares(id.Shard)
		return locations, nil
	})
	return locations.Of(id.Root)
}

// statFolder returns the function that looks up a folder in a view of a whole space.
func (s Service) statFolder(whole *space.FS) func(context.Context, string) (space.Info, error) {
	return func(ctx context.Context, path string) (space.Info, error) {
		key := folderMemoKey{whole.Identity().Shard, path}
		return remember(s.memo, key, func() (space.Info, error) { return whole.Stat(ctx, path) })
	}
}
