package draft

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/redact"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Origin is the folder that a site was made of. It has no name: other makers may read it.
type Origin struct {
	// By is who made the site of it, and the one who can do so again.
	By    ident.AccountID `json:"by"`
	Space ident.ShardID   `json:"space,string"`
	Node  string          `json:"node"`
}

func originOf(top space.Info) *Origin {
	var o Origin
	if json.Unmarshal(top.Props[originProp], &o) != nil {
		return nil
	}
	return &o
}

// In returns the folder in a view of its Space, wherever it is by now.
func (o Origin) In(ctx context.Context, from *space.FS) (space.Info, error) {
	node, ok := nodeOf(o.Node)
	if !ok {
		return from.Stat(ctx, "/")
	}
	info, err := from.Locate(ctx, node[:])
	if errors.Is(err, space.ErrNotFound) {
		err = refuse(err, "site-origin-gone")
	}
	return info, err
}

// fetchers is how many files are read at once that may have to come from other houses.
const fetchers = 4

// Folder is a copy of a folder of another space as it is now, or of a ZIP or .xdc file there. Hidden files stay
// behind, and so do the places of photos and films. The site remembers a folder as its Origin.
func Folder(from *space.FS, dir string) Source {
	return Source{func(ctx context.Context, to *space.FS) (*bundle, error) {
		top, err := from.Stat(ctx, dir)
		if err != nil {
			return nil, err
		}
		if !top.Dir {
			return unpackFile(ctx, from, top, to)
		}
		c := &copier{from: from, to: to, turn: make(chan struct{}, fetchers)}
		all, err := c.list(ctx, top.Path)
		if err == nil {
			err = c.sort(all)
		}
		c.pages.origin = inJSON(Origin{to.Account(), from.Identity().Shard, top.Node.String()})
		return &c.bundle, err
	}}
}

func unpackFile(ctx context.Context, from *space.FS, info space.Info, to *space.FS) (*bundle, error) {
	file, err := from.Open(ctx, info.Path)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { file.Close() })
	entries, err := entriesOf(io.NewSectionReader(file, 0, file.Info().Size))
	if err != nil {
		return nil, err
	}
	return unpack(to, entries)
}

// copier lays the files of one folder.
type copier struct {
	bundle
	from, to *space.FS
	turn     chan struct{}
}

func (c *copier) list(ctx context.Context, top string) (all []file, err error) {
	err = walk(ctx, c.from, top, "", func(name string, info space.Info) (bool, error) {
		admitted := c.admits(name)
		if admitted && !info.Dir {
			all = append(all, file{name, info.Size, func(ctx context.Context, p string) error { return c.put(ctx, info, name, p) }})
		}
		if len(all) > 2*maxRecords {
			return false, site.Fits(len(all), 0)
		}
		return admitted, nil
	})
	return all, err
}

// put copies bytes and time, and no properties: they may tell of people and places.
func (c *copier) put(ctx context.Context, info space.Info, name, p string) error {
	kept, err := c.keep(ctx, info)
	if errors.Is(err, errUnveiled) {
		c.unveiled.add(name)
		return nil
	} else if err != nil {
		return ignore(err, space.ErrNotFound) // removed meanwhile
	}
	return putKept(ctx, c.to, p, kept, info.ModTime)
}

func (c *copier) keep(ctx context.Context, info space.Info) (manifest.Content, error) {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	file, err := c.from.Open(ctx, info.Path)
	if err != nil {
		return manifest.Content{}, err
	}
	defer file.Close()
	all := io.NewSectionReader(file, 0, file.Info().Size)
	head, err := io.ReadAll(io.NewSectionReader(file, 0, min(all.Size(), filetype.HeadSize)))
	if err != nil {
		return manifest.Content{}, err
	}
	if fromCamera(info.Name) || fromCamera(filetype.Of("", head).Ending) || filetype.Of("", head).Ending == ".png" {
		return keepVeiled(ctx, c.to, all)
	}
	return c.to.Keep(ctx, space.Expect(all, all.Size()))
}

// fromCamera reports whether files of such a name may say where they were taken. Drawings and icons do not.
func fromCamera(name string) bool {
	ending := strings.ToLower(path.Ext(name))
	k, _ := filetype.OfName("file" + ending)
	drawn := slices.Contains([]string{".svg", ".ico", ".gif", ".bmp", ".png", ".webm", ".ogv"}, ending)
	return (k.Class == filetype.Picture || k.Class == filetype.Film) && !drawn || ending == ".xmp"
}

var errUnveiled = errors.New("its place cannot be taken out")

// keepVeiled stores a photo or film without the place where it was taken.
func keepVeiled(ctx context.Context, to *space.FS, r *io.SectionReader) (manifest.Content, error) {
	v, err := redact.Of(r, r.Size())
	if errors.Is(err, redact.ErrUnknown) {
		err = errUnveiled
	}
	if err != nil {
		return manifest.Content{}, err
	}
	return to.Keep(ctx, space.Expect(v.Over(r), r.Size()))
}

// names are gathered from many goroutines.
type names struct {
	mu  sync.Mutex
	all []string
}

func (n *names) add(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.all = append(n.all, name)
}

func (n *names) sorted() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Sorted(slices.Values(n.all))
}
