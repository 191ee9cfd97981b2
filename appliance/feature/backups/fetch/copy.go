package fetch

import (
	"cmp"
	"context"
	"path"
	"slices"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/copyback"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// copyBack copies a file or folder into the user's folder for the date of its backup. If it meets damage
// to the list, it begins again, because the repaired list has other entries.
func (f *Fetcher) copyBack(ctx context.Context, r Request, found located) error {
	to, err := f.cfg.Spaces.PersonalSpace(r.User, r.User, false)
	if err != nil {
		return err
	}
	j := &job{cfg: &f.cfg, located: found, to: to, update: func(change func(*State)) { f.update(r.User, change) }}
	b := found.tree.Backup
	// The time of day keeps two backups of one day apart.
	date := b.Snapshot.Time.In(r.Before.Location()).Format("2006-01-02 15.04")
	top := "/" + r.Translator.Translate("fetch.folder", "time", date)
	var before backupapi.BackupFetch
	j.update(func(s *State) { before = s.BackupFetch })
	wasWhole := b.DamageOf(found.tree.ID) == nil
	err = j.run(ctx, top)
	if !wasWhole || b.DamageOf(found.tree.ID) == nil {
		return err
	}
	j.update(func(s *State) { s.BackupFetch = before })
	return j.run(ctx, top)
}

// job copies one file or folder of a backup.
type job struct {
	located
	cfg    *Config
	to     *space.FS // the user's own files
	copier *copyback.Copier
	update func(func(*State))
}

// run makes the copy below the folder top.
func (j *job) run(ctx context.Context, top string) error {
	dir, err := j.createFolders(ctx, top, path.Dir(j.path))
	if err != nil {
		return err
	}
	dst := path.Join(dir, j.entry.Name)
	if j.entry.IsDir {
		dir = dst
	}
	j.update(func(s *State) { s.Folder = commonFolder(s.Folder, dir) })
	cfg := copyback.Config{From: j.tree.Backup, Albums: j.cfg.Albums}
	cfg.OnRead = func(n int) { j.update(func(s *State) { s.Bytes += int64(n) }) }
	circlestate.Inspect(j.cfg.Albums.CircleState, func(v circlestate.View) { cfg.To, _ = v.Space(j.to.Identity().Shard) })
	var copyCtx context.Context
	j.copier, copyCtx = copyback.New(ctx, cfg)
	err = j.copy(copyCtx, j.path, j.entry, dst)
	if err = cmp.Or(j.copier.Wait(), err); err != nil {
		return err
	}
	return j.reportListDamage(ctx)
}

// commonFolder returns the deepest folder that contains two others. a may be empty.
func commonFolder(a, b string) string {
	for a != "" && !space.IsWithin(a, b) {
		b = path.Dir(b)
	}
	return b
}

// createFolders creates the folder top for a backup, and in it the counterpart of the backup's folder
// srcDir. It returns the path of that counterpart.
func (j *job) createFolders(ctx context.Context, top, srcDir string) (string, error) {
	top, err := j.to.EnsureFolder(ctx, top)
	if err != nil {
		return "", err
	}
	if err := j.keepFromPartners(ctx, top); err != nil {
		return "", err
	}
	var chain audience.FolderChain
	if j.tree.IsPersonal() {
		chain, err = audience.ReadFolderChain(ctx, j.tree.Backup.Files(circlestate.Space{ID: j.tree.ID}), j.to.Account(), srcDir)
		if err != nil {
			return "", err
		}
	}
	dir := space.SanitizePath(path.Join(top, j.tree.Title, srcDir))
	return copyback.EnsureFolder(ctx, j.to, dir, j.folderProps(chain.IsLeftOut()))
}

// keepFromPartners leaves a top-level folder out of Photos if a partner would get its photos. A backup
// has photos that the user has since deleted or hidden, and those of other people.
func (j *job) keepFromPartners(ctx context.Context, top string) error {
	info, err := j.to.Stat(ctx, top)
	if err != nil {
		return err
	}
	grants, err := j.cfg.Spaces.Audience().LoadFor(ctx, j.to, info)
	if err != nil || !grants.ReadersOfNewFiles(top, j.to.Account()).Has(audience.Partner) {
		return err
	}
	return copyback.AddProps(ctx, j.to, top, j.folderProps(true))
}

// folderProps returns the properties of a new folder. It does not leave one out of Photos while the
// circle has a box that would ignore that.
func (j *job) folderProps(isLeftOut bool) map[string][]byte {
	if !isLeftOut || j.cfg.FormatLevel() < audience.NotInPhotosMinFormatLevel {
		return nil
	}
	return map[string][]byte{audience.NotInPhotosProp: []byte("1")}
}

// copy copies the entry e, which has the path src in the backup.
func (j *job) copy(ctx context.Context, src string, e catalog.Entry, dst string) error {
	if !e.IsDir {
		return j.copyFile(ctx, src, e, dst)
	}
	isLeftOut := audience.NewPhotoFolder(space.Info{Path: src, Props: e.DeadProps}).IsLeftOut()
	dst, err := copyback.EnsureFolder(ctx, j.to, dst, j.folderProps(isLeftOut))
	if err != nil {
		return err
	}
	for child, err := range j.tree.List(ctx, src, nil) {
		if err == nil {
			err = j.copy(ctx, space.Join(src, child.Name), child, space.Join(dst, child.Name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (j *job) copyFile(ctx context.Context, src string, e catalog.Entry, dst string) error {
	e, err := j.tree.WithContent(ctx, e)
	if err != nil {
		return err
	}
	e.DeadProps = space.PropsForOtherSpace(e.DeadProps)
	j.copier.AddFile(copyback.File{Entry: e, Files: j.to, Path: dst}, func(r copyback.Result) {
		if r == copyback.Lost {
			j.addMissing(src)
		} else {
			j.update(func(s *State) { s.Files++ })
		}
	})
	return ctx.Err()
}

// addMissing counts a file that the backup has lost, and lists its path unless that is empty.
func (j *job) addMissing(src string) {
	j.update(func(s *State) {
		s.MissingCount++
		if src != "" && len(s.Missing) < maxFetchMissing {
			s.Missing = append(s.Missing, src)
		}
	})
}

// reportListDamage adds the files of the job that a damaged list has cost. For a folder, it returns an
// error if it knows of none, because the list may have lost files together with their names. It does the
// same in an album or a shared folder, where the count lacks the files that the tree withholds because of
// the damage.
func (j *job) reportListDamage(ctx context.Context) error {
	damage := j.tree.Backup.DamageOf(j.tree.ID)
	if damage == nil {
		return nil
	}
	isKnown := false
	for _, file := range slices.Concat(damage.Lost, damage.Replaced) {
		if src := "/" + file; space.IsWithin(src, j.path) {
			j.addMissing(j.visiblePath(ctx, src))
			isKnown = true
		}
	}
	if j.entry.IsDir && (!isKnown || j.tree.MayWithhold()) {
		return i18n.NewError("fetch.list-damaged")
	}
	return nil
}

// visiblePath returns src, or "" if that may be the path of a file that is withheld from the user.
func (j *job) visiblePath(ctx context.Context, src string) string {
	if !j.tree.MayWithhold() {
		return src
	}
	if _, err := j.tree.Stat(ctx, src); err != nil {
		return ""
	}
	return src
}
