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

// Top is the folder below which photos are put, by year and month.
const Top = "/Photos"

// The properties of what was brought in.
const (
	// Prop says with which import a file came, and with which bytes: "ID SUM".
	Prop = "redhen:brought"
	// AlbumsProp has the titles of the albums that a photo was in, as a list in JSON.
	AlbumsProp = "redhen:albums"
	// CaptionProp has what somebody wrote below a photo.
	CaptionProp = "redhen:caption"
	// StarProp says that an import gave a star: one that is taken away is not given again.
	StarProp = "redhen:star"
	// FolderProp has the folder of the source that a photo lay in, where no album tells more.
	FolderProp = "redhen:folder"
	// ReportProp marks the report of an import, by its ID.
	ReportProp = "redhen:report"
)

// MaxPhotos bounds the photos and films of one import: its plan is in memory.
const MaxPhotos = 200_000

var (
	// ErrGone says that the source is not there any more.
	ErrGone = errors.New("the source is gone")
	// ErrTooMany says that a source has more than MaxPhotos.
	ErrTooMany = errors.New("too many photos at once")

	errEmpty   = errors.New("an empty file")
	errRemoved = errors.New("it lay in the bin")
	errNoPhoto = errors.New("no photo or film")
)

// ID names an import by what its source has: the same source gives the same.
type ID string

// Held is a photo or film that somebody has.
type Held struct {
	Path string `json:"path"`
	Size int64  `json:"size"`
	// From is the import that it came with, if any.
	From ID `json:"from,omitempty"`
	// Dated says that its name, a person or an import gave it a date; Starred that it has a star, or had one from an import.
	Dated     bool     `json:"dated,omitempty"`
	Starred   bool     `json:"starred,omitempty"`
	Captioned bool     `json:"captioned,omitempty"`
	Albums    []string `json:"albums,omitempty"`
}

// Arrival is a file that is to be put among somebody's.
type Arrival struct {
	Path    string    `json:"path"`
	Size    int64     `json:"size"`
	ModTime time.Time `json:"modTime,omitzero"`
	From    ID        `json:"from"`
	// Taken is the clock on the wall as UTC, where the bytes and the name do not tell it; else zero.
	Taken     time.Time `json:"taken,omitzero"`
	Favourite bool      `json:"favourite,omitempty"`
	Albums    []string  `json:"albums,omitempty"`
	Caption   string    `json:"caption,omitempty"`
	Folder    string    `json:"folder,omitempty"`
	// Shared says that the box has the bytes already, so that they need no room.
	Shared bool `json:"shared,omitempty"`
}

// Store is somebody's files: Files, or the same through the door of a box.
type Store interface {
	// Held shows all photos and films.
	Held(ctx context.Context, each func(Held)) error
	// Fingerprint stands for the bytes of a file; it is zero when there is none.
	Fingerprint(ctx context.Context, path string) (manifest.Print, error)
	// Room is how many bytes may be brought.
	Room(ctx context.Context) (int64, error)
	// Put stores a file, in the place of nothing; space.ErrFull when it would take the last room.
	Put(ctx context.Context, a Arrival, content io.Reader) error
	// Complete gives the file at a.Path what it lacks of date, star, albums and caption. One that is gone, or has another size, is passed over.
	Complete(ctx context.Context, a Arrival) error
	// Report keeps the report of an import, in the place of an earlier one, and returns its path.
	Report(ctx context.Context, id ID, name, text string) (string, error)
}

// Config says what is brought where. Source and Store are needed.
type Config struct {
	Source sourcefs.Source
	// Names are the folders and files of the source that are meant; none: all.
	Names []string
	// ID is that of an import that goes on, whatever its source has by now; empty: Plan.Content.
	ID ID
	// Own says that the source is the Store's own files.
	Own bool
	// There reports whether the source is still there, after an error; nil: it always is.
	There func() bool
	Store Store
	// Zone is the one for dates that do not tell theirs; nil: the machine's.
	Zone *time.Location
	// Tell hears how far it is, from one goroutine at a time; it may be nil.
	Tell func(Tally)
}

func (c *Config) validate() {
	if len(c.Names) == 0 {
		c.Names = []string{"."}
	}
	if c.There == nil {
		c.There = func() bool { return true }
	}
	if c.Zone == nil {
		c.Zone = time.Local
	}
	if c.Tell == nil {
		c.Tell = func(Tally) {}
	}
}

// Tally is an import in numbers. What a source has twice counts once, and in Twice.
type Tally struct {
	ID ID `json:"id"`
	// Seen counts all files that were looked at.
	Seen   int `json:"seen"`
	Photos int `json:"photos"`
	Films  int `json:"films"`
	Twice  int `json:"twice"`
	// First and Last are the years of those that have a date; zero when none has.
	First int   `json:"first"`
	Last  int   `json:"last"`
	Bytes int64 `json:"bytes"`
	// Each photo and film was Here before, or Came, now or in an earlier run, or Waits, or failed and is among Unread.
	Here  int `json:"here"`
	Came  int `json:"came"`
	Waits int `json:"waits"`
	// CameBytes and WaitBytes are theirs.
	CameBytes int64 `json:"cameBytes"`
	WaitBytes int64 `json:"waitBytes"`
	// Lacks is the room that is missing for all that waits, in bytes.
	Lacks int64 `json:"lacks"`
	// Unread counts what could not be read, Left what is no photo or lay in the bin.
	Unread  int `json:"unread"`
	Left    int `json:"left"`
	Undated int `json:"undated"`
	// Gains counts those that are here and are still to get something from their notes, Gained those that got it.
	Gains  int `json:"gains,omitempty"`
	Gained int `json:"gained,omitempty"`
	// Described counts those that have an album or a caption.
	Described int `json:"described,omitempty"`
	// Missing counts the parts of an export that the numbers of the others show to be missing; MissingNames has the first numbers.
	Missing      int    `json:"missing,omitempty"`
	MissingNames string `json:"missingNames,omitempty"`
	// NoNote counts the photos of a Takeout without a note, NoPhoto its notes without a photo: only they tell of a missing last part.
	NoNote  int `json:"noNote,omitempty"`
	NoPhoto int `json:"noPhoto,omitempty"`
}

// Partial reports whether a part of the export is missing, or seems to be.
func (t Tally) Partial() bool { return t.Missing+t.NoNote+t.NoPhoto > 0 }

// Work reports whether Copy would change anything.
func (t Tally) Work() bool { return t.Waits+t.Gains > 0 }

// Miss is something that is not brought in.
type Miss struct {
	Path string `json:"path"`
	// Why is the key of a text in package words.
	Why string `json:"why"`
}
