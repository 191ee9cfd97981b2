package export

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// Programs gives access to the programs that the boxes run. The zero value has none.
type Programs struct {
	Services service.Registry
	Space    func(ident.ShardID) *raftnode.Space
	TempDir  string                 // holds the data of a snapshot while it is exported
	HasRoom  func(bytes int64) bool // reports whether TempDir can take that many more bytes
}

// programTree presents a hosted service as its settings, its image, its newest data and the data
// that merges have set aside. The path of an archive names its image or snapshot, because a ZIP
// download reads the archive twice while the program keeps saving.
type programTree struct {
	Programs
	service service.Service
	space   service.ObjectSpace
}

// tree returns the tree of a service's program, or false if the boxes do not run the service.
func (p Programs) tree(name string) (programTree, bool) {
	if p.Space == nil {
		return programTree{}, false
	}
	s, err := p.Services.ByName(name)
	if err != nil || !s.IsHosted() {
		return programTree{}, false
	}
	return programTree{p, s, p.Space(s.ID)}, true
}

// stores returns the current data, which has no name, followed by the data that was set aside.
func (t programTree) stores(ctx context.Context) ([]service.SetAsideData, error) {
	aside, err := service.ListSetAsideData(ctx, t.space)
	return slices.Insert(aside, 0, service.SetAsideData{Store: service.Objects(t.space)}), err
}

// List implements [Tree].
func (t programTree) List(ctx context.Context, _, _ string) ([]Entry, error) {
	list := []Entry{{Path: "/settings", Name: "settings.json"}, {Path: "/image/" + t.service.Program.Image, Name: "image.tar"}}
	stores, err := t.stores(ctx)
	for _, data := range stores {
		// A snapshot that cannot be read stays in the list, so that the export reports it.
		if head, err := snapshot.Head(ctx, data.Store); err != nil || head.Seq != 0 {
			name := strings.TrimSpace("data " + strings.ReplaceAll(data.Name, "/", " "))
			list = append(list, Entry{Path: fmt.Sprintf("/data/%d/%s", head.Seq, data.Name), Name: name + ".tar"})
		}
	}
	for i := range list {
		list[i].ModTime = time.Now()
	}
	return list, err
}

// Open implements [Tree].
func (t programTree) Open(ctx context.Context, path string, _ bool) (io.ReadCloser, int64, error) {
	switch kind, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/"); kind {
	case "settings":
		return openBytes(describeProgram(t.service))
	case "image":
		return openStream(ctx, func(ctx context.Context, w io.Writer) error {
			return image.WriteArchive(ctx, service.Objects(t.space), rest, w)
		})
	case "data":
		number, name, _ := strings.Cut(rest, "/")
		seq, _ := strconv.ParseUint(number, 10, 64) // no snapshot has the number zero
		stores, err := t.stores(ctx)
		i := slices.IndexFunc(stores, func(data service.SetAsideData) bool { return data.Name == name })
		if i < 0 {
			return nil, 0, cmp.Or(err, space.ErrNotFound)
		} else if !t.HasRoom(int64(t.service.Program.DiskMiB) << 20) {
			return nil, 0, service.ErrNoRoom
		}
		return openStream(ctx, func(ctx context.Context, w io.Writer) error {
			return snapshot.WriteTar(ctx, stores[i].Store, seq, t.TempDir, w)
		})
	}
	return nil, 0, space.ErrNotFound
}

// describeProgram returns what a person needs to run the image elsewhere, as JSON. It has only the
// names of the secret variables.
func describeProgram(s service.Service) []byte {
	p := s.Program
	env, secrets := s.Variables()
	text, _ := json.MarshalIndent(map[string]any{ // these types always encode
		"image": p.ImageName, "digest": p.Image, "args": append([]string{}, p.Args...), "env": env, "secret_names": secrets,
		"port": p.Port, "volumes": append([]string{}, p.Volumes...), "memory_mib": p.MemoryMiB, "disk_mib": p.DiskMiB,
	}, "", "  ")
	return append(text, '\n')
}
