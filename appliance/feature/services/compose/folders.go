package compose

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// Folder is a data folder of a plan.
type Folder struct {
	Name string
	// IsKept says that the installed program has the folder's content, which stays as it is.
	IsKept bool
	// Upload names the uploaded file or folder that fills a new folder, and is otherwise empty. A file
	// keeps its base name in the folder.
	Upload      string
	UploadBytes int64
}

// folder is a data folder while it is planned.
type folder struct {
	Folder
	first  mount // the mount of its root
	wanted string
	uses   []folderUse
}

type folderUse struct {
	container *container
	mount     mount
}

// target returns the place of a mount as an upload of data names it.
func (u folderUse) target() string { return u.container.Name + ":" + u.mount.Target }

// planFolders gives each mount its data folder.
func (b *planner) planFolders() {
	for _, c := range b.containers {
		b.addImageVolumes(c)
	}
	for _, c := range b.containers {
		c.addSharedVolumes()
	}
	folders := b.groupMounts()
	b.matchInstalledFolders(folders)
	b.nameFolders(folders)
	for _, f := range folders {
		for _, use := range f.uses {
			use.mount.Folder = f.Name
			use.container.Mounts = append(use.container.Mounts, use.mount.Mount)
		}
		b.describeFolder(f)
	}
	b.keepUnusedFolders()
}

// hasTarget reports whether a container has something mounted at a path, or with orAbove also at one
// of its parents.
func (c *container) hasTarget(target string, orAbove bool) bool {
	covers := func(other string) bool { return other == target || orAbove && isWithin(target, other) }
	return slices.ContainsFunc(c.mounts, func(m mount) bool { return covers(m.Target) }) ||
		slices.ContainsFunc(c.Files, func(f circlestate.File) bool { return covers(f.Target) }) ||
		slices.ContainsFunc(c.Tmpfs, func(t circlestate.Tmpfs) bool { return covers(t.Target) })
}

// addImageVolumes saves the folders that the image declares, which Docker would also keep.
func (b *planner) addImageVolumes(c *container) {
	volumes := b.images[c.Name].Volumes
	for _, volume := range volumes[:min(len(volumes), maxListItems)] {
		if target, ok := cleanTarget(volume); ok && !c.hasTarget(target, true) {
			c.mounts = append(c.mounts, anonymousMount(c, mount{Mount: circlestate.Mount{Target: target}}))
		}
	}
}

// addSharedVolumes carries out volumes_from. A shared mount replaces a folder that only the image
// declares.
func (c *container) addSharedVolumes() {
	for _, shared := range c.sharesVolumesOf {
		for _, m := range shared.owner.mounts {
			c.mounts = slices.DeleteFunc(c.mounts, func(own mount) bool { return own.Target == m.Target && own.at == Position{} })
			if !c.hasTarget(m.Target, false) {
				m.IsReadOnly = m.IsReadOnly || shared.isReadOnly
				c.mounts = append(c.mounts, m)
			}
		}
	}
}

// groupMounts returns a folder for each source. A path inside another mounted path is part of that
// one's folder, so that both mounts show the same files.
func (b *planner) groupMounts() (folders []*folder) {
	var all []mount
	for _, c := range b.containers {
		all = append(all, c.mounts...)
	}
	for _, c := range b.containers {
		for _, m := range c.mounts {
			root := outermost(m, all)
			i := slices.IndexFunc(folders, func(f *folder) bool { return f.first.source == root.source })
			if i < 0 {
				i = len(folders)
				folders = append(folders, &folder{first: root, wanted: b.wantedName(c, root)})
			}
			if root.source != m.source {
				m.Subpath = strings.TrimPrefix(m.source.name, root.source.name+"/")
			} else if m.IsFile {
				m.Subpath = path.Base(m.source.name)
			}
			folders[i].uses = append(folders[i].uses, folderUse{c, m})
		}
	}
	return folders
}

// outermost returns the mount whose source contains that of m, or else m.
func outermost(m mount, all []mount) mount {
	if m.source.kind != sourceInside && m.source.kind != sourceOutside {
		return m
	}
	for _, other := range all {
		isProject := other.source == source{sourceInside, "."}
		if other.source.kind == m.source.kind && !other.IsFile && (isProject || isWithin(m.source.name, other.source.name)) {
			m = other
		}
	}
	return m
}

