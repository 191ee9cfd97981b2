package boot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/upload"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/monitor"
	"redhen/appliance/system/disklock/datadir"
	"redhen/appliance/system/identity"
	"redhen/appliance/system/reset"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// storage holds the state directory and what runs below the Raft node.
type storage struct {
	cfg Config
	log *slog.Logger

	unlockStateDir     func()
	dataDir            *datadir.Dir
	dataPath           string   // the directory for every file that is encrypted on an encrypted box
	repairedStateFiles []string // corrupt state files that were repaired at startup
	raftLog            *raftlog.Log
	identity           *identity.Identity
	uploads            uploadManagers
	chunkStore         *chunk.Store

	isP2PHostStarted     bool            // host.Run has been started
	nodeDependencyGroup  *errgroup.Group // runs the Raft log, host and transport, on which the node depends
	stopNodeDependencies context.CancelFunc
}

func newDataDir(cfg Config) *datadir.Dir {
	return datadir.New(datadir.Config{StateDir: cfg.StateDir, Driver: cfg.Fscrypt, WipeFreeSpace: cfg.WipeFreeSpace, Logger: cfg.Logger})
}

// openDataDir locates the circle's data. It returns [datadir.ErrLocked] if the data is locked, before
// any component could mistake the unreadable files for those of a new or a damaged box.
func (s *storage) openDataDir() (err error) {
	s.dataDir = newDataDir(s.cfg)
	if s.dataPath, err = s.dataDir.Open(); err == nil && s.dataPath != s.cfg.StateDir {
		s.repairedStateFiles = slices.DeleteFunc(s.repairedStateFiles, func(name string) bool {
			k, _ := statedir.KindOf(name)
			return k.IsEncrypted() // an original that the migration had begun to erase was not corrupt
		})
		s.repairStateFiles(s.dataPath)
	}
	return err
}

// freeSpace returns the bytes that are available for chunks, including those that the migration to
// encrypted storage will give back.
func (s *storage) freeSpace() (int64, error) { return s.dataDir.FreeSpace(s.cfg.FreeSpace) }

// diskSpace is like freeSpace, but describes the whole disk for the status report.
func (s *storage) diskSpace() (space facts.DiskSpace, err error) {
	free, err := s.dataDir.FreeSpace(func() (_ int64, err error) {
		space, err = monitor.ReadDiskSpace(s.cfg.StateDir)
		return space.Free, err
	})
	space.Free = free
	return space, err
}

// repairStateFiles repairs the corrupt state files in dir from their backup copies before any
// component reads them.
func (s *storage) repairStateFiles(dir string) {
	repaired, err := atomicfile.RepairStateFiles(dir)
	if err != nil {
		s.log.Warn("cannot repair state files", "err", err) // not fatal, because each component copes with a corrupt state file
	}
	if len(repaired) > 0 {
		s.log.Warn("repaired corrupt state files", "files", repaired)
	}
	s.repairedStateFiles = append(s.repairedStateFiles, repaired...)
}

// openStateDir locks the state directory, repairs corrupt state files, completes a pending reset,
// and locates the circle's data.
func (s *storage) openStateDir() error {
	unlock, err := statedir.AcquireLock(s.cfg.StateDir)
	if err != nil {
		return err
	}
	s.unlockStateDir = unlock
	s.repairStateFiles(s.cfg.StateDir)
	if err := reset.FinishPending(s.cfg.StateDir, s.log); err != nil {
		return err
	}
	if err := s.prepareForFeatures(); err != nil {
		return err
	}
	return s.openDataDir()
}

// prepareForFeatures calls [core.EarlyHooks.PrepareStateDir].
func (s *storage) prepareForFeatures() error {
	for _, hooks := range s.cfg.Features.Early {
		if hooks.PrepareStateDir == nil {
			continue
		}
		isReplaced, err := hooks.PrepareStateDir(&s.cfg.Config)
		if err != nil {
			return err
		}
		if isReplaced {
			useClearKey(s.cfg)
		}
	}
	return nil
}

func (s *storage) openStorage() (err error) {
	s.raftLog, err = openRaftLog(filepath.Join(s.dataPath, statedir.RaftLogDir), s.cfg.RaftLogSegmentBytes, s.log)
	if err != nil {
		return err
	}
	s.chunkStore, err = chunk.Open(chunk.Config{
		Dir: filepath.Join(s.dataPath, statedir.ChunksDir), FS: s.dataDir.ChunkFS(), Logger: s.log, FreeSpace: s.freeSpace, MinFreeBytes: facts.DiskReserveBytes,
	})
	return err
}

func (s *storage) openIdentity(record *identity.RecordFile) (err error) {
	s.identity, err = identity.Open(s.cfg.StateDir, s.raftLog, s.chunkStore, record, s.log)
	return err
}

// openRaftLog opens the Raft log in dir. If the log is corrupt, openRaftLog renames its directory
// to quarantine it and opens an empty log. The Raft node then rejoins its Raft groups under new
// replica IDs.
func openRaftLog(dir string, segmentBytes int64, log *slog.Logger) (*raftlog.Log, error) {
	cfg := raftlog.Config{Dir: dir, SegmentBytes: segmentBytes, Logger: log, FreeSpace: freeSpaceFunc(filepath.Dir(dir))}
	l, err := raftlog.Open(cfg)
	if !errors.Is(err, raftlog.ErrDamaged) {
		return l, err
	}
	quarantined := statedir.QuarantinePath(dir, time.Now())
	log.Error("raft log damaged", "err", err, "kept", quarantined)
	if err := os.Rename(dir, quarantined); err != nil {
		return nil, fmt.Errorf("quarantine corrupt raft log: %w", err)
	}
	return raftlog.Open(cfg)
}

// readQuarantinedRaftLog returns the entries that can still be read from the Raft log that was most
// recently set aside (quarantined) as corrupt. It returns nil if there is no such log.
func (s *storage) readQuarantinedRaftLog() (raftlog.EntriesByShard, error) {
	quarantined, err := fs.Glob(os.DirFS(s.dataPath), statedir.RaftLogDir+statedir.SuffixQuarantined+"*")
	if err != nil || len(quarantined) == 0 {
		return nil, err
	}
	return raftlog.Salvage(raftlog.Config{Dir: filepath.Join(s.dataPath, slices.Max(quarantined)), Logger: s.log})
}

// freeSpaceFunc returns a function that reports the free bytes on the disk that contains dir.
func freeSpaceFunc(dir string) func() (int64, error) {
	return func() (int64, error) { return vfs.FreeSpace(dir) }
}

// uploadManagers tracks the resumable uploads of a box. Guests have their own manager, so that
// they cannot use up the limits of the users.
type uploadManagers struct{ users, guests *upload.Manager }

// openUploadManagers restores the unfinished uploads. It must run before garbage collection starts.
func openUploadManagers(stateDir string) uploadManagers {
	dir := filepath.Join(stateDir, statedir.UploadsDir)
	return uploadManagers{
		users:  upload.OpenManager(dir, statedir.UserUploadPrefix, nil),
		guests: upload.OpenManager(dir, statedir.GuestUploadPrefix, nil),
	}
}

func (m uploadManagers) visitChunks(visit func(chunk.Hash)) {
	m.users.VisitChunks(visit)
	m.guests.VisitChunks(visit)
}
