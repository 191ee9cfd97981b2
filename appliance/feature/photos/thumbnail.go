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
	// ThumbnailHeight is that of a print, unless it would be wider than MaxThumbnailWidth. That of a HEIC has 256.
	ThumbnailHeight   = 320
	MaxThumbnailWidth = 1280
	// FullScreenSize is the longer side of the picture for a whole screen.
	FullScreenSize = 1600
)

// decoderVersion grows when a release decodes what the one before did not: what had no print is tried once more.
const decoderVersion = 1

// fileVersion is one version of one file.
type fileVersion struct {
	*spaceState
	timeline.File
	fs *space.FS
}

func (j fileVersion) cacheKey(fullScreen bool) imageKey { return imageKey{j.id, j.Key, fullScreen} }

// currentVersion returns the job for what has a path now.
func currentVersion(ctx context.Context, c *spaceState, fs *space.FS, path string) (fileVersion, error) {
	info, err := fs.Stat(ctx, path)
	if err != nil {
		return fileVersion{}, err
	}
	if info.IsDir || !photometa.IsPhotoOrVideo(info.Name) {
		return fileVersion{}, ErrNoThumbnail
	}
	return fileVersion{c, timeline.File{Path: info.Path, Key: thumbstore.KeyForVersion(info.Version)}, fs}, nil
}

// openFile opens the version, space.ErrNotFound when its path has another by now.
func (j fileVersion) openFile(ctx context.Context) (*space.File, error) {
	file, err := j.fs.Open(ctx, j.Path)
	if err == nil && thumbstore.KeyForVersion(file.Info().Version) != j.Key {
		file.Close()
		return nil, space.ErrNotFound
	}
	return file, err
}

// Thumbnail returns the small picture of a photo or film. Where it is not made yet, it returns
// the tiny picture that the photo has inside, which is not final and must not be cached, or
// else makes it now. Callers must not change its bytes. After any other error than ErrNoThumbnail
// and space.ErrNotFound it may be there later.
func (l *Library) Thumbnail(ctx context.Context, fs *space.FS, path string) (jpeg []byte, final bool, err error) {
	c, done := l.acquireSpace(fs)
	defer done()
	j, err := currentVersion(ctx, c, fs, path)
	if err != nil {
		return nil, false, err
	}
	if jpeg = l.cachedThumbnail(j); jpeg != nil {
		return jpeg, true, nil
	}
	if l.cfg.Circle != nil && c.hasReplica && l.cfg.HasFreeSpace() {
		if jpeg = j.embeddedThumbnail(ctx); jpeg != nil {
			l.prioritizeThumbnail(viewRequest{fs, j.Path})
			return jpeg, false, nil
		}
	}
	jpeg, err = l.obtainThumbnail(ctx, j, thumbsync.OpGenerateUrgently)
	return jpeg, err == nil, err
}

// FinalThumbnail is Print for visitors. It never returns the tiny picture, which may show what was
// cropped or painted over.
func (l *Library) FinalThumbnail(ctx context.Context, fs *space.FS, path string) ([]byte, error) {
	c, done := l.acquireSpace(fs)
	defer done()
	j, err := currentVersion(ctx, c, fs, path)
	if err != nil {
		return nil, err
	}
	return l.obtainThumbnail(ctx, j, thumbsync.OpGenerateUrgently)
}

// cachedThumbnail returns the print that this box has, or nil.
func (l *Library) cachedThumbnail(j fileVersion) []byte {
	if jpeg := j.thumbStore().Thumbnail(j.Key); jpeg != nil {
		return jpeg
	}
	jpeg, _ := l.imageCache.get(j.cacheKey(false))
	return jpeg
}

// storeEntry keeps an entry, and its print unless that is nil.
func (l *Library) storeEntry(c *spaceState, item thumbsync.ResponseItem) {
	switch {
	case !c.hasReplica:
		c.thumbStore().Put(item.Key, item.Entry, nil)
	case item.JPEG == nil && item.Entry.State == thumbstore.StateGenerated: // elsewhere
		item.Entry.State = thumbstore.StatePending
		fallthrough
	default:
		if c.thumbStore().Put(item.Key, item.Entry, item.JPEG) == nil {
			return
		}
	}
	if item.JPEG != nil {
		l.imageCache.put(imageKey{c.id, item.Key, false}, item.JPEG)
	}
}

