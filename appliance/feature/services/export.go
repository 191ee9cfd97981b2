package services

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

	"redhen/appliance/feature/buckets"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/feature/services/composeexport"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// programTree presents a hosted service as its settings, a compose file, its images, its newest data
// and the data that merges have set aside. The path of an archive names its image or snapshot, because
// a ZIP download reads the archive twice while the program keeps saving.
type programTree struct {
	service service.Service
	space   service.ObjectSpace
	tempDir string                 // holds the data of a snapshot while it is exported
	hasRoom func(bytes int64) bool // reports whether tempDir can take that many more bytes
}

// findProgramTree returns the tree of a service's program, or false if the boxes do not run the service.
func (m *Module) findProgramTree(name string) (export.Tree, bool) {
	s, err := m.Registry.ByName(name)
	if err != nil || !s.IsHosted() {
		return nil, false
	}
	return programTree{service: s, space: m.core.Node.Space(s.ID), tempDir: m.core.DataDir, hasRoom: m.core.HasRoom}, true
}

// ReadBackup is the [export.BackupReader] for the programs of hosted services.
func ReadBackup(_ context.Context, tr *i18n.Translator, section export.Section, sp export.BackupSpace) ([]export.Part, error) {
	if section != export.SectionServices || sp.Program() == nil {
		return nil, nil
	}
	program := programTree{
		service: exportedService(sp),
		space:   readOnlySpace{sp.Objects},
		tempDir: sp.TempDir,
		hasRoom: func(int64) bool { return true },
	}
	return []export.Part{buckets.ProgramPart(tr, sp.Name, program)}, nil
}

func exportedService(sp export.BackupSpace) service.Service {
	s := service.Service{Service: *sp.Site.Service}
	s.Name = sp.Name
	return s
}

// readOnlySpace is the [service.ObjectSpace] of a service in a backup.
type readOnlySpace struct{ export.ObjectReader }

// UploadObject implements [service.ObjectSpace].
func (readOnlySpace) UploadObject(context.Context, io.Reader, int64) (manifest.Content, error) {
	return manifest.Content{}, space.ErrReadOnly
}

// WriteObjects implements [service.ObjectSpace].
func (readOnlySpace) WriteObjects(context.Context, ident.AccountID, raftnode.ObjectWrite) (catalog.Object, error) {
	return catalog.Object{}, space.ErrReadOnly
}

// AwaitsArchive implements [service.ObjectSpace]. The space is read from the backup itself.
func (readOnlySpace) AwaitsArchive(manifest.Content) bool { return false }

// Barrier implements [service.ObjectSpace]. A backup has no writes to wait for.
func (readOnlySpace) Barrier(context.Context) error { return nil }

// stores returns the current data, which has no name, followed by the data that was set aside.
func (t programTree) stores(ctx context.Context) ([]service.SetAsideData, error) {
	aside, err := service.ListSetAsideData(ctx, t.space)
	return slices.Insert(aside, 0, service.SetAsideData{Store: service.Objects(t.space)}), err
}

// source returns the snapshot from which the program would continue. It is zero if it cannot be read,
// which opening its archive then reports.
func (t programTree) source(ctx context.Context) (_ snapshot.Info, isGoingBack bool) {
	source, isGoingBack, _ := hosting.FindSource(ctx, service.Objects(t.space), t.service.Program.GoBack)
	return source, isGoingBack
}

// currentDataName is the name of the archive that the compose file uses, without its extension.
const currentDataName = "data"

// dataEntry returns the archive of a snapshot in the named one of [programTree.stores].
func dataEntry(name string, info snapshot.Info, store string) export.Entry {
	kind := "other-data"
	if name == currentDataName {
		kind = "data"
	}
	return export.Entry{Path: fmt.Sprintf("/%s/%d/%s", kind, info.Seq, store), Name: name + ".tar"}
}

// List implements [export.Tree].
func (t programTree) List(ctx context.Context, _, _ string) ([]export.Entry, error) {
	list := []export.Entry{{Path: "/settings", Name: "settings.json"}, {Path: "/compose", Name: "compose.yaml"}, {Path: "/env", Name: "example.env"}}
	for _, file := range composeexport.Images(t.service.Name, *t.service.Program) {
		list = append(list, export.Entry{Path: "/image/" + file.Digest + "/" + file.Name, Name: file.FileName})
	}
	// The images and the settings have gone back already, so data.tar must be the data that fits them.
	newestName := currentDataName
	if source, isGoingBack := t.source(ctx); isGoingBack {
		list = append(list, dataEntry(currentDataName, source, ""))
		newestName = "data before going back"
	}
	stores, err := t.stores(ctx)
	for _, data := range stores {
		name := newestName
		if data.Name != "" {
			name = "data " + strings.ReplaceAll(data.Name, "/", " ")
		}
		// A snapshot that cannot be read stays in the list, so that the export reports it.
		if head, err := snapshot.Head(ctx, data.Store); err != nil || head.Seq != 0 {
			list = append(list, dataEntry(name, head, data.Name))
		}
	}
	for i := range list {
		list[i].ModTime = time.Now()
	}
	return list, err
}

// Open implements [export.Tree].
func (t programTree) Open(ctx context.Context, path string, _ bool) (io.ReadCloser, int64, error) {
	switch kind, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/"); kind {
	case "settings":
		return export.OpenBytes(describeProgram(t.service))
	case "compose":
		compose, _ := composeexport.Files(t.service.Name, *t.service.Program)
		return export.OpenBytes(compose)
	case "env":
		_, env := composeexport.Files(t.service.Name, *t.service.Program)
		return export.OpenBytes(env)
	case "image":
		digest, name, _ := strings.Cut(rest, "/")
		source, _ := t.source(ctx) // the data may need its architecture
		return export.OpenStream(ctx, func(ctx context.Context, w io.Writer) error {
			return image.WriteArchive(ctx, service.Objects(t.space), digest, cmp.Or(name, "localhost/program:export"), source.Label.Architecture, w)
		})
	case "data", "other-data":
		number, name, _ := strings.Cut(rest, "/")
		seq, _ := strconv.ParseUint(number, 10, 64) // no snapshot has the number zero
		stores, err := t.stores(ctx)
		i := slices.IndexFunc(stores, func(data service.SetAsideData) bool { return data.Name == name })
		if i < 0 {
			return nil, 0, cmp.Or(err, space.ErrNotFound)
		} else if !t.hasRoom(int64(t.service.Program.DiskMiB) << 20) {
			return nil, 0, service.ErrNoRoom
		}
		data := hosting.DataExport{
			Store:           stores[i].Store,
			Seq:             seq,
			Program:         *t.service.Program,
			FillsNewFolders: kind == "data",
			TempDir:         t.tempDir,
		}
		return export.OpenStream(ctx, data.WriteTar)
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
