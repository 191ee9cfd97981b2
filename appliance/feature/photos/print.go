package photos

import (
	"redhen/appliance/files/budget"

	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/photos/timeline"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

// Sizes of pictures, in pixels. None is larger than its photo.
const (
	// PrintHeight is that of a print, unless it would be wider than PrintWidth. That of a HEIC has 256.
	PrintHeight = 320
	PrintWidth  = 1280
	// ScreenSide is the longer side of the picture for a whole screen.
	ScreenSide = 1600
)

// edition grows when a release decodes what the one before did not: what had no print is tried once more.
const edition = 1

// job is one version of one file.
type job struct {
	*collection
	timeline.File
	fs *space.FS
}

func (j job) picture(screen bool) picture { return picture{j.id, j.Key, screen} }

// jobOf returns the job for what has a path now.
func jobOf(ctx context.Context, c *collection, fs *space.FS, path string) (job, error) {
	info, err := fs.Stat(ctx, path)
	if err != nil {
		return job{}, err
	}
	if info.Dir || !photometa.Is(info.Name) {
		return job{}, ErrNone
	}
	return job{c, timeline.File{Path: info.Path, Key: thumbstore.KeyOf(info.Version)}, fs}, nil
}

// open opens the version, space.ErrNotFound when its path has another by now.
func (j job) open(ctx context.Context) (*space.File, error) {
	file, err := j.fs.Open(ctx, j.Path)
	if err == nil && thumbstore.KeyOf(file.Info().Version) != j.Key {
		file.Close()
		return nil, space.ErrNotFound
	}
	return file, err
}

// Print returns the small picture of a photo or film. Where it is not made yet, it returns
// the tiny picture that the photo has inside, which is not final and must not be cached, or
// else makes it now. Callers must not change its bytes. After any other error than ErrNone
// and space.ErrNotFound it may be there later.
func (l *Library) Print(ctx context.Context, fs *space.FS, path string) (jpeg []byte, final bool, err error) {
	c, done := l.use(fs)
	defer done()
	j, err := jobOf(ctx, c, fs, path)
	if err != nil {
		return nil, false, err
	}
	if jpeg = l.kept(j); jpeg != nil {
		return jpeg, true, nil
	}
	if l.cfg.Circle != nil && c.held && l.cfg.Room() {
		if jpeg = j.tiny(ctx); jpeg != nil {
			l.wishFor(wish{fs, j.Path})
			return jpeg, false, nil
		}
	}
	jpeg, err = l.obtain(ctx, j, thumbsync.MakeNow)
	return jpeg, err == nil, err
}

// FinalPrint is Print for visitors. It never returns the tiny picture, which may show what was
// cropped or painted over.
func (l *Library) FinalPrint(ctx context.Context, fs *space.FS, path string) ([]byte, error) {
	c, done := l.use(fs)
	defer done()
	j, err := jobOf(ctx, c, fs, path)
	if err != nil {
		return nil, err
	}
	return l.obtain(ctx, j, thumbsync.MakeNow)
}

// kept returns the print that this box has, or nil.
func (l *Library) kept(j job) []byte {
	if jpeg := j.shelf().JPEG(j.Key); jpeg != nil {
		return jpeg
	}
	jpeg, _ := l.recent.get(j.picture(false))
	return jpeg
}

// keep keeps an entry, and its print unless that is nil.
func (l *Library) keep(c *collection, item thumbsync.Item) {
	switch {
	case !c.held:
		c.shelf().Put(item.Key, item.Entry, nil)
	case item.JPEG == nil && item.Entry.State == thumbstore.Printed: // elsewhere
		item.Entry.State = thumbstore.Waits
		fallthrough
	default:
		if c.shelf().Put(item.Key, item.Entry, item.JPEG) == nil {
			return
		}
	}
	if item.JPEG != nil {
		l.recent.put(picture{c.id, item.Key, false}, item.JPEG)
	}
}

// hopeless reports whether this box need not try to make the print of an entry.
func hopeless(e thumbstore.Entry, path string, size int64) bool {
	return e.State == thumbstore.None && (e.Tried >= edition || !thumbnail.Can(path, size))
}

// learn returns the entry of a version, and reads it from its bytes if they are at this box.
func (l *Library) learn(ctx context.Context, j job) (thumbstore.Entry, error) {
	if e, known := j.shelf().Get(j.Key); known {
		return e, nil
	}
	file, err := j.open(ctx)
	if err != nil {
		return thumbstore.Entry{}, err
	}
	defer file.Close()
	if !file.Near() {
		return thumbstore.Entry{}, space.ErrOwed
	}
	return j.read(ctx, file)
}

// read reads the entry of a version, and keeps it.
func (j job) read(ctx context.Context, file *space.File) (thumbstore.Entry, error) {
	content, info, err := j.fs.Content(ctx, j.Path)
	if err != nil {
		return thumbstore.Entry{}, err
	} else if info.Version != file.Info().Version {
		return thumbstore.Entry{}, space.ErrNotFound
	}
	from := &source{file: file}
	facts := photometa.Of("", from, info.Size) // without the name: it may change
	if from.err != nil {
		return thumbstore.Entry{}, fmt.Errorf("read a photo: %w", from.err)
	}
	e := thumbstore.Entry{Content: binary.BigEndian.Uint64(content.Sum[:]), Universal: facts.Universal, Length: uint32(facts.Length / time.Millisecond)}
	if e.Width, e.Height = shape(facts.Width, facts.Height); !facts.When.IsZero() {
		e.When = facts.When.Unix()
	}
	return e, j.shelf().Put(j.Key, e, nil)
}

// shape returns a size as an entry has it: a giant keeps its shape.
func shape(width, height int) (w, h uint16) {
	by := max(width, height)/(math.MaxUint16+1) + 1
	return uint16((width + by - 1) / by), uint16((height + by - 1) / by)
}

// source remembers that a file could not be read, which says nothing about its picture.
type source struct {
	file io.ReaderAt
	err  error
}

func (s *source) ReadAt(b []byte, at int64) (int, error) {
	n, err := s.file.ReadAt(b, at)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// makeHere makes a print at this box, and keeps it or that there is none. Only for somebody
// who waits are bytes fetched from other houses.
func (l *Library) makeHere(ctx context.Context, j job, want thumbsync.Want) (jpeg []byte, err error) {
	turn := l.turns.later
	if want == thumbsync.MakeNow {
		turn = l.turns.now
	}
	err = turn(ctx, j.picture(false), func(ctx context.Context) error {
		if jpeg = l.kept(j); jpeg != nil { // while it waited
			return nil
		}
		file, err := j.open(ctx)
		if err != nil {
			return err
		}
		defer file.Close()
		if want != thumbsync.MakeNow && !file.Near() {
			return space.ErrOwed
		}
		jpeg, err = l.decode(ctx, j, file)
		return err
	})
	return jpeg, err
}

func (l *Library) decode(ctx context.Context, j job, file *space.File) (jpeg []byte, err error) {
	e, known := j.shelf().Get(j.Key)
	if !known {
		if e, err = j.read(ctx, file); err != nil {
			return nil, err
		}
	}
	if twin, ok := j.shelf().Twin(e.Content); ok {
		if jpeg = j.shelf().JPEG(twin); jpeg != nil {
			l.keepPrint(j, e, jpeg)
			return jpeg, nil
		}
	}
	if hopeless(e, j.Path, file.Info().Size) {
		return nil, ErrNone
	}
	if jpeg, err = l.cfg.Previews.Of(ctx, file, sizeFor(j.Path)); err == nil {
		jpeg, err = fit(jpeg)
	}
	switch {
	case err == nil:
		l.keepPrint(j, e, jpeg)
	case !errors.Is(err, ErrNone):
		return nil, err
	case thumbnail.Can(j.Path, file.Info().Size):
		e.Tried = edition
		fallthrough
	default:
		e.State = thumbstore.None
		l.keep(j.collection, thumbsync.Item{Key: j.Key, Entry: e})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.made++
	return jpeg, err
}

// sizeFor returns the size that is asked for a print. That of a HEIC is one for which the small
// picture will do that phones put into it, 240 pixels high or more: the large one costs a Pi ten seconds.
func sizeFor(path string) thumbnail.Size {
	if k, _ := filetype.OfName(path); k.Media == "image/heic" || k.Media == "image/heif" {
		return thumbnail.Size{Width: PrintWidth, Height: 256}
	}
	return thumbnail.Size{Width: PrintWidth, Height: PrintHeight}
}

// keepPrint keeps a print. Where the bytes did not tell the shape, it does.
func (l *Library) keepPrint(j job, e thumbstore.Entry, jpeg []byte) {
	if e.State = thumbstore.Printed; e.Width == 0 {
		e.Width, e.Height = shape(sizeOf(jpeg))
	}
	l.keep(j.collection, thumbsync.Item{Key: j.Key, Entry: e, JPEG: jpeg})
}

// maxOffer is the most bytes that a browser may send for a print.
const maxOffer = 2 << 20

// Offer takes a JPEG that a browser drew of a photo or film as its print, at all houses in
// reach. It is encoded anew; where a box can make the print, or one is there, it is not used.
// Errors are ErrOffer, and space.ErrReadOnly for who may not change the file.
func (l *Library) Offer(ctx context.Context, fs *space.FS, path string, jpeg io.Reader) error {
	if fs.ReadOnly() {
		return space.ErrReadOnly
	}
	c, done := l.use(fs)
	defer done()
	j, err := jobOf(ctx, c, fs, path)
	if err != nil {
		return err
	}
	if info, err := fs.Stat(ctx, path); err != nil || !fs.MayChange(info.Author) {
		return cmp.Or(err, space.ErrReadOnly)
	}
	if err := budget.Reserve(ctx, 2*maxOffer); err != nil {
		return err
	}
	drawn, err := io.ReadAll(io.LimitReader(jpeg, maxOffer+1))
	if err != nil {
		return fmt.Errorf("read a print: %w", err)
	}
	if _, err := l.obtain(ctx, j, thumbsync.MakeNow); !errors.Is(err, ErrNone) {
		return err
	}
	if err := enter(ctx, l.drawing); err != nil {
		return err
	}
	drawn, err = redraw(drawn)
	if leave(l.drawing); err != nil {
		return err
	}
	e, _ := c.shelf().Get(j.Key)
	l.keepPrint(j, e, drawn)
	l.spread(ctx, j, drawn)
	return nil
}
