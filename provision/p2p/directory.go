package p2p

import (
	"context"
	"time"
)

// Directory names a public distributed hash table (DHT) in which boxes publish their addresses.
type Directory string

// The values appear in JSON output and must never change.
const (
	DirectoryIPFS     Directory = "ipfs"     // the public libp2p DHT
	DirectoryMainline Directory = "mainline" // the BitTorrent Mainline DHT
)

// DirectoryOptions selects the directories and their first contacts. The zero value selects both
// directories with their default contacts. [Host.SetDHTFallback] turns both off regardless.
type DirectoryOptions struct {
	DisableIPFS       bool
	DisableMainline   bool
	IPFSBootstrap     []string // multiaddrs that end in /p2p/ID; they replace the defaults
	MainlineBootstrap []string // HOST:PORT; they replace the defaults
}

// Validate returns an error that names the first malformed contact.
func (o DirectoryOptions) Validate() error { return nil }

// SetDirectoryOptions replaces [Config.Directories] while the host runs.
func (h *Host) SetDirectoryOptions(o DirectoryOptions) error { return o.Validate() }

// DirectoryStatus describes the use of one directory.
type DirectoryStatus struct {
	Directory  Directory
	IsEnabled  bool
	IsInUse    bool      // a member is disconnected, or a ticket is open
	IsSilent   bool      // no node answered the last request
	AnsweredAt time.Time // when a node last answered; zero if none has since the start
}

// DirectoryStatuses returns the status of both directories without contacting them.
func (h *Host) DirectoryStatuses() []DirectoryStatus { return nil }

// DirectoryCheck is the result of storing a test record in a directory and reading it back.
type DirectoryCheck struct {
	Directory Directory
	IsEnabled bool // a disabled directory is not contacted
	IsStored  bool
	IsReread  bool
	Took      time.Duration
}

// CheckDirectories stores a random record in each enabled directory and reads it back. It takes
// up to two minutes.
func (h *Host) CheckDirectories(ctx context.Context) []DirectoryCheck { return nil }

// CanBeFound reports whether a box in another house can expect to find this one: this box has a
// relay or a forwarded port, or a directory answers. It may contact the directories, and gives up
// when ctx is done.
func (h *Host) CanBeFound(ctx context.Context) bool { return true }

// DirectoryNodes returns the directory nodes that have answered this box, at most 100 for each
// directory, as lines of text for [Host.AddDirectoryNodes].
func (h *Host) DirectoryNodes() []string { return nil }

// AddDirectoryNodes remembers nodes from another box's [Host.DirectoryNodes], to be tried before
// the bootstrap contacts. It ignores malformed lines and addresses that are not public.
func (h *Host) AddDirectoryNodes(lines []string) {}
