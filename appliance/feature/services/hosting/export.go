package hosting

import (
	"context"
	"errors"
	"io"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/snapshot"
	"redhen/raftnode/fsm/circlestate"
)

// DataExport describes a snapshot that is exported for use with a compose file of Program.
type DataExport struct {
	Store   objects.Store
	Seq     uint64
	Program circlestate.Program
	// FillsNewFolders moves the saved files into the data folders that Program has added since the
	// snapshot, as a box does before it starts the program.
	FillsNewFolders bool
	TempDir         string
}

// WriteTar is like [snapshot.WriteTar], but no mount of the program leads out of its data folder.
func (x DataExport) WriteTar(ctx context.Context, w io.Writer) error {
	return snapshot.WriteRearrangedTar(ctx, x.Store, x.Seq, x.TempDir, w, func(edit *snapshot.Edit) error {
		if x.FillsNewFolders {
			if err := x.fillNewFolders(ctx, edit); err != nil {
				return err
			}
		}
		for _, c := range x.Program.Containers() {
			for _, m := range c.Mounts {
				edit.ConfineLinks(m.Folder, m.Subpath)
			}
		}
		return nil
	})
}

func (x DataExport) fillNewFolders(ctx context.Context, edit *snapshot.Edit) error {
	info, err := snapshot.Lookup(ctx, x.Store, x.Seq)
	if err != nil && !errors.Is(err, snapshot.ErrDamaged) {
		return err
	}
	saved, _ := DecodeLabel(info.Label) // an unreadable label names no folders
	for _, m := range addedMounts(saved, x.Program) {
		if err := moveSavedFiles(edit, m, saved, x.Program); err != nil {
			return err
		}
	}
	return nil
}
