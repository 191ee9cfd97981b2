// Package backup sends encrypted backups of a whole circle to its targets: directories, USB disks and
// backup partners. Package format defines what it writes.
//
// The keys, the targets and their latest results are in the vault, so every box can show them. A
// directory or disk is written by the box that has it, and a partner by the box that gets a lease.
// The target's list of objects is the only checkpoint, so an interrupted run resumes on any box.
package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// The errors of this package.
var (
	// ErrAbsent is wrapped by a [Driver] whose disk is not plugged in. That is no failed run.
	ErrAbsent    = i18n.Conflict("backup-absent", "backup.error.absent")
	ErrNoTargets = i18n.Conflict("no-backup-target", "backup.error.no-targets")

	errBusy = i18n.Conflict("backup-busy", "backup.error.busy")
	errLeft = i18n.Conflict("backup-left", "backup.error.left")

	errKeysReplaced   = errors.New("the backup code was replaced during the run")
	errObjectVanished = errors.New("an object has vanished during the run")
	errOutOfTime      = errors.New("the pass has committed an incomplete snapshot")
)

// writeTimeout limits a write to the circle state that a backup can do without.
const writeTimeout = 10 * time.Second

// RaftNode is the part of [raftnode.Node] that a Service uses.
type RaftNode interface {
	vault.RaftNode
	Status(ctx context.Context) (raftnode.Status, error)
	CircleStatus(ctx context.Context) ([]raftnode.Status, error)
	Partitioned() bool
	ViewState(ctx context.Context, shard ident.ShardID, fn func(kv.Reader) error) error
	ReadChunk(ctx context.Context, space ident.ShardID, h chunk.Hash) ([]byte, error)
	ArchiveBacklog() raftnode.ArchiveBacklog
	RetryArchive()
}

// Config configures a Service. All fields are required.
type Config struct {
	Box      ident.BoxID
	Node     RaftNode
	Vault    *vault.Vault
	StateDir string
	// DirectoryOwner, if set, is the user as whom the box accesses targets of the kind [Directory].
	DirectoryOwner *store.Owner
	// RestoreMaterial returns [format.Snapshot.Restore] for a copy of the circle state.
	RestoreMaterial func(circle kv.Reader) ([]byte, error)
	// SenderOf returns the box that has made a snapshot, or "" if that is unknown.
	SenderOf func(format.Snapshot) ident.BoxID
	// TempPrefix begins the paths of the files in which checks keep decrypted states, and runs
	// their lists of contents and the pieces that they have yet to send.
	TempPrefix string
	// RecycleChunk takes back a buffer that Node.ReadChunk has returned.
	RecycleChunk func([]byte)
	// Restore reports whether a restore is still fetching files, and describes it.
	Restore func() (_ Restore, isRestoring bool)
	// IsVaultExposed reports whether a box that was stolen or has split off knows the vault's secret.
	IsVaultExposed func() bool
	Uptime         func() time.Duration // the total running time of the box
	Now            func() time.Time     // its location decides when it is night
	// SendMail sends an email to a user. It returns nil if the user gets no email.
	SendMail func(ctx context.Context, user ident.AccountID, compose func(*i18n.Translator) (subject, text string)) error
	Logger   *slog.Logger
}

// Driver opens the targets of one kind. The caller calls close when it has finished.
type Driver struct {
	Open func(context.Context, Target) (_ format.Store, close func() error, _ error)
	// OpenSource opens a target for reading, possibly during a run.
	OpenSource func(context.Context, Target) (_ format.Source, close func() error, _ error)
	// OpenArchive is like OpenSource, for a box that reads chunks to restore or repair its files. It may
	// return [format.Mirrors]. If it is nil, OpenSource is used.
	OpenArchive func(context.Context, Target) (_ format.Source, close func() error, _ error)
	// IsGone reports whether all backups at a target are known to be lost. It may be nil.
	IsGone func(Target) bool
	// DiskState says whether a disk of this box can be unplugged. It may be nil.
	DiskState func(Target) status.DiskState
}

// Service manages and runs the backups of a circle at one box. It is safe for concurrent use.
type Service struct {
	cfg     Config
	drivers map[Kind]Driver
	wake    chan struct{}
	keep    KeepFunc // may be nil
	archive archive

	photos   Photos // nil if backups have no previews
	previews previewCache

	mu     sync.Mutex // guards the fields below and those of the jobs
	jobs   map[string]*job
	events []circlestate.Command // not yet in the event log

	unmailedKeepers []ident.AccountID // not yet told that this box has replaced the code
}

// New returns a Service that can write to directories.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, wake: make(chan struct{}, 1), jobs: map[string]*job{}}
	s.drivers = map[Kind]Driver{Directory: {Open: s.openDirectory, OpenSource: s.readDirectory}}
	s.archive.sources = map[string]*source{}
	s.archive.ctx, s.archive.stop = context.WithCancel(context.Background())
	return s
}

// Register adds a kind of target. It must precede all other calls.
func (s *Service) Register(kind Kind, d Driver) { s.drivers[kind] = d }

// roster returns the circle's roster, or nil if the box is in no circle.
func (s *Service) roster() *roster.State {
	return circlestate.ReadRoster(s.cfg.Node)
}

func (s *Service) isActive(id ident.BoxID) bool {
	box, ok := s.roster().Box(id)
	return ok && box.Status == roster.StatusActive
}

// audit notes in the circle's event log what a keeper has done. Without a majority, the event waits
// in memory.
func (s *Service) audit(eventType string, by ident.AccountID, target string) {
	box, _ := s.roster().Box(s.cfg.Box)
	e := circlestate.Event{Type: eventType, Attrs: map[string]string{"box": box.Name, "backup": target}}
	circlestate.Inspect(s.cfg.Node, func(v circlestate.View) { // the event is worth logging without a name
		keeper, _ := v.Account(by)
		e.Attrs["keeper"] = keeper.LoginName
	})
	s.cfg.Logger.Info("keeper changed or revealed a backup setting", "event", eventType, "account", by)
	command := circlestate.Command{LogEvent: &e}
	rand.Read(command.ID[:]) // a retry with this ID has no second effect
	s.locked(func() { s.events = append(s.events, command) })
	s.wakeUp()
}

// logEvents appends the waiting events to the event log. Only the scheduler calls it.
func (s *Service) logEvents(ctx context.Context) error {
	var events []circlestate.Command
	s.locked(func() { events = s.events })
	for _, e := range events {
		if _, err := s.cfg.Node.ProposeCommand(ctx, e); err != nil {
			return err
		}
		s.locked(func() { s.events = s.events[1:] })
	}
	return nil
}

func (s *Service) locked(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
}

func (s *Service) wakeUp() { sleep.Wake(s.wake) }
