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
	MaxGuestFiles = 2000
	MaxGuestBytes = 20_000_000_000
)

// MaxGuestNameLength is how many letters of a guest's name count.
const MaxGuestNameLength = 40

// Why a guest's file is refused, beside the errors of package space.
var (
	// ErrNotPhotoOrVideo: it is neither a photo nor a film.
	ErrNotPhotoOrVideo = errors.New("link: no photo or film")
	// ErrUploadLimitReached: the link has taken all that it may.
	ErrUploadLimitReached = errors.New("link: full")
	// ErrGuestNameMissing: the guest has not said who they are.
	ErrGuestNameMissing = errors.New("link: a guest without a name")
)

// Guest is somebody who sends photos.
type Guest struct {
	// ID is a secret of their browser. What was sent with it is their own.
	ID string
	// Name is as CleanGuestName returns it, and that of their folder.
	Name string
}

// CleanGuestName returns what somebody typed as the name of a folder that is seen; empty if nothing is left.
func CleanGuestName(typed string) string {
	isSeparator := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || strings.ContainsRune(`<>:"/\|?*`, r)
	}
	short := strings.Trim(fmt.Sprintf("%.*s", MaxGuestNameLength, space.SanitizePath(strings.Join(strings.FieldsFunc(typed, isSeparator), " "))), ". ")
	if isHiddenName(short) || short == "Calendars" || short == "Contacts" { // no photos are looked for in those
		return strings.TrimRight(fmt.Sprintf("_%.*s", MaxGuestNameLength-1, short), ". ")
	}
	return short
}

// guestTagProp is a property of a file that a guest sent: the link and the guest, neither by what opens anything.
const guestTagProp = "redhen:guest"

// GuestNameProp is a property of a file that a guest sent: their name, wherever it is moved.
const GuestNameProp = "redhen:from"

func (v *Visit) linkTag() string { return hex.EncodeToString(v.Hash[:8]) + " " }

func (v *Visit) guestTag() string {
	return v.linkTag() + hex.EncodeToString(computeMAC(v.tokens.secret, "guest", v.Guest.ID)[:12])
}

// guestUploadOwner is the owner of their uploads: together they have the places of one person.
const guestUploadOwner ident.AccountID = "guests"

// BeginUpload begins an upload in pieces, or finds it, as upload.Manager does; tell tells files apart that are
// alike in all else.
func (v *Visit) BeginUpload(ctx context.Context, name string, size int64, modified time.Time, fileKey string) (id string, at int64, err error) {
	g, err := v.newGuestUpload(name, modified)
	if err == nil && size <= 0 {
		err = ErrNotPhotoOrVideo
	}
	if err == nil {
		err = g.checkCapacityUnlessUploaded(ctx, size)
	}
	if err != nil {
		return "", 0, err
	}
	f := upload.FileSpec{Owner: guestUploadOwner, Space: v.guestTag(), Path: g.path, Size: size, ModTimeMillis: modified.UnixMilli(), Key: fileKey}
	return v.manager.guests.uploads.Begin(context.WithoutCancel(ctx), f, g) // until Run ends
}

// WriteUploadPart takes bytes of an upload from an offset on.
func (v *Visit) WriteUploadPart(ctx context.Context, id string, at int64, body io.Reader) (upload.Progress, error) {
	return v.manager.guests.uploads.WritePiece(ctx, guestUploadOwner, id, at, v.limitTraffic(body))
}

// UploadProgress says how far an upload is.
func (v *Visit) UploadProgress(id string) (upload.Progress, error) {
	return v.manager.guests.uploads.Progress(guestUploadOwner, id)
}

// CancelUpload gives an upload up.
func (v *Visit) CancelUpload(id string) error {
	return v.manager.guests.uploads.Abort(guestUploadOwner, id)
}

// UploadStream stores a file whose length is not known.
func (v *Visit) UploadStream(ctx context.Context, name string, body io.Reader) error {
	g, err := v.newGuestUpload(name, time.Time{})
	if err == nil {
		err = g.checkCapacityUnlessUploaded(ctx, 1)
	}
	if err != nil {
		return err
	}
	c, err := g.Stage(ctx, v.limitTraffic(body))
	if err == nil {
		_, err = g.CreateFile(ctx, c)
	}
	return err
}

// CheckUploadSize returns why so many more bytes need not be sent.
func (v *Visit) CheckUploadSize(ctx context.Context, size int64) error {
	g, err := v.newGuestUpload("any.jpg", time.Time{})
	if err != nil {
		return err
	}
	return g.checkCapacity(ctx, size)
}

