package importer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/importer/sidecar"
	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/storage/manifest"
)

// Plan is what Look found, and what is left to do. It is for one caller at a time.
type Plan struct {
	Tally
	// Unread and Left name the first MaxNamed of what the Tally counts.
	UnreadNames, LeftNames []Miss
	// Content follows from the names and sizes of the photos in the source.
	Content ID
	// Zips are those in the source that have photos, and the parts of a Takeout that have their notes.
	Zips []string

	items  []*item // the newest first
	wanted int64   // the size of the file for which there was no room
}

// MaxNamed bounds each list of names.
const MaxNamed = 10_000

// item is one photo or film of the source.
type item struct {
	sourcefs.File
	name string // that it is to have
	film bool
	when time.Time // the clock on the wall, as UTC; zero: not known
	said bool      // neither bytes nor name tell when
	own  bool      // they tell a date, if not the one that counts
	far  bool      // its date may stand further in than was looked
	note sidecar.Note

	print manifest.Print // zero where its size is enough to tell it from all others
	mates []*item        // of its moment, itself among them; nil when it is alone
	at    string         // where it is, or is to be
	state state
	held  *Held // what is known of it where it is here
	gains bool  // it is here, and lacks something that its note has
}

type state uint8

const (
	waits state = iota
	here
	came
	dropped
)

// reach is how much of a packed file is unpacked for its date, unless no note has one.
const reach = 16 << 20

// Look goes through a source and says what would happen. It fails only if the Store does, the
// source is gone, or with ErrTooMany: what cannot be read is named in the plan.
func Look(ctx context.Context, cfg Config) (*Plan, error) {
	cfg.validate()
	l := &look{Config: cfg, Plan: &Plan{}}
	for _, step := range []func(context.Context) error{l.walk, l.readNotes, l.compare} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	l.count()
	if err := l.measure(ctx, cfg); err != nil {
		return nil, err
	}
	cfg.Tell(l.Tally)
	return l.Plan, nil
}

type look struct {
	Config
	*Plan
	book  sidecar.Book
	parts numbering
}

func (l *look) walk(ctx context.Context) error {
	if err := sourcefs.Walk(ctx, l.Source, l.Names, sourcefs.Visitor{File: l.file, Miss: l.missed}); err != nil {
		return err
	}
	l.Missing, l.MissingNames = l.parts.gaps()
	sum := sha256.New()
	for _, it := range l.items {
		fmt.Fprintf(sum, "%q %d\n", it.Name(), it.Size)
	}
	l.Content = ID(hex.EncodeToString(sum.Sum(nil)[:8]))
	l.Tally.ID = cmp.Or(l.Config.ID, l.Content)
	return nil
}

func (l *look) missed(name string, why error) error {
	l.parts.see(name) // a damaged part is not a missing one
	return l.miss(l.Config, name, why)
}

// file looks into a file as far as its name makes that worth it.
func (l *look) file(f sourcefs.File, open func() (*sourcefs.Reader, error)) error {
	l.Seen++
	l.Tell(l.Tally)
	l.parts.see(cmp.Or(f.Zip(), f.Path))
	class, sure := classOf(f.Name())
	isNote := sidecar.MayBe(f.Name()) && f.Size <= sidecar.MaxSize
	switch {
	case sidecar.IsIndex(f.Path):
		return nil
	case class == filetype.Other && (sure && !isNote || f.Size == 0):
		return l.missed(f.Path, errNoPhoto)
	case f.Size == 0:
		return l.missed(f.Path, errEmpty)
	case len(l.items) >= MaxPhotos:
		return ErrTooMany
	}
	r, err := open()
	if err != nil {
		return l.missed(f.Path, err)
	}
	defer r.Close()
	if isNote {
		err = l.note(f, r)
	} else {
		err = l.photo(f, r, class)
	}
	if err != nil {
		return l.missed(f.Path, err)
	}
	if zip := f.Zip(); zip != "" && (!isNote || googlePart.MatchString(path.Base(zip))) && (len(l.Zips) == 0 || l.Zips[len(l.Zips)-1] != zip) {
		l.Zips = append(l.Zips, zip)
	}
	return nil
}

func (l *look) note(f sourcefs.File, r *sourcefs.Reader) error {
	content, err := io.ReadAll(r.Whole())
	if err == nil && !l.book.Read(f.Path, content) {
		return errNoPhoto
	}
	return err
}

func (l *look) photo(f sourcefs.File, r *sourcefs.Reader, class filetype.Class) error {
	it := &item{File: f, name: f.Name()}
	if class == filetype.Other {
		head := make([]byte, filetype.HeadSize)
		n, _ := r.ReadAt(head, 0)
		seen := filetype.Of(it.name, head[:n])
		if class, _ = classOf(seen.Ending); class == filetype.Other {
			return cmp.Or(r.Err(), errNoPhoto)
		}
		it.name = seen.Called(it.name)
	}
	it.film, r.Reach = class == filetype.Film, reach
	if err := l.date(it, r); err != nil {
		return err
	}
	l.items = append(l.items, it)
	return nil
}

