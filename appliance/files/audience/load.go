package audience

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// maxConcurrentLookups limits the lookups of one load. Each is a round trip at a box without a
// replica.
const maxConcurrentLookups = 16

// CircleState provides access to the circle state.
type CircleState interface {
	ViewCircleState(func(circlestate.View) error) error
}

// Service loads the grants of spaces. All exported fields are required. Its methods must not be called inside
// ViewCircleState.
type Service struct {
	CircleState CircleState
	// OpenSpace returns a view of everything in a space or a share.
	OpenSpace func(circlestate.Space) (*space.FS, error)
	// Now decides which links have expired.
	Now func() time.Time

	replicaOf func(ident.ShardID) space.Replica // may be nil
	memo      *requestMemo                      // see [Service.ForOneRequest]
}

// NewService returns a Service that reads each space through a read-only copy of its full view.
func NewService(circle CircleState, fullView func(circlestate.Space, ident.AccountID) space.Config) Service {
	open := func(sp circlestate.Space) (*space.FS, error) {
		cfg := fullView(sp, "")
		cfg.ReadOnly = true
		return space.New(cfg), nil
	}
	replicaOf := func(id ident.ShardID) space.Replica { return fullView(circlestate.Space{ID: id}, "").Replica }
	return Service{CircleState: circle, OpenSpace: open, Now: time.Now, replicaOf: replicaOf}
}

// Load returns the grants that apply in a user's view, which may be confined to a folder share. It
// costs one lookup for each linked entry of the space, and without a replica for each shared one.
func (s Service) Load(ctx context.Context, view *space.FS) (*Grants, error) {
	g, whole, err := s.begin(ctx, view)
	if err != nil {
		return nil, err
	}
	if err := s.selectAll(ctx, g); err != nil {
		return nil, err
	}
	return s.locateAll(ctx, g, whole)
}

// LoadSpace is like [Service.Load] for a whole space, on behalf of no user. The ID must not be that
// of a folder share.
func (s Service) LoadSpace(ctx context.Context, id ident.ShardID) (*Grants, error) {
	g, err := s.newGrants(id)
	if err != nil {
		return nil, err
	}
	if err := s.selectAll(ctx, g); err != nil {
		return nil, err
	}
	if g.space.Bucket != nil { // a bucket has no grants on nodes, and no view
		return g, nil
	}
	g.view, err = s.OpenSpace(g.space)
	if err != nil {
		return nil, err
	}
	return s.locateAll(ctx, g, g.view)
}

// LoadFor is like [Service.Load], but the result answers only [Grants.Readers], and only for the
// given entries. It looks up the folders above them if those are fewer than the shared entries, so
// that a thousand links do not slow down a listing.
func (s Service) LoadFor(ctx context.Context, view *space.FS, entries ...space.Info) (*Grants, error) {
	g, whole, err := s.begin(ctx, view)
	if err != nil {
		return nil, err
	}
	folders := map[string]bool{}
	known := make([]space.Info, len(entries))
	for i, entry := range entries {
		entry.Path = g.storedPath(entry.Path)
		known[i] = entry
		for dir := path.Dir(entry.Path); len(dir) > 1 && !folders[dir]; dir = path.Dir(dir) {
			folders[dir] = true
		}
	}
	hasCollection := slices.ContainsFunc(known, func(entry space.Info) bool { return isInCollectionRoot(entry.Path) })
	if !hasCollection && g.index.grantedNodeCount() > len(folders) {
		return s.loadFromFolders(ctx, g, whole, known, slices.Collect(maps.Keys(folders)))
	}
	if err := s.selectAll(ctx, g); err != nil {
		return nil, err
	}
	if err := g.readFoldersOfPhotos(ctx, whole, known); err != nil {
		return nil, err
	}
	if hasCollection {
		return s.locateAll(ctx, g, whole)
	}
	return s.locate(ctx, g, whole)
}

// loadFromFolders completes g with the grants on some entries, and on the folders above them.
func (s Service) loadFromFolders(ctx context.Context, g *Grants, whole *space.FS, entries []space.Info, folders []string) (*Grants, error) {
	folders = slices.DeleteFunc(folders, func(dir string) bool { return dir == g.root })
	found, err := lookUpAll(ctx, folders, s.statFolder(whole))
	if err != nil {
		return nil, err
	}
	found = append(found, entries...)
	if g.root != "/" { // a member's view reports its root without the node ID
		found = append(found, space.Info{NodeID: g.rootNode, Path: g.root, IsDir: !g.view.IsSingleFile()})
	}
	if err := s.selectFor(ctx, g, found); err != nil {
		return nil, err
	}
	if err := g.readFoldersOfPhotos(ctx, whole, entries); err != nil {
		return nil, err
	}
	g.setPaths(found)
	return g, nil
}

