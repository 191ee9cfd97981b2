package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/snapshot"
	"redhen/board/container"
	"redhen/raftnode/fsm/circlestate"
)

// This file fills the data folders that a change of the settings adds. The label of each snapshot says
// which folders it was written with. Before a program starts with further ones, the box with the lease
// stores one snapshot that has them, so a power cut leaves either the old state or the new one. The
// files of a new folder are known only to the box that ran the program last, so the other boxes do not
// compete for the lease while that box is reachable.

// errAwaitsFiles means that another box must fill a new data folder first.
var errAwaitsFiles = errors.New("the box that ran the program last is filling a new data folder")

// savedData edits the snapshots of a service.
type savedData struct {
	store    objects.Store // fenced, unless it only sets data aside
	spoolDir string
	maxBytes int64
}

func (d savedData) newEdit() *snapshot.Edit {
	return snapshot.NewEdit(snapshot.EditConfig{SpoolDir: d.spoolDir, MaxNewBytes: diskSize(circlestate.MaxProgramDiskMiB << 20)})
}

// EncodeLabel returns the label of a snapshot that has the data folders of p.
func EncodeLabel(p circlestate.Program, architecture string) snapshot.Label {
	settings, _ := cbor.Marshal(p) // a Program has no types that could fail
	return snapshot.Label{Settings: settings, Architecture: architecture}
}

// goBack carries out a request to go back without a working copy.
func (d savedData) goBack(ctx context.Context, source snapshot.Info, request circlestate.GoBack) error {
	edit := d.newEdit()
	defer edit.Close()
	files, err := edit.AddSnapshot(ctx, d.store, source.Seq)
	if err == nil {
		err = edit.Load(ctx, d.store)
	}
	if err != nil {
		return err
	}
	edit.Empty("")
	saved, err := DecodeLabel(source.Label)
	if err = cmp.Or(err, edit.Put(files, "", "", snapshot.Owner{}, nil)); err != nil {
		return err
	}
	saved.GoBack = request
	_, err = edit.Commit(ctx, d.store, EncodeLabel(saved, source.Label.Architecture), diskSize(circlestate.MaxProgramDiskMiB<<20))
	return err
}

// fillFunc adds the files that the last run had at the target of a mount to an edit.
type fillFunc func(*snapshot.Edit, addedMount) error

// addFolders stores a snapshot that has the folders of next, after one that has those of old. fill
// may be nil. A folder that still has files from an earlier use gets those back instead.
func (d savedData) addFolders(ctx context.Context, old, next circlestate.Program, architecture string, fill fillFunc) error {
	edit := d.newEdit()
	defer edit.Close()
	if err := edit.Load(ctx, d.store); err != nil {
		return err
	}
	for _, m := range addedMounts(old, next) {
		if fill != nil && !edit.HasData(sourceOf(m.Mount)) {
			if err := fill(edit, m); err != nil {
				return err
			}
		}
		if err := moveSavedFiles(edit, m, old, next); err != nil {
			return err
		}
	}
	_, err := edit.Commit(ctx, d.store, EncodeLabel(next, architecture), d.maxBytes)
	return err
}

// folderState says which folders the saved data has, compared with the settings.
type folderState struct {
	source      snapshot.Info // from which the program continues
	isGoingBack bool
	saved       circlestate.Program // the settings of source
	isPending   bool                // the settings have further folders
}

// readFolderState uses the settings of the last run if nothing has been saved yet.
func readFolderState(ctx context.Context, store objects.Store, p circlestate.Program, last lastRun) (s folderState, err error) {
	if s.source, s.isGoingBack, err = FindSource(ctx, store, p.GoBack); err != nil {
		return s, err
	}
	s.saved, _ = DecodeLabel(s.source.Label) // an unreadable label names no folders
	if s.source.Seq == 0 {
		s.saved = last.program()
	}
	s.isPending = len(addedMounts(s.saved, p)) > 0
	return s, nil
}

// checkFolders is the part of preparing that concerns new data folders. It needs no lease.
func (w *worker) checkFolders(ctx context.Context, t target) error {
	last := w.cfg.readLastRun(w.id)
	state, err := readFolderState(ctx, w.copy.store, *t.Service.Program, last)
	if err != nil {
		return err
	}
	if !state.isPending {
		return w.setAsideUnused(ctx, t, last, nil)
	}
	if box := LastToRun(w.statuses(ctx)); box.HasFilesForFolders && box.Box != w.cfg.Box {
		return errAwaitsFiles
	}
	return nil
}

