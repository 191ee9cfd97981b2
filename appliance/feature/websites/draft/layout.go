package draft

import (
	"path"
	"slices"
	"strings"

	"golang.org/x/text/cases"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
)

const (
	// maxRestoredRecords is the maximum number of visitor records (data that visitors stored in a
	// site) and files that are restored from an exported site.
	maxRestoredRecords = 60_000
	// maxReportedSkippedNames is the maximum number of skipped names that are reported to the user.
	maxReportedSkippedNames = 20
)

// The names that an exported site contains at its top level in addition to the folders of the
// site's space.
const (
	// ExportPagesDir holds a static copy of the site that can be opened without a box.
	ExportPagesDir = "pages"
	// ExportStartPage is the page that leads to ExportPagesDir.
	ExportStartPage = "start.html"
)

// hiddenPathPrefix returns the prefix of p that ends with the first file or folder that must not be
// served to visitors, or "" if there is none. report is true if the user should be told that the
// entry was skipped, as for ".git". It is false for files that an operating system creates.
func hiddenPathPrefix(p string) (part string, report bool) {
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

// checkServableOrRecordSkip reports whether the path p may be served to visitors. If not, it
// records the name of the hidden file or folder in c.skippedHidden, so that the user can be told
// that it was skipped.
func (c *sourceContents) checkServableOrRecordSkip(p string) bool {
	part, report := hiddenPathPrefix(p)
	if name := path.Base(part); report && len(c.skippedHidden) < maxReportedSkippedNames && !slices.Contains(c.skippedHidden, name) {
		c.skippedHidden = append(c.skippedHidden, name)
	}
	return part == ""
}

// classifyFiles finds the root folder of the site among the files, which users often pack inside a
// wrapper folder or a source project. It then distributes the files among c.pages and, for an
// exported site, c.draft and c.visitorRecords.
func (c *sourceContents) classifyFiles(all []plannedFile) error {
	for !isExport(all) {
		dir := findSiteSubdir(all)
		if dir == "" {
			c.pages.files = withIndexPage(all)
			return c.validate()
		}
		all = filesUnder(all, dir)
	}
	c.isExport = true
	c.pages.files, c.draft.files = filesUnder(all, site.PublicDir[1:]), filesUnder(all, site.DraftDir[1:])
	c.visitorRecords.files = slices.DeleteFunc(all, func(f plannedFile) bool {
		top, _, _ := strings.Cut(f.name, "/")
		return slices.Contains([]string{site.PublicDir[1:], site.DraftDir[1:], ExportPagesDir, ExportStartPage}, top)
	})
	return c.validate()
}

// isExport reports whether the files are an export of a site's space and nothing else.
func isExport(all []plannedFile) bool {
	ours := []string{site.PublicDir[1:], site.DraftDir[1:], site.DataDir[1:], ExportPagesDir}
	other := func(f plannedFile) bool {
		top, _, inside := strings.Cut(f.name, "/")
		return f.name != ExportStartPage && !(inside && slices.Contains(ours, top))
	}
	hasStartPage := slices.ContainsFunc(all, func(f plannedFile) bool { return f.name == ExportStartPage })
	return len(filesUnder(all, site.PublicDir[1:])) > 0 && (!slices.ContainsFunc(all, other) || hasStartPage && hasIndexPage(filesUnder(all, ExportPagesDir)))
}

// findSiteSubdir returns the subfolder that contains the site: either the only top-level folder or
// the output folder of a build tool. It returns "" if the site is at the top level.
func findSiteSubdir(all []plannedFile) string {
	if len(all) == 0 {
		return ""
	}
	if top, _, _ := strings.Cut(all[0].name, "/"); len(filesUnder(all, top)) == len(all) {
		return top
	}
	buildDirs := []string{"dist", "build", "_site", "out", "public", "www", "site", "html", "docs"}
	if hasIndexPage(all) { // in a source project, a top-level index page is only the build tool's input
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

// filesUnder returns the files in dir, with their names made relative to dir.
func filesUnder(all []plannedFile, dir string) (inside []plannedFile) {
	for _, f := range all {
		var ok bool
		if f.name, ok = strings.CutPrefix(f.name, dir+"/"); ok {
			inside = append(inside, f)
		}
	}
	return inside
}

// withIndexPage adds a copy of the only top-level page as the index page, if there is exactly one
// such page.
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

// validate returns an error if c has no pages, exceeds the site limits, or has conflicting file
// names. It runs before anything is written.
func (c *sourceContents) validate() error {
	if len(c.pages.files) == 0 {
		return newCodedError(catalog.ErrInvalidWrite, "site-empty")
	}
	for _, p := range []*folderPlan{&c.pages, &c.draft, &c.visitorRecords} {
		var bytes int64
		for _, f := range p.files {
			bytes += min(f.size, site.MaxBytes+1)
		}
		count := len(p.files)
		if p == &c.visitorRecords && count <= maxRestoredRecords {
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

// checkNames returns an error if two names differ only in case, or if the number of folders exceeds
// site.MaxFiles.
func checkNames(all []plannedFile) error {
	taken, folders := map[string]string{}, 0 // keyed by case-folded path; folders end with a slash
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