var exportedFolder = regexp.MustCompile(`^[\w%][\w%.-]{0,199}$`)

// wantedName returns the name that a source suggests for its folder.
func (b *planner) wantedName(c *container, m mount) string {
	name := m.source.name
	if m.source.kind == sourceAnonymous && c == b.containers[0] {
		return fmt.Sprintf("%.60s", circlestate.VolumeDirName(m.Target))
	}
	if own, ok := strings.CutPrefix(name, "data/"); ok && b.project.IsExport() && exportedFolder.MatchString(own) {
		return own
	}
	name = strings.Map(func(r rune) rune {
		if r < 0x80 && hostName.MatchString("a"+string(r)) {
			return r
		}
		return '_'
	}, strings.ReplaceAll(name, ":/", "/"))
	return fmt.Sprintf("%.200s", cmp.Or(strings.TrimLeft(name, "._-"), "project"))
}

func (b *planner) installedFolders() []circlestate.DataFolder {
	if b.project.installed == nil {
		return nil
	}
	return b.project.installed.DataFolders()
}

// matchInstalledFolders continues the installed folders. A folder is recognized by its name, as in
// Docker, or else by the place at which a container has it.
func (b *planner) matchInstalledFolders(folders []*folder) {
	hasName := func(f *folder, old circlestate.DataFolder) bool { return f.wanted == old.Name }
	hasPlace := func(f *folder, old circlestate.DataFolder) bool {
		return slices.ContainsFunc(f.uses, func(use folderUse) bool {
			return slices.ContainsFunc(b.predecessor(use.container).Mounts, func(m circlestate.Mount) bool {
				return m.Folder == old.Name && m.Target == use.mount.Target && m.Subpath == use.mount.Subpath
			})
		})
	}
	hasBoth := func(f *folder, old circlestate.DataFolder) bool { return hasName(f, old) && hasPlace(f, old) }
	// A name from a path in a container says nothing about a volume that is called the same.
	hasOwnName := func(f *folder, old circlestate.DataFolder) bool {
		return hasName(f, old) && old.Name != circlestate.VolumeDirName(old.Uses[0].Target)
	}
	// A name that was taken has got a number, and a container may have been renamed.
	hasSimilarName := func(f *folder, old circlestate.DataFolder) bool {
		return old.Name == f.wanted || old.Name == f.wanted+"-2"
	}
	hasFormerPlace := func(f *folder, old circlestate.DataFolder) bool {
		was, use := old.Uses[0], f.uses[0]
		isRenamed := b.project.container(was.Container) == nil && b.predecessor(use.container).Name == ""
		return isRenamed && was.Target == use.mount.Target && was.Subpath == use.mount.Subpath
	}
	unclaimed := b.installedFolders()
	for _, matches := range []func(*folder, circlestate.DataFolder) bool{hasBoth, hasOwnName, hasPlace, hasSimilarName, hasFormerPlace} {
		for _, f := range folders {
			i := slices.IndexFunc(unclaimed, func(old circlestate.DataFolder) bool { return matches(f, old) })
			if i >= 0 && !f.IsKept {
				f.Name = unclaimed[i].Name
				f.IsKept = true
				unclaimed = slices.Delete(unclaimed, i, i+1)
			}
		}
	}
}

// nameFolders gives each new folder a name that no other has.
func (b *planner) nameFolders(folders []*folder) {
	isTaken := map[string]bool{}
	for _, old := range b.installedFolders() {
		isTaken[old.Name] = true
	}
	for _, f := range folders {
		if f.IsKept {
			continue
		}
		f.Name = f.wanted
		for n := 2; isTaken[f.Name]; n++ {
			f.Name = f.wanted + "-" + strconv.Itoa(n)
		}
		isTaken[f.Name] = true
	}
}

