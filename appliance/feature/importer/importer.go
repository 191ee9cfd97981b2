// Package importer takes the photos and films of a disk or an export into somebody's files.
// Look makes a Plan and writes nothing; Plan.Copy carries it out. Both may be begun again
// at any time, and end as if they had never been broken off. See DESIGN.md.
package importer

import (
	"context"
	"errors"
	"io"
	"time"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/raftnode/storage/manifest"
)

// PhotosDir is the folder below which photos are put, by year and month.
const PhotosDir = "/Photos"

// The properties of what was brought in.
const (
	// ImportMarkerProp says with which import a file came, and with which bytes: "ID SUM".
	ImportMarkerProp = "redhen:brought"
	// AlbumsProp has the titles of the albums that a photo was in, as a list in JSON.
	AlbumsProp = "redhen:albums"
	// CaptionProp has what somebody wrote below a photo.
	CaptionProp = "redhen:caption"
	// ImportedStarProp says that an import gave a star: one that is taken away is not given again.
	ImportedStarProp = "redhen:star"
	// SourceFolderProp has the folder of the source that a photo lay in, where no album tells more.
	SourceFolderProp = "redhen:folder"
	// ReportProp marks the report of an import, by its ID.
	ReportProp = "redhen:report"
)

// MaxPhotos bounds the photos and films of one import: its plan is in memory.
const MaxPhotos = 200_000

var (
	// ErrSourceGone says that the source is not there any more.
	ErrSourceGone = errors.New("the source is gone")
	// ErrTooManyPhotos says that a source has more than MaxPhotos.
	ErrTooManyPhotos = errors.New("too many photos at once")

	errEmptyFile = errors.New("an empty file")
	errTrashed   = errors.New("it lay in the bin")
	errNotMedia  = errors.New("no photo or film")
)

// ID names an import by what its source has: the same source gives the same.
type ID string

// ExistingFile is a photo or film that somebody has.
type ExistingFile struct {
	Path string `json:"path"`
	Size int64  `json:"size"`
	// ImportID is the import that it came with, if any.
	ImportID ID `json:"from,omitempty"`
	// HasDate says that its name, a person or an import gave it a date; Starred that it has a star, or had one from an import.
	HasDate    bool     `json:"dated,omitempty"`
	Starred    bool     `json:"starred,omitempty"`
	HasCaption bool     `json:"captioned,omitempty"`
	Albums     []string `json:"albums,omitempty"`
}

// IncomingFile is a file that is to be put among somebody's.
type IncomingFile struct {
	Path     string    `json:"path"`
	Size     int64     `json:"size"`
	ModTime  time.Time `json:"modTime,omitzero"`
	ImportID ID        `json:"from"`
	// TakenAt is the clock on the wall as UTC, where the bytes and the name do not tell it; else zero.
	TakenAt      time.Time `json:"taken,omitzero"`
	Favourite    bool      `json:"favourite,omitempty"`
	Albums       []string  `json:"albums,omitempty"`
	Caption      string    `json:"caption,omitempty"`
	SourceFolder string    `json:"folder,omitempty"`
	// IsContentStored says that the box has the bytes already, so that they need no room.
	IsContentStored bool `json:"shared,omitempty"`
}

// Store is somebody's files: Files, or the same through the door of a box.
type Store interface {
	// WalkExisting shows all photos and films.
	WalkExisting(ctx context.Context, each func(ExistingFile)) error
	// Fingerprint stands for the bytes of a file; it is zero when there is none.
	Fingerprint(ctx context.Context, path string) (manifest.Fingerprint, error)
	// FreeSpace is how many bytes may be brought.
	FreeSpace(ctx context.Context) (int64, error)
	// Put stores a file, in the place of nothing; space.ErrFull when it would take the last room.
	Put(ctx context.Context, a IncomingFile, content io.Reader) error
	// AddMissingMetadata gives the file at a.Path what it lacks of date, star, albums and caption. One that is gone, or has another size, is passed over.
	AddMissingMetadata(ctx context.Context, a IncomingFile) error
	// WriteReport keeps the report of an import, in the place of an earlier one, and returns its path.
	WriteReport(ctx context.Context, id ID, name, text string) (string, error)
}

