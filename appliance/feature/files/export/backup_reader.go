package export

import (
	"context"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// BackupReader returns a feature's parts of a section for one space of a backup, or nil if the
// feature has none there. It works without a box. The type is declared here so that the feature and
// the code that opens backups need not import each other.
type BackupReader func(context.Context, *i18n.Translator, Section, BackupSpace) ([]Part, error)

// BackupSpace is a space as a backup has stored it. For [SectionCalendars] and [SectionContacts] it
// is a user's own space.
type BackupSpace struct {
	circlestate.Space
	Files   *space.FS
	Objects ObjectReader
	TempDir string // for decrypted data
}

// ObjectReader reads the objects of a space. Its methods are those of [raftnode.Space].
type ObjectReader interface {
	GetObject(ctx context.Context, name string, c raftnode.Consistency) (catalog.Object, error)
	ListObjects(ctx context.Context, q catalog.ObjectQuery, c raftnode.Consistency) (catalog.ObjectPage, error)
	Open(ctx context.Context, c manifest.Content) *manifest.Reader
}