// LastToRun returns the status of the box at which the program has started last, or the zero value.
func LastToRun(statuses []BoxStatus) (last BoxStatus) {
	for _, s := range statuses {
		if s.StartedAt.After(last.StartedAt) {
			last = s
		}
	}
	return last
}

// prepareWithFolders prepares the working copy for the program, with its new data folders.
func (e *execution) prepareWithFolders(ctx context.Context) error {
	if err := e.prepare(ctx, e.target); err != nil {
		return err
	}
	isChanged, err := e.fillFolders(ctx, e.target)
	e.hasFailedToFill = err != nil
	if err == nil && isChanged {
		return e.prepare(ctx, e.target)
	} else if err != nil && ctx.Err() == nil {
		e.update(func() { e.status.setProblem(StateFailed, err, ProblemNotSaved) })
	}
	return err
}

// finishFolders is called after the program has ended and its data is saved. A box that stops hosting
// the service deletes its disk, so it fills the folders that were added in the last moment now.
func (e *execution) finishFolders(ctx context.Context, hasFailed bool) {
	e.updateLastRun(func(last *lastRun) { last.HasFailed = last.HasFailed || hasFailed })
	if t := *e.worker.target.Load(); e.isUnwanted.Load() && !t.isSameAs(e.target) {
		_, _ = e.fillFolders(ctx, t) // which logs a failure
	}
}

// fillFolders stores the snapshot with the new data folders of t, if that is still to be done, and
// reports whether it was. The caller must then prepare the working copy again.
func (e *execution) fillFolders(ctx context.Context, t target) (isChanged bool, err error) {
	p, last := *t.Service.Program, e.cfg.readLastRun(e.id)
	state, err := readFolderState(ctx, e.copy.store, p, last)
	if err != nil || !state.isPending {
		return false, err
	}
	e.output.note("filling the new data folders")
	e.updateLastRun(func(last *lastRun) { last.KeepsFiles = true }) // also if the change is undone after a failure
	data := savedData{store: e.fenced, spoolDir: e.cfg.servicesDir(), maxBytes: int64(t.DiskMiB) << 20}
	if state.isGoingBack {
		err = data.goBack(ctx, state.source, p.GoBack)
	} else if e.copy.replica.IsDirty() {
		_, err = e.copy.replica.Save(ctx, e.fenced, nil, EncodeLabel(state.saved, e.cfg.Machine.Architecture))
	}
	var filled []addedMount
	fill := func(edit *snapshot.Edit, m addedMount) error {
		filled = append(filled, m)
		_, err := e.copy.copyLastFiles(ctx, edit, last, p, m)
		return err
	}
	if err == nil {
		err = data.addFolders(ctx, state.saved, p, cmp.Or(state.source.Label.Architecture, e.cfg.Machine.Architecture), fill)
	}
	if errors.Is(err, snapshot.ErrNoFit) || errors.Is(err, snapshot.ErrTooLarge) {
		err = fmt.Errorf("%w: %w", ProblemFolderTooLarge, err)
	}
	e.updateLastRun(func(last *lastRun) { last.IsTooLarge = errors.Is(err, ProblemFolderTooLarge) })
	if err != nil {
		e.output.note("cannot fill the new data folders: %v", err)
		return false, err
	}
	return true, e.setAsideUnused(ctx, t, last, filled)
}

// setAsideUnused ends the use of the last run's files for the folders of t. It sets aside those that
// no folder was filled with, because the folder had other files or another box was first.
func (w *worker) setAsideUnused(ctx context.Context, t target, last lastRun, filled []addedMount) error {
	p := *t.Service.Program
	if !last.hasFilesFor(&p) {
		return nil
	}
	added := addedMounts(last.program(), p)
	unused := slices.DeleteFunc(slices.Clone(added), func(m addedMount) bool {
		return slices.ContainsFunc(filled, m.isSameAs) || !w.copy.hasChangesAt(m)
	})
	if len(unused) > 0 {
		if err := w.setAside(ctx, p, last, unused); err != nil {
			return fmt.Errorf("set aside the files of a new data folder: %w", err)
		}
	}
	w.updateLastRun(func(last *lastRun) { last.Settings = t.encodeProgram() })
	for _, m := range added {
		w.copy.removeChangesAt(m) // makes room for the folder's saved files
	}
	return nil
}

