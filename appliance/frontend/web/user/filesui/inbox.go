package filesui

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/storage/manifest"
)

// Inbox lets other pages take uploads into a person's own space, or the {space} of their address,
// as these pages do, in one form or in pieces, and decide themselves into which folders they go.
type Inbox struct {
	// Folder returns that of a file whose bytes are here; it is made if it is missing.
	// modified is the file's own time, zero when it is not known.
	Folder func(ctx context.Context, fs *space.FS, name string, c manifest.Content, modified time.Time) string
	// Draw returns where the script may offer a picture of an upload when it is over; empty: none is wanted.
	Draw func(name, id string) string
	// Tell answers with what became of the files.
	Tell func(q *page.Request, a Arrivals) error
}

// Arrivals is what became of the files of one upload.
type Arrivals struct {
	// Here are those that are known by name, new or not.
	Here []space.Info
	// New counts those that were not here before.
	New int
	// Note says all that in words; it is zero when nothing was sent.
	Note page.Note
}

// Receive takes a form with files.
func (p *Pages) Receive(q *page.Request, in *Inbox) error {
	at, err := p.inbox(q, in)
	if err != nil {
		return err
	}
	return at.upload()
}

// Begin begins an upload in pieces, or takes a bundle. The pattern of its address ends in {path...}: the name
// of the file, below the folders that it had at its sender.
func (p *Pages) Begin(q *page.Request, in *Inbox) error {
	q.R.SetPathValue("path", space.Fit(q.R.PathValue("path")))
	at, err := p.inbox(q, in)
	switch {
	case err != nil:
		return at.refuseBundle(err)
	case q.R.URL.Query().Get("bundle") != "":
		return at.takeBundle(q.R.URL.Query().Get("bundle"))
	case q.R.FormValue("folder") != "":
		return at.answerFolder((&url.URL{Path: q.R.URL.Path}).EscapedPath())
	}
	return at.beginFile()
}

// Report takes the form by which the script says that its uploads are over.
func (p *Pages) Report(q *page.Request, in *Inbox) error {
	at, err := p.inbox(q, in)
	if err != nil {
		return err
	}
	return at.uploaded()
}

// Arrived returns the file that an upload of whoever asks has become; space.ErrNotFound before that.
func (p *Pages) Arrived(q *page.Request, id string) (space.Info, error) {
	files := (&request{p, q}).arrivals(id)
	if len(files) != 1 {
		return space.Info{}, space.ErrNotFound
	}
	return files[0].Info, nil
}

// Zip sends files of a space as NAME.zip.
func (p *Pages) Zip(q *page.Request, fs *space.FS, name string, infos []space.Info) error {
	return place{request: &request{p, q}, fs: fs}.sendZip(name, infos)
}

func (p *Pages) inbox(q *page.Request, in *Inbox) (place, error) {
	q.R.SetPathValue("space", cmp.Or(q.R.PathValue("space"), q.Who.Name))
	at, err := (&request{p, q}).place()
	at.inbox = in
	return at, err
}

// tell answers with what became of an upload.
func (p place) tell(u *uploaded) error {
	a := Arrivals{Here: u.here, New: u.stored}
	if !u.empty() {
		a.Note = u.note(p)
	}
	p.lists.forget()
	return p.inbox.Tell(p.Request, a)
}
