package sharelink

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"
	"unicode"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// What the guests of one link may send together.
const (
	MaxFiles = 2000
	MaxBytes = 20_000_000_000
)

// MaxName is how many letters of a guest's name count.
const MaxName = 40

// Why a guest's file is refused, beside the errors of package space.
var (
	// ErrNoPhoto: it is neither a photo nor a film.
	ErrNoPhoto = errors.New("link: no photo or film")
	// ErrEnough: the link has taken all that it may.
	ErrEnough = errors.New("link: full")
	// ErrNoName: the guest has not said who they are.
	ErrNoName = errors.New("link: a guest without a name")
)

// Guest is somebody who sends photos.
type Guest struct {
	// ID is a secret of their browser. What was sent with it is their own.
	ID string
	// Name is as GuestName returns it, and that of their folder.
	Name string
}

// GuestName returns what somebody typed as the name of a folder that is seen; empty if nothing is left.
func GuestName(typed string) string {
	apart := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || strings.ContainsRune(`<>:"/\|?*`, r)
	}
	short := strings.Trim(fmt.Sprintf("%.*s", MaxName, space.Fit(strings.Join(strings.FieldsFunc(typed, apart), " "))), ". ")
	if hidden(short) || short == "Calendars" || short == "Contacts" { // no photos are looked for in those
		return strings.TrimRight(fmt.Sprintf("_%.*s", MaxName-1, short), ". ")
	}
	return short
}

// guestProp is a property of a file that a guest sent: the link and the guest, neither by what opens anything.
const guestProp = "redhen:guest"

// FromProp is a property of a file that a guest sent: their name, wherever it is moved.
const FromProp = "redhen:from"

func (v *Visit) linkMark() string { return hex.EncodeToString(v.Hash[:8]) + " " }

func (v *Visit) mark() string {
	return v.linkMark() + hex.EncodeToString(mac(v.seal.secret, "guest", v.Guest.ID)[:12])
}

// allGuests is the owner of their uploads: together they have the places of one person.
const allGuests ident.AccountID = "guests"

// Begin begins an upload in pieces, or finds it, as upload.Uploads does; tell tells files apart that are
// alike in all else.
func (v *Visit) Begin(ctx context.Context, name string, size int64, modified time.Time, tell string) (id string, at int64, err error) {
	g, err := v.gift(name, modified)
	if err == nil && size <= 0 {
		err = ErrNoPhoto
	}
	if err == nil {
		err = g.fits(ctx, size)
	}
	if err != nil {
		return "", 0, err
	}
	f := upload.File{Owner: allGuests, Space: v.mark(), Path: g.path, Size: size, Modified: modified.UnixMilli(), Key: tell}
	return v.links.guests.uploads.Begin(context.WithoutCancel(ctx), f, g) // until Run ends
}

// Piece takes bytes of an upload from an offset on.
func (v *Visit) Piece(ctx context.Context, id string, at int64, body io.Reader) (upload.State, error) {
	return v.links.guests.uploads.Piece(ctx, allGuests, id, at, v.counted(body))
}

// Progress says how far an upload is.
func (v *Visit) Progress(id string) (upload.State, error) {
	return v.links.guests.uploads.Look(allGuests, id)
}

// Stop gives an upload up.
func (v *Visit) Stop(id string) error { return v.links.guests.uploads.Stop(allGuests, id) }

// Take stores a file whose length is not known.
func (v *Visit) Take(ctx context.Context, name string, body io.Reader) error {
	g, err := v.gift(name, time.Time{})
	if err == nil {
		err = g.fits(ctx, 1)
	}
	if err != nil {
		return err
	}
	c, err := g.Keep(ctx, v.counted(body))
	if err == nil {
		_, err = g.Name(ctx, c)
	}
	return err
}

// Fits returns why so many more bytes need not be sent.
func (v *Visit) Fits(ctx context.Context, size int64) error {
	g, err := v.gift("any.jpg", time.Time{})
	if err != nil {
		return err
	}
	return g.room(ctx, size)
}

