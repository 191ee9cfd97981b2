package filesui

import (
	"net/http"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/raftnode"
)

// Part is a space in a zip of several: the name by which it is opened, and that of its folder.
type Part struct{ Space, Folder string }

// SendAll sends whole spaces of whoever asks as NAME.zip, each in a folder of its own. What cannot be read is named at the end of that.
func (p *Pages) SendAll(q *page.Request, name string, parts []Part) error {
	q.W.Header().Set("Content-Type", "application/zip")
	q.W.Header().Set("Content-Disposition", attachment(name+".zip"))
	if q.R.Method == http.MethodHead {
		return nil
	}
	out := zipstream.New(q.W)
	for _, part := range parts {
		z := zipping{place: place{request: &request{p, q}, space: part.Space}, out: out}
		if z.addSpace(part.Folder); z.broken != nil || q.R.Context().Err() != nil {
			panic(http.ErrAbortHandler) // as in sendZip
		}
	}
	if out.Close() != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// addSpace packs all of the space into a folder at the top.
func (z *zipping) addSpace(folder string) {
	ctx, top := raftnode.InHaste(z.R.Context()), space.Info{Path: "/", Dir: true}
	into, err := z.out.Top().Folder(folder, z.Now())
	if z.broken = err; err != nil {
		return
	}
	if z.fs, err = z.cfg.Spaces.Space(ctx, z.Who.Account, z.space); err != nil {
		z.miss(top, err)
	} else {
		z.addAll(ctx, z.list(ctx, top), into)
		z.addDeep(ctx)
	}
	z.note(into, z.Say("zip.missing.file"), z.Say("zip.missing.text"), z.missing)
}