func (w *worker) setAside(ctx context.Context, p circlestate.Program, last lastRun, mounts []addedMount) error {
	edit := savedData{spoolDir: w.cfg.servicesDir()}.newEdit()
	defer edit.Close()
	err := edit.Load(ctx, w.copy.store)
	hasFiles := false
	for _, m := range mounts {
		if err == nil {
			var isCopied bool
			isCopied, err = w.copy.copyLastFiles(ctx, edit, last, p, m)
			hasFiles = hasFiles || isCopied
		}
	}
	if err == nil && hasFiles {
		w.output.note("setting aside what the program had written where it now has a data folder")
		err = edit.SetAside(ctx, w.copy.store, EncodeLabel(p, w.cfg.Machine.Architecture))
	}
	if errors.Is(err, snapshot.ErrNoFit) || errors.Is(err, snapshot.ErrTooLarge) { // no snapshot can ever hold them
		w.output.note("the files are too large to be set aside")
		return nil
	}
	return err
}

// copyLastFiles replaces the folder of m with the files that the last run had at its target. If the
// program has changed nothing there, the folder is left to be filled from the image at the next start.
func (c *workingCopy) copyLastFiles(ctx context.Context, edit *snapshot.Edit, last lastRun, p circlestate.Program, m addedMount) (isCopied bool, _ error) {
	added := addedMounts(last.program(), p)
	i := slices.IndexFunc(added, m.isSameAs)
	if i < 0 {
		return false, nil
	}
	m = added[i]
	digest := last.Images[m.before.Name]
	if _, _, wasSaved := Locate(m.before, m.Target); wasSaved || digest == "" || !c.hasChanges(m.changes) {
		return false, nil
	}
	if err := c.images.add(ctx, digest); err != nil {
		return false, err
	}
	o, err := c.openOverlay(m.changes, digest)
	if err != nil {
		return false, err
	}
	defer o.close()
	f, err := o.find(m.Target)
	if errors.Is(err, fs.ErrNotExist) || err == nil && (f.IsDir() == m.IsFile || !f.isChanged && !m.hasInnerMounts()) {
		return false, nil
	}
	const name = "mount"
	files := edit.NewFiles()
	if err == nil {
		err = o.copyTo(ctx, files, f, name)
	}
	if err != nil {
		return false, err
	}
	edit.Remove(sourceOf(m.Mount))
	return true, edit.Put(files, name, sourceOf(m.Mount), snapshot.Owner{}, nil)
}

func (c *workingCopy) changesDir(name string) string {
	return container.ChangesDir(c.data.Path(), name)
}

func (c *workingCopy) hasChanges(name string) bool {
	_, err := os.Stat(c.changesDir(name))
	return err == nil
}

// hasChangesAt needs no image, so it misses changes behind a symbolic link of the image.
func (c *workingCopy) hasChangesAt(m addedMount) bool {
	changes, err := os.OpenRoot(c.changesDir(m.changes))
	if err != nil {
		return false
	}
	defer changes.Close()
	if _, _, wasSaved := Locate(m.before, m.Target); wasSaved {
		return false
	}
	_, err = changes.Lstat(m.Target[1:])
	return err == nil
}

func (c *workingCopy) removeChangesAt(m addedMount) {
	if changes, err := os.OpenRoot(c.changesDir(m.changes)); err == nil {
		_ = changes.RemoveAll(m.Target[1:]) // a later start removes the rest
		changes.Close()
	}
}

// openOverlay returns the files of a container outside its data folders. The image must be unpacked.
func (c *workingCopy) openOverlay(name, digest string) (*overlay, error) {
	return openOverlay(c.images.rootFS(digest), c.changesDir(name), c.data.IDOffset())
}

// removedFolders returns the names of the folders that still have files, although p does not use them.
func (c *workingCopy) removedFolders(p circlestate.Program) (names []string) {
	entries, _ := os.ReadDir(c.volumesDir()) // the next scan tries again
	for _, e := range entries {
		if countUses(p, e.Name()) == 0 && !isEmptyDir(filepath.Join(c.volumesDir(), e.Name())) {
			names = append(names, e.Name())
		}
	}
	return names[:min(len(names), circlestate.MaxProgramVolumes)]
}

func isEmptyDir(name string) bool {
	dir, err := os.Open(name)
	if err != nil {
		return true
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(1)
	return len(names) == 0
}