// date asks the bytes and the name.
func (l *look) date(it *item, r *sourcefs.Reader) error {
	facts := photometa.Of(it.name, r, it.Size)
	if it.when = facts.When; facts.Universal {
		it.when = photometa.Wall(facts.When.In(l.Zone))
	}
	if it.far = errors.Is(r.Err(), sourcefs.ErrFar); it.far {
		return nil
	}
	return r.Err()
}

// classOf goes by the name; it is not sure where the name has no ending that tells.
func classOf(name string) (class filetype.Class, sure bool) {
	ending := strings.ToLower(path.Ext(name))
	switch ending {
	case ".cr3", ".crw", ".orf", ".rw2", ".raf", ".pef", ".srw", ".nrw", ".sr2", ".x3f", ".raw", ".hif", ".mpo":
		return filetype.Picture, true
	case ".m2ts", ".3g2", ".flv", ".vob", ".dv", ".asf", ".mp":
		return filetype.Film, true
	case ".ico":
		return filetype.Other, true
	}
	k, known := filetype.OfName(name)
	if k.Class == filetype.Picture || k.Class == filetype.Film {
		return k.Class, true
	}
	return filetype.Other, known || len(ending) > 1 && len(ending) <= 5 && !strings.ContainsAny(ending[1:2], "0123456789 ")
}

// readNotes gives each item what the export says of it.
func (l *look) readNotes(ctx context.Context) error {
	for _, it := range l.items {
		it.note = l.book.Of(it.Path)
		var err error
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case it.note.Removed:
			err = errRemoved
		case it.far && it.note.Taken.IsZero():
			err = l.reading(it, func(r *sourcefs.Reader) error { return l.date(it, r) })
		}
		if err := l.drop(it, err); err != nil {
			return err
		}
		it.own = !it.when.IsZero()
		it.heed(l.Zone)
	}
	if l.Unread == 0 { // else their photos may be among those
		l.NoPhoto = l.book.Unasked()
	}
	l.book = sidecar.Book{}
	l.sweep()
	return nil
}

// drop takes an item out of the plan if there is a reason.
func (l *look) drop(it *item, why error) error {
	if why == nil {
		return nil
	}
	it.state = dropped
	return l.missed(it.Path, why)
}

func (l *look) sweep() {
	l.items = slices.DeleteFunc(l.items, func(it *item) bool { return it.state == dropped })
}

// zones is more than the clocks of two places differ by.
const zones = 27 * time.Hour

// heed takes the note's date where the photo has none, or somebody has set another. Else the
// photo's own is better: it knows the clock on the wall.
func (it *item) heed(zone *time.Location) {
	if it.note.Taken.IsZero() {
		return
	}
	noted := photometa.Wall(it.note.Taken.In(zone))
	if it.when.IsZero() || !it.note.Guessed && noted.Sub(it.when).Abs() > zones {
		it.when, it.said = noted, true
	}
}

// reading opens an item for fn.
func (c Config) reading(it *item, fn func(*sourcefs.Reader) error) error {
	r, err := sourcefs.Open(c.Source, it.File)
	if err != nil {
		return err
	}
	defer r.Close()
	return fn(r)
}

// count fills the tally.
func (p *Plan) count() {
	for _, it := range p.items {
		if p.Bytes += it.Size; it.film {
			p.Films++
		} else {
			p.Photos++
		}
		if year := it.when.Year(); !it.when.IsZero() {
			p.First, p.Last = min(cmp.Or(p.First, year), year), max(p.Last, year)
		}
		p.countNote(it)
		switch it.state {
		case here:
			p.Here++
		case came:
			p.Came, p.CameBytes = p.Came+1, p.CameBytes+it.Size
		default:
			p.Waits, p.WaitBytes = p.Waits+1, p.WaitBytes+it.Size
		}
	}
}

func (p *Plan) countNote(it *item) {
	if it.undated() {
		p.Undated++
	}
	if it.gains {
		p.Gains++
	}
	if it.note.Lost {
		p.NoNote++
	}
	if len(it.note.Albums) > 0 || it.note.Caption != "" {
		p.Described++
	}
}

func (it *item) undated() bool { return it.when.IsZero() && (it.held == nil || !it.held.Dated) }

// measure finds out how much room is lacking.
func (p *Plan) measure(ctx context.Context, cfg Config) error {
	room, err := cfg.Store.Room(ctx)
	if err != nil {
		return err
	}
	var need int64
	for _, it := range p.items {
		if it.state == waits && !cfg.shares(it) {
			need += it.Size
		}
	}
	p.Lacks = max(0, need-room)
	return nil
}

// shares reports whether the store has the bytes of an item as those of another file.
func (c Config) shares(it *item) bool { return c.Own && it.Zip() == "" }
