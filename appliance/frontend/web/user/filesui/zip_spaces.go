package filesui

import (
	"net/http"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/raftnode"
)

// ZipSpace is one space in an archive of several spaces. Space is the name by which the space is
// opened, and Folder is the name of its folder in the archive.
type ZipSpace struct{ Space, Folder string }

// SendSpacesAsZip sends whole spaces of the current user as the archive NAME.zip, each in its own
// folder. Files that cannot be read are listed in a text file at the end of that folder.
func (p *Pages) SendSpacesAsZip(q *page.Request, name string, parts []ZipSpace) error {
	q.W.Header().Set("Content-Type", "application/zip")
	q.W.Header().Set("Content-Disposition", attachmentDisposition(name+".zip"))
	if q.R.Method == http.MethodHead {
		return nil
	}
	out := zipstream.New(q.W)
	for _, part := range parts {
		z := zipArchiver{pathRequest: pathRequest{pageRequest: &pageRequest{p, q}, spaceName: part.Space}, out: out}
		if z.addSpace(part.Folder); z.writeErr != nil || q.R.Context().Err() != nil {
			panic(http.ErrAbortHandler) // an aborted connection is clearer than a truncated archive
		}
	}
	if out.Close() != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// addSpace adds the whole space to the archive, in a top-level folder.
func (z *zipArchiver) addSpace(folder string) {
	ctx, root := raftnode.WithFailFast(z.R.Context()), space.Info{Path: "/", IsDir: true}
	into, err := z.out.Root().CreateFolder(folder, z.Now())
	if z.writeErr = err; err != nil {
		return
	}
	if z.fs, err = z.cfg.SpaceOpener.Space(ctx, z.UserSession.Account, z.spaceName); err != nil {
		z.recordMissing(root, err)
	} else {
		z.addAll(ctx, z.listFolder(ctx, root), into)
		z.addTooDeepFolders(ctx)
	}
	z.addTextFile(into, z.Translate("zip.missing.file"), z.Translate("zip.missing.text"), z.skippedEntryMessages)
}