// guestUpload is a guest's file on its way into the album, in the host's name.
type guestUpload struct {
	*space.FS
	visit    *Visit
	path     string
	modified time.Time
}

var _ upload.Store = guestUpload{}

func (v *Visit) newGuestUpload(name string, modified time.Time) (g guestUpload, err error) {
	name = path.Base(space.SanitizePath(strings.ReplaceAll(name, `\`, "/")))
	switch {
	case !v.AllowUpload || !v.SupportsUploads():
		return g, space.ErrReadOnly
	case v.Guest.ID == "" || v.Guest.Name == "":
		return g, ErrGuestNameMissing
	case !photometa.IsPhotoOrVideo(name):
		return g, ErrNotPhotoOrVideo
	}
	fs, err := v.manager.cfg.Spaces.As(v.Host, v.Space)
	return guestUpload{fs, v, "/" + v.Guest.Name + "/" + name, modified}, err
}

// checkCapacityUnlessUploaded is room, but for a file that may be here already: its answer may have been lost.
func (g guestUpload) checkCapacityUnlessUploaded(ctx context.Context, size int64) error {
	if existing, err := g.Stat(ctx, g.path); err == nil && existing.Size == size && string(existing.Props[guestTagProp]) == g.visit.guestTag() {
		return nil
	}
	return g.checkCapacity(ctx, size)
}

// checkCapacity never counts on what the host has removed: nothing of theirs goes for good for a guest.
func (g guestUpload) checkCapacity(ctx context.Context, size int64) error {
	if err := g.visit.checkLinkQuota(ctx, size); err != nil {
		return err
	}
	if u, err := g.Usage(ctx); err == nil && u.Known && size > u.Available {
		return space.ErrFull
	}
	return g.CheckFreeSpace(ctx, size)
}

// Stage refuses at the first bytes what is no photo or film.
func (g guestUpload) Stage(ctx context.Context, r io.Reader) (manifest.Content, error) {
	buffered := bufio.NewReaderSize(r, filetype.SniffLen)
	head, err := buffered.Peek(filetype.SniffLen)
	switch {
	case err == nil && !isPhotoOrVideo(g.path, head):
		return manifest.Content{}, ErrNotPhotoOrVideo
	case err != nil && !errors.Is(err, io.EOF):
		return manifest.Content{}, errors.Join(space.ErrUploadTruncated, err)
	}
	return g.FS.Stage(ctx, space.WithSizeHint(buffered, space.SizeHint(r)))
}

// isPhotoOrVideo takes a raw file or a film at its name's word if the bytes are nothing else that is known.
func isPhotoOrVideo(name string, head []byte) bool {
	k := filetype.Detect("", head)
	return isImageOrVideoKind(k) || len(head) > 0 && k.Extension == "" && photometa.KindOf(name) != photometa.StillPhoto
}

// CreateFile puts the file beside whatever has its name, unless that has the same bytes.
func (g guestUpload) CreateFile(ctx context.Context, c manifest.Content) (space.WriteResult, error) {
	staged := g.OpenStaged(ctx, c)
	head, err := io.ReadAll(io.LimitReader(staged, filetype.SniffLen))
	staged.Close()
	switch {
	case err != nil:
		return space.WriteResult{}, err
	case !isPhotoOrVideo(g.path, head):
		return space.WriteResult{}, ErrNotPhotoOrVideo
	}
	unlock, err := g.visit.manager.guests.lockCommits(ctx) // so that two do not take the last place
	if err != nil {
		return space.WriteResult{}, err
	}
	defer unlock()
	if k, err := g.visit.manager.findOpenLink(g.visit.Hash); err != nil || !k.AllowUpload {
		return space.WriteResult{}, errors.Join(err, space.ErrReadOnly)
	}
	if content, existing, err := g.StatWithFingerprint(ctx, g.path); err == nil && content == c.Fingerprint() {
		return space.WriteResult{Info: existing, AlreadyExisted: true}, nil
	}
	if err := g.visit.checkLinkQuota(ctx, c.Size); err != nil {
		return space.WriteResult{}, err
	}
	dir, name := space.Split(g.path)
	if dir, err = g.EnsureFolder(ctx, dir); err != nil {
		return space.WriteResult{}, err
	}
	return g.AddUniqueWithProps(ctx, space.Join(dir, name), c, g.modified, map[string][]byte{guestTagProp: []byte(g.visit.guestTag()), GuestNameProp: []byte(g.visit.Guest.Name)})
}
