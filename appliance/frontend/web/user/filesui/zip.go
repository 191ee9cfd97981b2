package filesui

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/appliance/media/filetype"
	"redhen/raftnode"
	"redhen/raftnode/storage/chunk"
)

// asZip sends a folder with all that is in it as one file.
func (q *request) asZip() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	info, err := p.fs.Stat(q.R.Context(), p.path)
	if err != nil {
		return err
	}
	name := info.Name
	if name == "" {
		name = p.topFolder()
	}
	return p.sendZip(name, []space.Info{info})
}

// sendZip sends files and folders as NAME.zip, as they are read: nothing is held but a few
// chunks. What cannot be read is named in a text at the end, and the rest arrives.
func (p place) sendZip(name string, infos []space.Info) error {
	h := p.W.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", attachment(name+".zip"))
	if p.R.Method == http.MethodHead {
		return nil
	}
	z, ctx := zipping{place: p, out: zipstream.New(p.W)}, raftnode.InHaste(p.R.Context())
	if len(infos) == 1 && infos[0].Path == "/" {
		infos = z.list(ctx, infos[0])
	}
	z.addAll(ctx, infos, z.out.Top())
	z.addDeep(ctx)
	z.note(z.out.Top(), z.Say("zip.missing.file"), z.Say("zip.missing.text"), z.missing)
	if p.R.Context().Err() != nil || z.broken != nil || z.out.Close() != nil {
		panic(http.ErrAbortHandler) // the browser left; else a cut line says more than a zip without its end
	}
	return nil
}

// A file is read before its first byte is sent, so that one with a hole is left out cleanly.
const (
	zipHolds  = 8 << 20         // bytes that need not be read twice for that
	zipProves = 5 * time.Second // of the rest what can be read so soon: the browser hears nothing meanwhile
)

// zipping is a zip on its way.
type zipping struct {
	place
	out      *zipstream.Writer
	patience zipstream.Patience
	head     []byte       // of the file at hand
	deep     []space.Info // folders that no computer could unpack in their place
	missing  []string     // a line each
	broken   error        // the line
}

// addAll packs files, and folders with what is in them.
func (z *zipping) addAll(ctx context.Context, infos []space.Info, into *zipstream.Folder) {
	for _, info := range infos {
		into.Keep(info.Name)
	}
	for _, info := range infos {
		switch {
		case z.broken != nil || ctx.Err() != nil:
			return
		case !info.Dir:
			if err := z.file(ctx, info, into); err != nil {
				z.miss(info, err)
			}
		case into.Holds(info.Name):
			z.folder(ctx, info, into)
		default:
			z.deep = append(z.deep, info)
		}
	}
}

// folder packs one, and returns where it stands.
func (z *zipping) folder(ctx context.Context, dir space.Info, into *zipstream.Folder) string {
	inner, err := into.Folder(dir.Name, moment(dir).In(z.Now().Location()))
	if z.broken = err; err == nil {
		z.addAll(ctx, z.list(ctx, dir), inner)
	}
	return inner.Path()
}

// addDeep packs the folders that lie too deep into one at the top, and says where they belong.
func (z *zipping) addDeep(ctx context.Context) {
	if len(z.deep) == 0 || z.broken != nil {
		return
	}
	var into *zipstream.Folder
	var lines []string
	into, z.broken = z.out.Top().Folder(z.Say("zip.deep.folder"), z.Now())
	for i := 0; i < len(z.deep) && z.broken == nil; i++ { // they become more on the way
		dir := z.deep[i]
		lines = append(lines, z.Say("zip.deep", "here", z.folder(ctx, dir, into), "name", dir.Path))
	}
	z.note(into, z.Say("zip.deep.file"), z.Say("zip.deep.text"), lines)
}

func (z *zipping) list(ctx context.Context, dir space.Info) (list []space.Info) {
	err := z.try(ctx, func() (err error) {
		list, err = z.fs.List(ctx, dir.Path)
		return err
	})
	if err != nil {
		z.miss(dir, err)
	}
	return list
}

// file packs a file whole, or returns why it cannot be read.
func (z *zipping) file(ctx context.Context, info space.Info, into *zipstream.Folder) error {
	var file *space.File
	err := z.try(ctx, func() (err error) {
		file, err = z.fs.Open(ctx, info.Path)
		return err
	})
	if err != nil {
		return err
	}
	defer file.Close()
	var is filetype.Kind
	err = z.try(ctx, func() (err error) {
		if is, err = file.Kind(); err != nil {
			return err
		}
		return z.prove(file)
	})
	if err != nil {
		return err
	}
	var w io.Writer
	w, z.broken = into.File(is.Called(info.Name), moment(info).In(z.Now().Location()), is.Class == filetype.Text)
	for at := int64(0); z.broken == nil && len(z.head) > 0; {
		if _, z.broken = w.Write(z.head); z.broken != nil {
			break
		}
		at += int64(len(z.head))
		if err := z.try(ctx, func() error { return z.read(file, at, chunk.Size) }); err != nil {
			z.broken = z.out.Drop()
			return err
		}
	}
	return nil
}

// prove reads the head of a file, and sees whether the rest can be read.
func (z *zipping) prove(file *space.File) error {
	err := z.read(file, 0, zipHolds)
	for end := time.Now().Add(zipProves); err == nil && time.Now().Before(end); {
		if _, err = io.CopyN(io.Discard, file, chunk.Size); err == io.EOF { // not one that wraps it: a line that ended
			return nil
		}
	}
	return err
}

// read makes head the bytes from at on, so many at most.
func (z *zipping) read(file *space.File, at, most int64) error {
	n := int(min(most, file.Size()-at))
	z.head = slices.Grow(z.head[:0], n)[:n]
	_, err := file.Seek(at, io.SeekStart)
	if err == nil {
		_, err = io.ReadFull(file, z.head)
	}
	return err
}

// try asks again for what does not come at once from another house.
func (z *zipping) try(ctx context.Context, fn func() error) (err error) {
	z.patience.Try(ctx, func() bool {
		err = fn()
		return errors.Is(err, space.ErrOwed) && !errors.Is(err, space.ErrRotten) || errors.Is(err, space.ErrUnreachable)
	})
	return err
}

// miss notes what is not in the zip, and why.
func (z *zipping) miss(info space.Info, err error) {
	if z.R.Context().Err() == nil {
		z.missing = append(z.missing, z.Say("zip.missing", "name", info.Path, "why", space.ExplainIn(z.Words, err).What))
	}
}

// note adds a text if it has lines, with the mark and the ends of lines by which any
// computer reads it.
func (z *zipping) note(into *zipstream.Folder, name, text string, lines []string) {
	if len(lines) == 0 || z.broken != nil {
		return
	}
	w, err := into.File(name, z.Now(), true)
	if err == nil {
		_, err = io.WriteString(w, "\ufeff"+text+"\r\n\r\n"+strings.Join(lines, "\r\n")+"\r\n")
	}
	z.broken = err
}

// moment is when something was made, or came here.
func moment(info space.Info) time.Time {
	if info.ModTime.IsZero() {
		return info.Created
	}
	return info.ModTime
}