// Config says what is brought where. Source and Store are needed.
type Config struct {
	Source sourcefs.Source
	// Paths are the folders and files of the source that are meant; none: all.
	Paths []string
	// ID is that of an import that goes on, whatever its source has by now; empty: Plan.ContentID.
	ID ID
	// SourceIsStore says that the source is the Store's own files.
	SourceIsStore bool
	// IsSourcePresent reports whether the source is still there, after an error; nil: it always is.
	IsSourcePresent func() bool
	Store           Store
	// Zone is the one for dates that do not tell theirs; nil: the machine's.
	Zone *time.Location
	// OnProgress hears how far it is, from one goroutine at a time; it may be nil.
	OnProgress func(Stats)
}

func (c *Config) applyDefaults() {
	if len(c.Paths) == 0 {
		c.Paths = []string{"."}
	}
	if c.IsSourcePresent == nil {
		c.IsSourcePresent = func() bool { return true }
	}
	if c.Zone == nil {
		c.Zone = time.Local
	}
	if c.OnProgress == nil {
		c.OnProgress = func(Stats) {}
	}
}

// Stats is an import in numbers. What a source has twice counts once, and in Twice.
type Stats struct {
	ID ID `json:"id"`
	// Scanned counts all files that were looked at.
	Scanned    int `json:"seen"`
	Photos     int `json:"photos"`
	Videos     int `json:"films"`
	Duplicates int `json:"twice"`
	// FirstYear and Last are the years of those that have a date; zero when none has.
	FirstYear  int   `json:"first"`
	LastYear   int   `json:"last"`
	TotalBytes int64 `json:"bytes"`
	// Each photo and film was Here before, or Came, now or in an earlier run, or Waits, or failed and is among Unread.
	Existing int `json:"here"`
	Imported int `json:"came"`
	Pending  int `json:"waits"`
	// ImportedBytes and PendingBytes are theirs.
	ImportedBytes int64 `json:"cameBytes"`
	PendingBytes  int64 `json:"waitBytes"`
	// ShortfallBytes is the room that is missing for all that waits, in bytes.
	ShortfallBytes int64 `json:"lacks"`
	// Unreadable counts what could not be read, Left what is no photo or lay in the bin.
	Unreadable int `json:"unread"`
	Skipped    int `json:"left"`
	Undated    int `json:"undated"`
	// MetadataPending counts those that are here and are still to get something from their notes, Gained those that got it.
	MetadataPending int `json:"gains,omitempty"`
	MetadataUpdated int `json:"gained,omitempty"`
	// WithAlbumOrCaption counts those that have an album or a caption.
	WithAlbumOrCaption int `json:"described,omitempty"`
	// MissingParts counts the parts of an export that the numbers of the others show to be missing; MissingPartNumbers has the first numbers.
	MissingParts       int    `json:"missing,omitempty"`
	MissingPartNumbers string `json:"missingNames,omitempty"`
	// MissingSidecars counts the photos of a Takeout without a note, OrphanSidecars its notes without a photo: only they tell of a missing last part.
	MissingSidecars int `json:"noNote,omitempty"`
	OrphanSidecars  int `json:"noPhoto,omitempty"`
}

// IsExportIncomplete reports whether a part of the export is missing, or seems to be.
func (t Stats) IsExportIncomplete() bool {
	return t.MissingParts+t.MissingSidecars+t.OrphanSidecars > 0
}

// HasWork reports whether Copy would change anything.
func (t Stats) HasWork() bool { return t.Pending+t.MetadataPending > 0 }

// SkippedFile is something that is not brought in.
type SkippedFile struct {
	Path string `json:"path"`
	// ReasonKey is the key of a text in package words.
	ReasonKey string `json:"why"`
}