// gift is a guest's file on its way into the album, in the host's name.
type gift struct {
	*space.FS
	visit    *Visit
	path     string
	modified time.Time
}

var _ upload.Store = gift{}

func (v *Visit) gift(name string, modified time.Time) (g gift, err error) {
	name = path.Base(space.Fit(strings.ReplaceAll(name, `\`, "/")))
	switch {
	case !v.Send || !v.TakesGuests():
		return g, space.ErrReadOnly
	case v.Guest.ID == "" || v.Guest.Name == "":
		return g, ErrNoName
	case !photometa.Is(name):
		return g, ErrNoPhoto
	}
	fs, err := v.links.cfg.Spaces.As(v.Host, v.Space)
	return gift{fs, v, "/" + v.Guest.Name + "/" + name, modified}, err
}

// fits is room, but for a file that may be here already: its answer may have been lost.
func (g gift) fits(ctx context.Context, size int64) error {
	if there, err := g.Stat(ctx, g.path); err == nil && there.Size == size && string(there.Props[guestProp]) == g.visit.mark() {
		return nil
	}
	return g.room(ctx, size)
}

// room never counts on what the host has removed: nothing of theirs goes for good for a guest.
func (g gift) room(ctx context.Context, size int64) error {
	if err := g.visit.allows(ctx, size); err != nil {
		return err
	}
	if u, err := g.Usage(ctx); err == nil && u.Known && size > u.Available {
		return space.ErrFull
	}
	return g.Fits(ctx, size)
}

// Keep refuses at the first bytes what is no photo or film.
func (g gift) Keep(ctx context.Context, r io.Reader) (manifest.Content, error) {
	ahead := bufio.NewReaderSize(r, filetype.HeadSize)
	head, err := ahead.Peek(filetype.HeadSize)
	switch {
	case err == nil && !isPhoto(g.path, head):
		return manifest.Content{}, ErrNoPhoto
	case err != nil && !errors.Is(err, io.EOF):
		return manifest.Content{}, errors.Join(space.ErrCut, err)
	}
	return g.FS.Keep(ctx, space.Expect(ahead, space.Expected(r)))
}

// isPhoto takes a raw file or a film at its name's word if the bytes are nothing else that is known.
func isPhoto(name string, head []byte) bool {
	k := filetype.Of("", head)
	return seen(k) || len(head) > 0 && k.Ending == "" && photometa.KindOf(name) != photometa.Still
}

// Name puts the file beside whatever has its name, unless that has the same bytes.
func (g gift) Name(ctx context.Context, c manifest.Content) (space.Answer, error) {
	kept := g.Kept(ctx, c)
	head, err := io.ReadAll(io.LimitReader(kept, filetype.HeadSize))
	kept.Close()
	switch {
	case err != nil:
		return space.Answer{}, err
	case !isPhoto(g.path, head):
		return space.Answer{}, ErrNoPhoto
	}
	done, err := g.visit.links.guests.turn(ctx) // so that two do not take the last place
	if err != nil {
		return space.Answer{}, err
	}
	defer done()
	if k, err := g.visit.links.opens(g.visit.Hash); err != nil || !k.Send {
		return space.Answer{}, errors.Join(err, space.ErrReadOnly)
	}
	if content, there, err := g.Content(ctx, g.path); err == nil && content == c.Print() {
		return space.Answer{Info: there, Same: true}, nil
	}
	if err := g.visit.allows(ctx, c.Size); err != nil {
		return space.Answer{}, err
	}
	dir, name := space.Split(g.path)
	if dir, err = g.ArriveFolder(ctx, dir); err != nil {
		return space.Answer{}, err
	}
	return g.ArriveWith(ctx, space.Join(dir, name), c, g.modified, map[string][]byte{guestProp: []byte(g.visit.mark()), FromProp: []byte(g.visit.Guest.Name)})
}
