package filesui

import (
	"errors"
	"io"
	"path"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/page"
)

// Of the files of one upload so many are remembered, and of so many something is said by name.
const (
	maxHere = 10_000
	maxSaid = 100
)

// uploaded is what became of the files of one upload.
type uploaded struct {
	stored int // files that are new
	same   int // files that were here already, with the same bytes
	kept   int // the fewest houses
	last   string
	here   []space.Info
	paths  map[string]bool // of those that are new
	beside []space.Answer  // those whose name something else has
	lines  []string
	unsaid int // lines that were too many
	bad    bool
}

// upload stores the files of a form in a folder, as they arrive.
func (p place) upload() error {
	if err := p.fs.Fits(p.R.Context(), p.R.ContentLength); err != nil {
		return err
	}
	body := &formBody{p.R.Body, p.R.ContentLength}
	p.R.Body = body
	mr, err := p.R.MultipartReader()
	if err != nil {
		return errors.Join(page.ErrTooLarge, err)
	}
	var u uploaded
	crowd, folders := p.uploads.Crowd(), p.fs.Folders()
	part, err := mr.NextPart()
	for ; err == nil; part, err = mr.NextPart() {
		if part.FileName() != "" {
			crowd.Add(p.R.Context(), p.ofForm(&u, part.FileName(), folders), space.Expect(part, body.left))
		}
	}
	if crowd.Wait(); !errors.Is(err, io.EOF) {
		u.failed(p, "", errors.Join(space.ErrCut, err))
	}
	if p.inbox != nil {
		return p.tell(&u)
	}
	if u.empty() {
		f := p.NewForm()
		f.Wrong("files", "need.files")
		return p.showFolder(f)
	}
	return p.backTo(p.path, u.note(p))
}

// formBody counts what is yet to come of a form: its files have no lengths of their own.
type formBody struct {
	io.ReadCloser
	left int64
}

// Read reads and counts.
func (b *formBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.left -= int64(n)
	return n, err
}

// ofForm says where a file of a form goes, and has u told what became of it.
func (p place) ofForm(u *uploaded, sent string, folders *space.Folders) upload.Coming {
	name := path.Base(space.Fit(strings.ReplaceAll(sent, `\`, "/")))
	store := coming{FS: p.fs, path: space.Join(p.path, name), inbox: p.inbox, folders: folders}
	return upload.Coming{Name: name, Store: store, Tell: func(a space.Answer, err error) {
		if err == nil {
			u.add(p, a)
			return
		}
		if p.R.Context().Err() == nil && !errors.Is(err, space.ErrBadName) {
			p.Logger.Info("upload", "err", err)
		}
		u.failed(p, name, err)
	}}
}

// empty reports whether nothing was sent.
func (u *uploaded) empty() bool { return u.stored+u.same == 0 && !u.bad }

// add counts one that is here.
func (u *uploaded) add(p place, a space.Answer) {
	remembered := len(u.here) < maxHere
	if u.last = a.Info.Name; remembered {
		u.here = append(u.here, a.Info)
	}
	if a.Same {
		u.same++
		return
	}
	if u.stored == 0 || a.Kept < u.kept {
		u.kept = a.Kept
	}
	if u.stored++; !remembered {
		u.beside = nil // it is not known any more which came together
		return
	}
	if u.paths == nil {
		u.paths = map[string]bool{}
	}
	u.paths[a.Info.Path] = true
	switch {
	case a.Beside:
		u.say(p.Say("beside", "name", a.Info.Name))
	case a.Meant != "":
		u.beside = append(u.beside, a)
	}
}

func (u *uploaded) failed(p place, name string, err error) {
	u.bad = true
	if name == "" {
		name = p.Say("upload.rest")
	}
	u.say(p.Say("upload.failed", "name", name, "why", space.ExplainIn(p.Words, err).String()))
}

func (u *uploaded) say(line string) {
	if len(u.lines) < maxSaid {
		u.lines = append(u.lines, line)
	} else {
		u.unsaid++
	}
}

func (u *uploaded) note(p place) page.Note {
	n := page.Note{Bad: u.bad, Text: p.Say("upload.done", "n", u.stored, "name", u.last)}
	switch {
	case u.stored == 0 && u.same == 0:
		n.Text = p.Say("upload.none")
	case u.stored == 0:
		n.Text = p.Say("upload.same", "n", u.same, "name", u.last)
	default:
		n.Lines = append(n.Lines, p.keptWords(u.kept))
	}
	if u.stored > 0 && u.same > 0 {
		n.Lines = append(n.Lines, p.Say("upload.same.too", "n", u.same))
	}
	if p.inbox == nil { // else nobody chose their places
		u.offer(p, &n)
	}
	if n.Lines = append(n.Lines, u.lines...); u.unsaid > 0 {
		n.Lines = append(n.Lines, p.Say("upload.failed.more", "n", u.unsaid))
	}
	return n
}

// offer says which files have a name that was taken, and lets people put them in the place
// of what has it. Files that came together never replace each other.
func (u *uploaded) offer(p place, n *page.Note) {
	times := map[string]int{}
	for _, a := range u.beside {
		times[a.Meant]++
	}
	var fresh, old []string
	name := ""
	for _, a := range u.beside {
		if p.mayReplace(a.Meant) && !u.paths[a.Meant] && times[a.Meant] == 1 && len(old) < maxReplaced {
			fresh, old = append(fresh, a.Info.Path[1:]), append(old, a.Meant[1:])
			name = a.Info.Name
		}
	}
	if len(old) == 0 {
		return
	}
	n.Lines = append(n.Lines, p.Say("upload.beside", "n", len(old), "old", path.Base(old[0]), "name", name))
	n.UndoBy(p.urlOf("/files", p.path)+"?do=replace", p.Say("upload.replace", "n", len(old)), "new", strings.Join(fresh, pathSep), "old", strings.Join(old, pathSep))
}

// mayReplace reports whether what has a path is the person's to change.
func (p place) mayReplace(path string) bool {
	if p.cares() {
		return true
	}
	info, err := p.fs.Stat(p.R.Context(), path)
	return err == nil && p.fs.MayChange(info.Author)
}

const (
	// pathSep parts paths in a field: no clean path has it.
	pathSep = "//"
	// maxReplaced bounds what one form can name.
	maxReplaced = 100
)

// replace puts files in the place of those whose names they were to have. What was there
// stays as an older version.
func (p place) replace(f *page.Form) error {
	fresh, old := strings.Split(f.Get("new"), pathSep), strings.Split(f.Get("old"), pathSep)
	if len(fresh) != len(old) || len(old) > maxReplaced {
		return space.ErrNotFound
	}
	var t tally
	for i := range fresh {
		info, a, err := p.replaceOne("/"+fresh[i], "/"+old[i])
		t.add(p, info, a, err)
	}
	return p.backTo(p.path, p.tallied(t, p.Say("did.replace", "n", len(t.names), "name", t.first())))
}

func (p place) replaceOne(from, to string) (info space.Info, a space.Answer, err error) {
	_, info.Name = space.Split(from)
	for _, at := range []string{from, to} {
		there, err := p.fs.Stat(p.R.Context(), at)
		if err != nil {
			return info, a, err
		}
		if there.Dir {
			return info, a, space.ErrIsDirectory
		}
	}
	if a, err = p.fs.Copy(p.R.Context(), from, to, space.CopyOptions{Overwrite: true}); err == nil {
		_, err = p.fs.Remove(p.R.Context(), from, space.WriteOptions{})
	}
	return info, a, err
}
