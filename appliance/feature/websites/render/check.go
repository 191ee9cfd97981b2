package render

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/sitecheck"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// Check reports which published files of a site are hidden from visitors, and what will not work.
// The report is cached for each version of the site, and the caller must not modify it.
func (p *Renderer) Check(ctx context.Context, s site.Site) (sitecheck.Report, error) {
	for range maxStrictReadAttempts {
		sv, err := p.openView(ctx, p.files.ReadOnlyView(s), site.Visit{Site: s})
		if err != nil || !sv.root.isDir {
			return nil, err
		}
		report, err := getOrComputeFromListings(sv, cacheKey{kind: fmt.Sprint("check ", s.Audience), version: sv.root.version}, func() (sitecheck.Report, error) { return sv.check(ctx) })
		if err == nil {
			err = sv.checkSiteUnchanged(ctx, false)
		}
		if !errors.Is(err, errSiteChanged) {
			return report, err
		}
	}
	return nil, errSiteChanged
}

func (sv *siteView) check(ctx context.Context) (sitecheck.Report, error) {
	report, served := sitecheck.Report{}, map[string]dirEntry{}
	var names []string
	for info, err := range sv.fs.Find(ctx, sv.rootDir, catalog.FileQuery{}) {
		if err != nil {
			return nil, mapChangeError(err)
		}
		switch n := newDirEntry(info.Path[len(sv.rootDir):], info); {
		case site.IsPrivatePath(n.path, true):
			report.Add(sitecheck.PrivateFiles, n.path[1:])
		case site.IsPrivatePath(n.path, sv.visibility.underscoreNames):
			report.Add(sitecheck.UnderscoreFiles, site.OutermostUnderscorePath(n.path)[1:]) // a large folder must not crowd out other names
		case sv.isPublicEntryName(space.Split(n.path)):
			served[n.path[1:]], names = n, append(names, n.path[1:])
		}
	}
	slices.Sort(names)
	if err := sv.reportDrafts(ctx, report, names, served); err != nil {
		return nil, err
	}
	if err := sv.largeFileReadSlots.acquire(ctx); err != nil {
		return nil, err
	}
	defer sv.largeFileReadSlots.release()
	read := func(name string, limit int64) ([]byte, error) { return sv.readPrefix(ctx, served[name], limit) }
	unlinked, err := site.FindUnlinked(names, read)
	if err != nil {
		return nil, err
	}
	for _, name := range unlinked {
		report.Add(sitecheck.UnlinkedFiles, name)
	}
	return report, report.Scan(sv.visit.Site, names, read)
}

func (sv *siteView) reportDrafts(ctx context.Context, report sitecheck.Report, names []string, files map[string]dirEntry) error {
	var pages []outlineEntry
	for _, name := range names {
		if files[name].canBeDraft() && len(pages) < maxOutlinePages {
			pages = append(pages, outlineEntry{sourceFile: files[name]})
		}
	}
	err := sv.loadSummaries(ctx, pages)
	for _, page := range pages {
		if page.IsDraft {
			report.Add(sitecheck.DraftPages, page.sourceFile.path[1:])
		}
	}
	return err
}
