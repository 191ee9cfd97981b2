package draft

import (
	"context"
	"slices"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
)

// PublishUnderscoreFiles sets [site.ServeUnderscoreProp] on the published folder and on the draft.
// versionToken is the State.VersionToken of the version whose hidden files the editor was shown.
func (d Publisher) PublishUnderscoreFiles(ctx context.Context, versionToken string) error {
	ctx = site.WithPublishing(ctx)
	public, err := d.fs.Stat(ctx, site.PublicDir)
	if err != nil {
		return err
	}
	if versionToken != versionTokenOf(public) {
		return newCodedError(space.ErrPrecondition, "site-changed")
	}
	props := folderPlan{serveUnderscore: true}.props()
	if err := d.setProps(ctx, site.PublicDir, props); err != nil {
		return err
	}
	return ignoreError(d.setProps(ctx, site.DraftDir, props), space.ErrNotFound)
}

func (t folderTree) servesUnderscore() bool { return t.rootInfo.Props[site.ServeUnderscoreProp] != nil }

// mayServeUnderscore reports whether a new version gets [site.ServeUnderscoreProp] without the
// editor being asked. It does, unless the editor may expect an underscore to hide a file.
func (d Publisher) mayServeUnderscore(ctx context.Context, c *sourceContents) (bool, error) {
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(public.sortedNames(), site.NeedsUnderscoreProp) {
		return public.servesUnderscore(), nil
	}
	// Jekyll publishes no such file, and an export does not record whether its site did.
	isJekyllSource := slices.ContainsFunc(c.pages.files, func(f plannedFile) bool { return site.IsJekyllConfig(f.name) })
	return !isJekyllSource && !c.isExport, nil
}
