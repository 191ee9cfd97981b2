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
	// maxRestoredRecords is how many records and files of visitors come back from an export.
	maxRestoredRecords = 60_000
	// maxReportedSkipped is how many names are told.
	maxReportedSkipped = 20
)

// What an export has beside the folders of the space.
const (
	// ExportPagesDir has the site as it opens without a box.
	ExportPagesDir = "pages"
	// ExportStartPage leads there.
	ExportStartPage = "start.html"
)

// hiddenPrefix returns the file or folder on a path that is not for visitors, empty when there is none.
// Only those are told that somebody may miss.
func hiddenPrefix(p string) (part string, report bool) {
	end := 0
	for name := range strings.SplitSeq(p, "/") {
		if end += len(name) + 1; filetype.IsSystemFile(name) {
			return p[:end-1], false
		} else if strings.HasPrefix(name, ".") && name != ".well-known" || name == "node_modules" {
			return p[:end-1], true
		}
	}
	return "", false
}

// admitPath reports whether a path is for visitors, and else notes it.
func (b *sourceContents) admitPath(p string) bool {
	part, report := hiddenPrefix(p)
	if name := path.Base(part); report && len(b.skippedHidden) < maxReportedSkipped && !slices.Contains(b.skippedHidden, name) {
		b.skippedHidden = append(b.skippedHidden, name)
	}
	return part == ""
}

// classifyFiles finds the site among files, as people pack them.
func (b *sourceContents) classifyFiles(all []plannedFile) error {
	for !isExport(all) {
		dir := findSiteSubdir(all)
		if dir == "" {
			b.pages.files = withIndexPage(all)
			return b.validate()
		}
		all = filesUnder(all, dir)
	}
	b.isExport = true
	b.pages.files, b.draft.files = filesUnder(all, site.PublicDir[1:]), filesUnder(all, site.DraftDir[1:])
	b.records.files = slices.DeleteFunc(all, func(f plannedFile) bool {
		top, _, _ := strings.Cut(f.name, "/")
		return slices.Contains([]string{site.PublicDir[1:], site.DraftDir[1:], ExportPagesDir, ExportStartPage}, top)
	})
	return b.validate()
}

// isExport reports whether files are those of a site's space, and nothing else.
func isExport(all []plannedFile) bool {
	ours := []string{site.PublicDir[1:], site.DraftDir[1:], site.DataDir[1:], ExportPagesDir}
	other := func(f plannedFile) bool {
		top, _, inside := strings.Cut(f.name, "/")
		return f.name != ExportStartPage && !(inside && slices.Contains(ours, top))
	}
	hasStartPage := slices.ContainsFunc(all, func(f plannedFile) bool { return f.name == ExportStartPage })
	return len(filesUnder(all, site.PublicDir[1:])) > 0 && (!slices.ContainsFunc(all, other) || hasStartPage && hasIndexPage(filesUnder(all, ExportPagesDir)))
}

// findSiteSubdir returns the folder that the site is in: the only one, or what a program has built. It is empty for the top.
func findSiteSubdir(all []plannedFile) string {
	if len(all) == 0 {
		return ""
	}
	if top, _, _ := strings.Cut(all[0].name, "/"); len(filesUnder(all, top)) == len(all) {
		return top
	}
	buildDirs := []string{"dist", "build", "_site", "out", "public", "www", "site", "html", "docs"}
	if hasIndexPage(all) { // of a project, that page is what the program builds from
		project := func(f plannedFile) bool { return f.name == "package.json" || f.name == "_config.yml" }
		if buildDirs = buildDirs[:4]; !slices.ContainsFunc(all, project) {
			return ""
		}
	}
	for _, dir := range buildDirs {
		if hasIndexPage(filesUnder(all, dir)) {
			return dir
		}
	}
	return ""
}

func hasIndexPage(all []plannedFile) bool {
	return slices.ContainsFunc(all, func(f plannedFile) bool { return isIndexPage(f.name) })
}

// filesUnder returns the files in a folder, by their names from there.
func filesUnder(all []plannedFile, dir string) (inside []plannedFile) {
	for _, f := range all {
		var ok bool
		if f.name, ok = strings.CutPrefix(f.name, dir+"/"); ok {
			inside = append(inside, f)
		}
	}
	return inside
}

// withIndexPage makes the only page at the top the front page, too.
func withIndexPage(all []plannedFile) []plannedFile {
	pages := slices.DeleteFunc(slices.Clone(all), func(f plannedFile) bool { return strings.Contains(f.name, "/") || !isPage(f.name) })
	if len(pages) != 1 || isIndexPage(pages[0].name) {
		return all
	}
	index := pages[0]
	if index.name = "index.html"; strings.HasPrefix(strings.ToLower(path.Ext(pages[0].name)), ".m") {
		index.name = "index.md"
	}
	return append(all, index)
}

// validate refuses what cannot be laid, before anything is.
func (b *sourceContents) validate() error {
	if len(b.pages.files) == 0 {
		return newCodedError(catalog.ErrInvalidWrite, "site-empty")
	}
	for _, p := range []*folderPlan{&b.pages, &b.draft, &b.records} {
		var bytes int64
		for _, f := range p.files {
			bytes += min(f.size, site.MaxBytes+1)
		}
		count := len(p.files)
		if p == &b.records && count <= maxRestoredRecords {
			count = 0
		}
		if err := site.CheckLimits(count, bytes); err != nil {
			return err
		}
		if err := checkNames(p.files); err != nil {
			return err
		}
	}
	return nil
}

// checkNames refuses two names that count as one, and more folders than a site may have files.
func checkNames(all []plannedFile) error {
	taken, folders := map[string]string{}, 0 // by the folded path; a folder has a slash at its end
	fold := cases.Fold()
	for _, f := range all {
		if strings.Count(f.name, "/") >= catalog.MaxPathDepth-1 {
			return space.ErrTooDeep
		}
		for name, shown := f.name, f.name; name != "."; name, shown = path.Dir(name), path.Dir(name)+"/" {
			key := fold.String(name)
			other, exists := taken[key]
			if exists && (other != shown || name == f.name) {
				return newCodedError(space.ErrExists, "site-same-name", "name", shown, "taken", other)
			} else if exists {
				break
			}
			if taken[key] = shown; name != f.name {
				folders++
			}
		}
	}
	return site.CheckLimits(folders, 0)
}
