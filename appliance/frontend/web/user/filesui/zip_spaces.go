package filesui

import (
	"net/http"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/raftnode"
)

// ZipSpace is a space in a zip of several: the name by which it is opened, and that of its folder.
type ZipSpace struct{ Space, Folder string }

// SendSpacesAsZip sends whole spaces of whoever asks as NAME.zip, each in a folder of its own. What cannot be read is named at the end of that.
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
			panic(http.ErrAbortHandler) // as in streamZip
		}
	}
	if out.Close() != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// addSpace packs all of the space into a folder at the top.
func (z *zipArchiver) addSpace(folder string) {
	ctx, root := raftnode.WithFailFast(z.R.Context()), space.Info{Path: "/", IsDir: true}
	into, err := z.out.Root().CreateFolder(folder, z.Now())
	if z.writeErr = err; err != nil {
		return
	}
	if z.fs, err = z.cfg.Spaces.Space(ctx, z.User.Account, z.spaceName); err != nil {
		z.recordMissing(root, err)
	} else {
		z.addAll(ctx, z.listFolder(ctx, root), into)
		z.addTooDeepFolders(ctx)
	}
	z.addTextFile(into, z.Translate("zip.missing.file"), z.Translate("zip.missing.text"), z.missingMessages)
}
