// Package format writes and reads encrypted backups. docs/reference/backup-format.md specifies the
// bytes, which every later release must be able to read.
//
// A backup is a set of objects and a list of headers in a [Store]. An object is one encrypted chunk,
// and its name is a keyed hash of the chunk's hash, so there is no index. A header describes one
// [Snapshot] and holds the keys of the objects. The backup [Code] encrypts the headers.
//
// Many files depend on each chunk of a list, so such a chunk is stored in two objects. The lists are
// the index, the states and the hash lists of large files.
package format

import (
	"context"
	"net/http"
	"strings"

	"redhen/appliance/i18n"
	"redhen/raftnode/storage/chunk"
)

// The largest object and header, in bytes as they are stored.
const (
	MaxObjectSize = chunk.MaxSize + sealOverhead
	MaxHeaderSize = 64 << 10
)

// The errors of this package and of stores.
var (
	ErrNoBackup     = refusal("backup-format.no-backup", http.StatusNotFound)
	ErrMistypedCode = refusal("backup-format.mistyped-code", http.StatusBadRequest)
	ErrRecoveryCode = refusal("backup-format.recovery-code", http.StatusBadRequest) // the code of disk encryption
	ErrWrongCode    = refusal("backup-format.wrong-code", http.StatusBadRequest)
	ErrTooNew       = refusal("backup-format.too-new", http.StatusConflict)
	ErrDamaged      = refusal("backup-format.damaged", http.StatusConflict)
	ErrIncomplete   = refusal("backup-format.incomplete", http.StatusConflict) // an object is missing
	ErrFull         = refusal("backup-format.full", http.StatusInsufficientStorage)
)

func refusal(key string, status int) error {
	return &i18n.Error{Key: key, StableCode: "backup-" + strings.TrimPrefix(key, "backup-format."), Status: status}
}

// Source is a backup that can be read. Its methods are safe for concurrent use.
type Source interface {
	// Get returns an object, which the caller may modify. The error wraps fs.ErrNotExist if the object
	// is missing, and [ErrDamaged] if it fails the store's checksum.
	Get(ctx context.Context, name Name) ([]byte, error)
	// Headers returns all headers, the oldest first. A damaged header is empty.
	Headers(ctx context.Context) ([][]byte, error)
}

// Store is a backup that can be added to. Nothing in it can be removed; see also [Replacer]. Its methods
// are safe for concurrent use, and their errors wrap [ErrFull] if there is no room.
type Store interface {
	Source
	// Names returns the names of all objects, in a set that the caller may modify.
	Names(ctx context.Context) (*NameSet, error)
	// Put adds an object unless its name exists. It does not retain data. The object is durable at the
	// latest after the next Commit.
	Put(ctx context.Context, name Name, data []byte) error
	// Commit durably adds a header that needs the objects in live. The error wraps [ErrIncomplete] if
	// one of them is missing.
	Commit(ctx context.Context, header []byte, live *NameSet) error
}