// describeFolder adds a folder to the plan, and says what becomes of its source.
func (b *planner) describeFolder(f *folder) {
	m := f.first
	// The boxes move the saved files into a folder that takes the place of another.
	_, takesOver := b.findSavedPlace(f, func(target, saved string) bool { return target == saved })
	f.IsKept = f.IsKept || takesOver
	isReadOnly := f.IsKept && b.reportKeptReadOnlyMounts(f)
	switch {
	case isReadOnly:
	case f.IsKept && m.isUploaded:
		b.AddNote(m.at, "compose.note.data-kept", "path", m.source.name)
	case m.isUploaded:
		f.Upload = m.source.name
		f.UploadBytes = m.upload.Size
		if target, ok := b.findSavedPlace(f, func(target, saved string) bool { return isWithin(target, saved) }); ok {
			b.AddNote(m.at, "compose.note.data-replaced", "path", m.source.name, "target", target)
		}
	case !f.IsKept && m.source.kind == sourceOutside:
		b.AddNote(m.at, "compose.note.outside", "path", m.source.name, "target", f.uses[0].target())
	case !f.IsKept && m.source.kind == sourceInside && !b.project.IsExport():
		b.AddNote(m.at, "compose.note.not-uploaded", "path", m.source.name)
	case !f.IsKept && m.source.kind != sourceInside:
		b.reportEmptyVolume(f)
	}
	b.Folders = append(b.Folders, f.Folder)
}

// reportKeptReadOnlyMounts names the files of the project that a container can only read, such as its
// settings. The user edits these, but an update does not copy them again. It reports whether all mounts
// of the folder are of that kind.
func (b *planner) reportKeptReadOnlyMounts(f *folder) (isAll bool) {
	isAll = true
	for _, use := range f.uses {
		m := use.mount
		if m.IsReadOnly && m.source.kind == sourceInside {
			b.AddNote(m.at, "compose.note.read-only-kept", "path", m.source.name, "target", use.target())
		} else {
			isAll = false
		}
	}
	return isAll
}

// reportEmptyVolume says how to bring the data that Docker keeps outside the project's folder.
func (b *planner) reportEmptyVolume(f *folder) {
	m, use := f.first, f.uses[0]
	target := use.target()
	if m.source.kind == sourceAnonymous {
		b.AddNote(cmp.Or(m.at, use.container.at), "compose.note.unnamed-volume", "target", target)
		return
	}
	key, name := "compose.note.volume", b.project.name+"_"+m.source.name
	external := m.definition.field("external")
	if external != nil && external.kind != kindNull && !strings.EqualFold(external.text, "false") {
		key = "compose.note.external-volume"
		name = m.source.name
	}
	if own := cmp.Or(m.definition.field("name"), external.field("name")); own != nil {
		name = cmp.Or(own.text, name)
	}
	b.AddNote(m.at, key, "name", name, "target", target)
}

// findSavedPlace returns a target of a folder that matches one at which the same container has a data
// folder already.
func (b *planner) findSavedPlace(f *folder, matches func(target, saved string) bool) (target string, ok bool) {
	for _, use := range f.uses {
		for _, old := range b.predecessor(use.container).Mounts {
			if matches(use.mount.Target, old.Target) {
				return use.mount.Target, true
			}
		}
	}
	return "", false
}

// keepUnusedFolders leaves the installed folders that the file lacks where they are. If that is
// impossible, the user must agree to their removal.
func (b *planner) keepUnusedFolders() {
	for _, old := range b.installedFolders() {
		if slices.ContainsFunc(b.Folders, func(f Folder) bool { return f.Name == old.Name }) {
			continue
		}
		b.HasUnused = true
		args := []any{"path", old.Uses[0].Target, "name", old.Uses[0].Container}
		switch {
		case b.choices.RemovesUnused:
			b.AddNote(Position{}, "compose.note.folder-removed", args...)
		case b.remount(old):
			b.AddNote(Position{}, "compose.note.folder-kept", args...)
			b.Folders = append(b.Folders, Folder{Name: old.Name, IsKept: true})
		default:
			b.AddProblem(Position{}, "compose.problem.folder-lost", args...)
		}
	}
}

// remount mounts an installed folder where it was, and reports whether any container has it.
func (b *planner) remount(old circlestate.DataFolder) (isMounted bool) {
	for _, use := range old.Uses {
		for _, c := range b.containers {
			if b.predecessor(c).Name == use.Container && !c.hasTarget(use.Target, false) {
				c.Mounts = append(c.Mounts, use.Mount)
				isMounted = true
			}
		}
	}
	return isMounted
}