// begin returns the grants of a view, of which none is selected yet, and a view of the whole space.
func (s Service) begin(ctx context.Context, view *space.FS) (_ *Grants, whole *space.FS, _ error) {
	id := view.Identity()
	if id.Shard == 0 { // nobody else can open a store that belongs to no circle
		owner := Grant{Reader: Reader{Reason: Owner, Account: view.Account(), Path: "/"}}
		index := newGrantIndex(circlestate.Space{OwnerID: owner.Account}, []Grant{owner})
		return &Grants{space: index.space, view: view, root: "/", index: index}, view, nil
	}
	g, err := s.newGrants(id.Shard)
	if err != nil {
		return nil, nil, err
	}
	g.view = view
	if id.Root == catalog.RootNodeID {
		return g, view, nil
	}
	whole, err = remember(s.memo, wholeViewMemoKey(id.Shard), func() (*space.FS, error) { return s.OpenSpace(g.space) })
	if err != nil {
		return nil, nil, err
	}
	if shared := s.rememberedShare(id); shared.Path != "" {
		g.rootNode = shared.Node
		g.root = shared.Path
		return g, whole, nil
	}
	g.rootNode, err = rootNode(ctx, view)
	if err != nil {
		return nil, nil, err
	}
	root, err := whole.Locate(ctx, g.rootNode[:])
	if err != nil {
		return nil, nil, fmt.Errorf("locate shared folder: %w", err)
	}
	g.root = root.Path
	return g, whole, nil
}

// newGrants returns the grants of a space, of which none is selected yet.
func (s Service) newGrants(id ident.ShardID) (*Grants, error) {
	index, err := remember(s.memo, indexMemoKey(id), func() (index *grantIndex, err error) {
		err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
			index = readGrantIndex(v, id)
			if !index.exists {
				return space.ErrNotFound
			}
			return nil
		})
		return index, err
	})
	if err != nil {
		return nil, fmt.Errorf("read grants: %w", err)
	}
	return &Grants{space: index.space, isPersonal: index.isPersonal, root: "/", index: index}, nil
}

// locateAll finds the paths of all grants, and adds the members of calendars and address books.
func (s Service) locateAll(ctx context.Context, g *Grants, whole *space.FS) (*Grants, error) {
	if err := g.locateChosenFolders(ctx, whole); err != nil {
		return nil, err
	}
	g, err := s.locate(ctx, g, whole)
	if err != nil || !g.isPersonal || g.root != "/" {
		return g, err
	}
	for _, dir := range collectionRoots {
		folders, err := whole.List(ctx, dir)
		if err != nil && !errors.Is(err, space.ErrNotFound) && !errors.Is(err, space.ErrNotDirectory) {
			return nil, fmt.Errorf("list %s: %w", dir, err)
		}
		for _, folder := range folders {
			g.grants = append(g.grants, collectionGrants(folder)...)
		}
	}
	sortByReason(g.grants)
	return g, nil
}

func isInCollectionRoot(path string) bool {
	return slices.ContainsFunc(collectionRoots, func(dir string) bool { return path != dir && space.IsWithin(path, dir) })
}

// sortGrantedNodes returns the granted entries whose places the local replica keeps track of, because
// they are shared, and the nodes of all others.
func (s Service) sortGrantedNodes(g *Grants) (shared []space.Info, others []catalog.NodeID) {
	var locations catalog.ShareLocations
	if g.isPersonal {
		locations, _ = s.LocateShares(g.space.ID)
	}
	seen := map[catalog.NodeID]bool{catalog.RootNodeID: true}
	for i := range g.grants {
		grant := &g.grants[i]
		if seen[grant.Node] {
			continue
		}
		seen[grant.Node] = true
		entry := locations.Of(grant.Node)
		if grant.Reason == Member && entry.Path != "" && entry.Node == grant.Node {
			shared = append(shared, space.Info{NodeID: entry.Node, Path: entry.Path, IsDir: grant.fileShare == 0})
		} else {
			others = append(others, grant.Node)
		}
	}
	return shared, others
}

// locate finds the paths of the grants on files and folders.
func (s Service) locate(ctx context.Context, g *Grants, whole *space.FS) (*Grants, error) {
	shared, nodes := s.sortGrantedNodes(g)
	found, err := lookUpAll(ctx, nodes, func(ctx context.Context, node catalog.NodeID) (space.Info, error) {
		return whole.Locate(ctx, node[:])
	})
	if err != nil {
		return nil, err
	}
	g.setPaths(append(found, shared...))
	return g, nil
}

// setPaths gives the grants on the entries their paths. The grants on entries in the trash keep an
// empty path.
func (g *Grants) setPaths(entries []space.Info) {
	byNode := make(map[catalog.NodeID]*space.Info, len(entries))
	for i := range entries {
		byNode[entries[i].NodeID] = &entries[i]
	}
	for i, grant := range g.grants {
		if entry := byNode[grant.Node]; entry != nil && grant.Node != catalog.RootNodeID {
			g.grants[i].Path = entry.Path
			g.grants[i].isFile = !entry.IsDir
		}
	}
}

// lookUpAll returns the entries that exist for the keys, in any order.
func lookUpAll[K any](ctx context.Context, keys []K, lookUp func(context.Context, K) (space.Info, error)) (found []space.Info, _ error) {
	var mu sync.Mutex
	add := func(ctx context.Context, key K) error {
		entry, err := lookUp(ctx, key)
		if errors.Is(err, space.ErrNotFound) {
			return nil
		} else if err != nil {
			return fmt.Errorf("look up shared entry: %w", err)
		}
		mu.Lock()
		defer mu.Unlock()
		found = append(found, entry)
		return nil
	}
	if len(keys) == 1 { // a goroutine costs more than a local lookup
		err := add(ctx, keys[0])
		return found, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentLookups)
	for _, key := range keys {
		group.Go(func() error { return add(ctx, key) })
	}
	err := group.Wait()
	return found, err
}