// isUndecodable reports whether this box need not try to make the print of an entry.
func isUndecodable(e thumbstore.Entry, path string, size int64) bool {
	return e.State == thumbstore.StateUnavailable && (e.DecoderVersion >= decoderVersion || !thumbnail.MayHaveThumbnail(path, size))
}

// loadMetadata returns the entry of a version, and reads it from its bytes if they are at this box.
func (l *Library) loadMetadata(ctx context.Context, j fileVersion) (thumbstore.Entry, error) {
	if e, known := j.thumbStore().Get(j.Key); known {
		return e, nil
	}
	file, err := j.openFile(ctx)
	if err != nil {
		return thumbstore.Entry{}, err
	}
	defer file.Close()
	if !file.IsLocal() {
		return thumbstore.Entry{}, space.ErrContentUnavailable
	}
	return j.readMetadata(ctx, file)
}

// readMetadata reads the entry of a version, and keeps it.
func (j fileVersion) readMetadata(ctx context.Context, file *space.File) (thumbstore.Entry, error) {
	content, info, err := j.fs.StatWithFingerprint(ctx, j.Path)
	if err != nil {
		return thumbstore.Entry{}, err
	} else if info.Version != file.Info().Version {
		return thumbstore.Entry{}, space.ErrNotFound
	}
	reader := &errorTrackingReader{file: file}
	meta := photometa.ReadMetadata("", reader, info.Size) // without the name: it may change
	if reader.err != nil {
		return thumbstore.Entry{}, fmt.Errorf("read a photo: %w", reader.err)
	}
	e := thumbstore.Entry{ContentHash: binary.BigEndian.Uint64(content.Sum[:]), IsUTC: meta.IsUTC, DurationMillis: uint32(meta.Duration / time.Millisecond)}
	if e.Width, e.Height = clampDimensions(meta.Width, meta.Height); !meta.TakenAt.IsZero() {
		e.TakenUnix = meta.TakenAt.Unix()
	}
	return e, j.thumbStore().Put(j.Key, e, nil)
}

// clampDimensions returns a size as an entry has it: a giant keeps its shape.
func clampDimensions(width, height int) (w, h uint16) {
	divisor := max(width, height)/(math.MaxUint16+1) + 1
	return uint16((width + divisor - 1) / divisor), uint16((height + divisor - 1) / divisor)
}

// errorTrackingReader remembers that a file could not be read, which says nothing about its picture.
type errorTrackingReader struct {
	file io.ReaderAt
	err  error
}

