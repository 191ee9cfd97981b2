package filesui

import (
	"context"
	"time"

	"redhen/appliance/frontend/page"
)

// ZipSpace is one space in an archive of several spaces. Space is the name by which the space is
// opened, and Folder is the name of its folder in the archive.
type ZipSpace struct{ Space, Folder string }

// SendSpacesAsZip sends whole spaces of the current user as the archive NAME.zip, each in its own
// folder. Files that cannot be read are listed in a text file at the end of that folder.
func (p *Pages) SendSpacesAsZip(q *page.Request, name string, parts []ZipSpace) error {
	return (&pageRequest{p, q}).sendZip(name, func(ctx context.Context, z *zipArchiver) {
		for _, part := range parts {
			into := z.out.Root().AddFolder(part.Folder, time.Time{})
			if fs, err := p.cfg.SpaceOpener.Space(ctx, q.UserSession.Account, part.Space); err != nil {
				z.recordMissing("/", err)
				z.addReports(ctx, into)
			} else {
				z.addTree(ctx, p.cfg.Export.Space(fs, part.Space), into)
			}
		}
	})
}

// maxExportEntries limits the files and folders in "Download everything". A ZIP archive's table of
// contents stays in memory until the end, and a bucket can have millions of objects.
const maxExportEntries = 200_000

// handleExport sends all data of the current user as one ZIP archive.
func (r *pageRequest) handleExport() error {
	return r.sendZip(r.UserSession.LoginName, func(ctx context.Context, z *zipArchiver) {
		z.isEverything = true // programs may need the exact keys of a bucket
		z.addTree(ctx, r.cfg.Export.Everything(r.Translator, r.UserSession.Account), z.out.Root())
	})
}
