package snapshot

import (
	"cmp"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// ConfineLinks makes the path subpath of a top-level folder resolve within that folder on any machine.
// A box resolves it with the folder as the root directory. Docker does not, so a symbolic link on the
// way could give a container any directory of its host. Each such link that would leave the folder
// gets the relative target that it has on a box. Other links stay as they are.
func (e *Edit) ConfineLinks(folder, subpath string) {
	if link := e.entries[folder]; link.kind == unix.S_IFLNK {
		link.target = folder // a box refuses this folder, and so does a link to itself
		e.entries[folder] = link
		return
	}
	r := linkResolver{entries: e.entries, root: folder, resolved: map[string]string{}}
	r.resolve(folder, subpath)
}

// linkResolver resolves paths as openat2 does with RESOLVE_IN_ROOT.
type linkResolver struct {
	entries  map[string]entry
	root     string
	resolved map[string]string // where each link that was followed leads
}

// resolve returns where name leads from the directory dir, and whether the name itself would have left
// the root. It treats a missing entry as a directory, because another mount may create it.
func (r linkResolver) resolve(dir, name string) (result string, leavesRoot bool) {
	if path.IsAbs(name) {
		dir = r.root
		leavesRoot = true
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == ".." && dir == r.root {
			leavesRoot = true
		} else {
			dir = r.follow(path.Join(dir, part))
		}
	}
	return dir, leavesRoot
}

// follow returns where an entry leads, and confines it if it is a link.
func (r linkResolver) follow(name string) string {
	link := r.entries[name]
	if link.kind != unix.S_IFLNK {
		return name
	}
	if result, isKnown := r.resolved[name]; isKnown {
		return result
	}
	r.resolved[name] = name // ends a loop
	dir := path.Dir(name)
	result, leavesRoot := r.resolve(dir, link.target)
	if leavesRoot {
		toRoot := strings.Repeat("../", strings.Count(dir, "/"))
		link.target = cmp.Or(path.Join(toRoot, rebase(result, r.root, "")), ".")
		r.entries[name] = link
	}
	r.resolved[name] = result
	return result
}