func (s *errorTrackingReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := s.file.ReadAt(b, at)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// generateLocally makes a print at this box, and keeps it or that there is none. Only for somebody
// who waits are bytes fetched from other houses.
func (l *Library) generateLocally(ctx context.Context, j fileVersion, want thumbsync.Operation) (jpeg []byte, err error) {
	schedule := l.scheduler.runBackground
	if want == thumbsync.OpGenerateUrgently {
		schedule = l.scheduler.runForeground
	}
	err = schedule(ctx, j.cacheKey(false), func(ctx context.Context) error {
		if jpeg = l.cachedThumbnail(j); jpeg != nil { // while it waited
			return nil
		}
		file, err := j.openFile(ctx)
		if err != nil {
			return err
		}
		defer file.Close()
		if want != thumbsync.OpGenerateUrgently && !file.IsLocal() {
			return space.ErrContentUnavailable
		}
		jpeg, err = l.decodeAndStore(ctx, j, file)
		return err
	})
	return jpeg, err
}

func (l *Library) decodeAndStore(ctx context.Context, j fileVersion, file *space.File) (jpeg []byte, err error) {
	e, known := j.thumbStore().Get(j.Key)
	if !known {
		if e, err = j.readMetadata(ctx, file); err != nil {
			return nil, err
		}
	}
	if duplicate, ok := j.thumbStore().FindByContentHash(e.ContentHash); ok {
		if jpeg = j.thumbStore().Thumbnail(duplicate); jpeg != nil {
			l.storeThumbnail(j, e, jpeg)
			return jpeg, nil
		}
	}
	if isUndecodable(e, j.Path, file.Info().Size) {
		return nil, ErrNoThumbnail
	}
	if jpeg, err = l.cfg.Generator.Generate(ctx, file, thumbnailSizeFor(j.Path)); err == nil {
		jpeg, err = fitToThumbnail(jpeg)
	}
	switch {
	case err == nil:
		l.storeThumbnail(j, e, jpeg)
	case !errors.Is(err, ErrNoThumbnail):
		return nil, err
	case thumbnail.MayHaveThumbnail(j.Path, file.Info().Size):
		e.DecoderVersion = decoderVersion
		fallthrough
	default:
		e.State = thumbstore.StateUnavailable
		l.storeEntry(j.spaceState, thumbsync.ResponseItem{Key: j.Key, Entry: e})
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.generated++
	return jpeg, err
}

// thumbnailSizeFor returns the size that is asked for a print. That of a HEIC is one for which the small
// picture will do that phones put into it, 240 pixels high or more: the large one costs a Pi ten seconds.
func thumbnailSizeFor(path string) thumbnail.Size {
	if k, _ := filetype.FromName(path); k.MediaType == "image/heic" || k.MediaType == "image/heif" {
		return thumbnail.Size{Width: MaxThumbnailWidth, Height: 256}
	}
	return thumbnail.Size{Width: MaxThumbnailWidth, Height: ThumbnailHeight}
}

// storeThumbnail keeps a print. Where the bytes did not tell the shape, it does.
func (l *Library) storeThumbnail(j fileVersion, e thumbstore.Entry, jpeg []byte) {
	if e.State = thumbstore.StateGenerated; e.Width == 0 {
		e.Width, e.Height = clampDimensions(jpegDimensions(jpeg))
	}
	l.storeEntry(j.spaceState, thumbsync.ResponseItem{Key: j.Key, Entry: e, JPEG: jpeg})
}

// maxUploadBytes is the most bytes that a browser may send for a print.
const maxUploadBytes = 2 << 20

// UploadThumbnail takes a JPEG that a browser drew of a photo or film as its print, at all houses in
// reach. It is encoded anew; where a box can make the print, or one is there, it is not used.
// Errors are ErrInvalidUpload, and space.ErrReadOnly for who may not change the file.
func (l *Library) UploadThumbnail(ctx context.Context, fs *space.FS, path string, jpeg io.Reader) error {
	if fs.ReadOnly() {
		return space.ErrReadOnly
	}
	c, done := l.acquireSpace(fs)
	defer done()
	j, err := currentVersion(ctx, c, fs, path)
	if err != nil {
		return err
	}
	if info, err := fs.Stat(ctx, path); err != nil || !fs.CanModify(info.Author) {
		return cmp.Or(err, space.ErrReadOnly)
	}
	if err := budget.Reserve(ctx, 2*maxUploadBytes); err != nil {
		return err
	}
	uploaded, err := io.ReadAll(io.LimitReader(jpeg, maxUploadBytes+1))
	if err != nil {
		return fmt.Errorf("read a print: %w", err)
	}
	if _, err := l.obtainThumbnail(ctx, j, thumbsync.OpGenerateUrgently); !errors.Is(err, ErrNoThumbnail) {
		return err
	}
	if err := acquireSem(ctx, l.uploadSem); err != nil {
		return err
	}
	uploaded, err = reencodeAsThumbnail(uploaded)
	if releaseSem(l.uploadSem); err != nil {
		return err
	}
	e, _ := c.thumbStore().Get(j.Key)
	l.storeThumbnail(j, e, uploaded)
	l.broadcastThumbnail(ctx, j, uploaded)
	return nil
}
