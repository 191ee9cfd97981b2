package draft

import (
	"path"
	"slices"
	"strings"

	"golang.org/x/text/cases"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
)

const (
	// maxRecords is how many records and files of visitors come back from an export.
	maxRecords = 60_000
	// maxLeftOut is how many names are told.
	maxLeftOut = 20
)

// What an export has beside the folders of the space.
const (
	// Pages has the site as it opens without a box.
	Pages = "pages"
	// Start leads there.
	Start = "start.html"
)

// hidden returns the file or folder on a path that is not for visitors, empty when there is none.
// Only those are told that somebody may miss.
func hidden(p string) (part string, told bool) {
	end := 0
	for name := range strings.SplitSeq(p, "/") {
		if end += len(name) + 1; filetype.Leftover(name) {
			return p[:end-1], false
		} else if strings.HasPrefix(name, ".") && name != ".well-known" || name == "node_modules" {
			return p[:end-1], true
		}
	}
	return "", false
}

// admits reports whether a path is for visitors, and else notes it.
func (b *bundle) admits(p string) bool {
	part, told := hidden(p)
	if name := path.Base(part); told && len(b.leftOut) < maxLeftOut && !slices.Contains(b.leftOut, name) {
		b.leftOut = append(b.leftOut, name)
	}
	return part == ""
}

// sort finds the site among files, as people pack them.
func (b *bundle) sort(all []file) error {
	for !isExport(all) {
		dir := inner(all)
		if dir == "" {
			b.pages.files = withFront(all)
			return b.check()
		}
		all = below(all, dir)
	}
	b.export = true
	b.pages.files, b.next.files = below(all, site.Public[1:]), below(all, site.Next[1:])
	b.records.files = slices.DeleteFunc(all, func(f file) bool {
		top, _, _ := strings.Cut(f.name, "/")
		return slices.Contains([]string{site.Public[1:], site.Next[1:], Pages, Start}, top)
	})
	return b.check()
}

// isExport reports whether files are those of a site's space, and nothing else.
func isExport(all []file) bool {
	ours := []string{site.Public[1:], site.Next[1:], site.Data[1:], Pages}
	other := func(f file) bool {
		top, _, inside := strings.Cut(f.name, "/")
		return f.name != Start && !(inside && slices.Contains(ours, top))
	}
	started := slices.ContainsFunc(all, func(f file) bool { return f.name == Start })
	return len(below(all, site.Public[1:])) > 0 && (!slices.ContainsFunc(all, other) || started && hasFront(below(all, Pages)))
}

// inner returns the folder that the site is in: the only one, or what a program has built. It is empty for the top.
func inner(all []file) string {
	if len(all) == 0 {
		return ""
	}
	if top, _, _ := strings.Cut(all[0].name, "/"); len(below(all, top)) == len(all) {
		return top
	}
	built := []string{"dist", "build", "_site", "out", "public", "www", "site", "html", "docs"}
	if hasFront(all) { // of a project, that page is what the program builds from
		project := func(f file) bool { return f.name == "package.json" || f.name == "_config.yml" }
		if built = built[:4]; !slices.ContainsFunc(all, project) {
			return ""
		}
	}
	for _, dir := range built {
		if hasFront(below(all, dir)) {
			return dir
		}
	}
	return ""
}

func hasFront(all []file) bool {
	return slices.ContainsFunc(all, func(f file) bool { return isFront(f.name) })
}

// below returns the files in a folder, by their names from there.
func below(all []file, dir string) (inside []file) {
	for _, f := range all {
		var ok bool
		if f.name, ok = strings.CutPrefix(f.name, dir+"/"); ok {
			inside = append(inside, f)
		}
	}
	return inside
}

// withFront makes the only page at the top the front page, too.
func withFront(all []file) []file {
	pages := slices.DeleteFunc(slices.Clone(all), func(f file) bool { return strings.Contains(f.name, "/") || !isPage(f.name) })
	if len(pages) != 1 || isFront(pages[0].name) {
		return all
	}
	front := pages[0]
	if front.name = "index.html"; strings.HasPrefix(strings.ToLower(path.Ext(pages[0].name)), ".m") {
		front.name = "index.md"
	}
	return append(all, front)
}

// check refuses what cannot be laid, before anything is.
func (b *bundle) check() error {
	if len(b.pages.files) == 0 {
		return refuse(catalog.ErrInvalid, "site-empty")
	}
	for _, p := range []*plan{&b.pages, &b.next, &b.records} {
		var bytes int64
		for _, f := range p.files {
			bytes += min(f.size, site.MaxBytes+1)
		}
		count := len(p.files)
		if p == &b.records && count <= maxRecords {
			count = 0
		}
		if err := site.Fits(count, bytes); err != nil {
			return err
		}
		if err := checkNames(p.files); err != nil {
			return err
		}
	}
	return nil
}

// checkNames refuses two names that count as one, and more folders than a site may have files.
func checkNames(all []file) error {
	taken, folders := map[string]string{}, 0 // by the folded path; a folder has a slash at its end
	fold := cases.Fold()
	for _, f := range all {
		if strings.Count(f.name, "/") >= catalog.MaxDepth-1 {
			return space.ErrTooDeep
		}
		for name, shown := f.name, f.name; name != "."; name, shown = path.Dir(name), path.Dir(name)+"/" {
			key := fold.String(name)
			other, there := taken[key]
			if there && (other != shown || name == f.name) {
				return refuse(space.ErrExists, "site-same-name", "name", shown, "taken", other)
			} else if there {
				break
			}
			if taken[key] = shown; name != f.name {
				folders++
			}
		}
	}
	return site.Fits(folders, 0)
}
