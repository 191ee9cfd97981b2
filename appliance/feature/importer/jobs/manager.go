// Package jobs does the imports that a box carries out itself: one for each person, one
// at a time, and on after a restart.
package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/importer"
	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
)

// Disk is one that is open for reading.
type Disk interface {
	sourcefs.Source
	io.Closer
	// IsPluggedIn reports whether it is still plugged in.
	IsPluggedIn() bool
}

// ErrDiskUnreadable says that a disk is there and cannot be opened.
var ErrDiskUnreadable = errors.New("the disk cannot be read")

// Config is what a Porter needs; all but the last two.
type Config struct {
	// StateFile remembers the imports to which somebody said yes.
	StateFile string
	// OpenSpace returns an account's view of a space.
	OpenSpace func(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
	// OpenDisk opens a disk; fs.ErrNotExist when it is not plugged in.
	OpenDisk func(id string) (Disk, error)
	Now      func() time.Time // in the zone of the box; nil: time.Now
	Logger   *slog.Logger     // nil: none
}

// Request says what is to be brought, and for whom.
type Request struct {
	Account ident.AccountID `json:"account"`
	Space   string          `json:"space"`
	// Title is what people call the source, Lang the language of the report.
	Title string `json:"title"`
	Lang  string `json:"lang"`
	// DiskID is the source; empty: the Names, which are paths of the space.
	DiskID string   `json:"disk,omitempty"`
	Paths  []string `json:"names,omitempty"`
}

// Stage is how far a job is.
type Stage string

// The stages.
const (
	StageScanning             Stage = "looking"
	StageAwaitingConfirmation Stage = "asking" // for a yes
	StageScanFailed           Stage = "failed" // to look; see Job.Err
	StageCopying              Stage = "copying"
	StageNoSpace              Stage = "full"   // it goes on when there is room,
	StageDiskGone             Stage = "gone"   // when the disk is back,
	StagePaused               Stage = "paused" // or in a while; see Job.Err
	StageStopped              Stage = "stopped"
	StageDone                 Stage = "done"
	StageUndoing              Stage = "undoing"
	StageUndone               Stage = "undone"
)

// IsActive reports whether the job goes on by itself.
func (s Stage) IsActive() bool {
	return slices.Contains([]Stage{StageScanning, StageCopying, StageNoSpace, StageDiskGone, StagePaused, StageUndoing}, s)
}

// Job is an order, and what became of it.
type Job struct {
	Request
	Stage Stage          `json:"stage"`
	Stats importer.Stats `json:"tally"`
	// ContentID is what the source had when it was looked at.
	ContentID importer.ID `json:"content"`
	// UnreadableFiles are the first few that could not be read.
	UnreadableFiles []importer.SkippedFile `json:"unread,omitempty"`
	// ZipETags are those among the person's files that were brought in, and their ETags.
	ZipETags   map[string]string   `json:"zips,omitempty"`
	ReportPath string              `json:"report,omitempty"` // its path
	UndoResult importer.UndoResult `json:"undone,omitzero"`
	// ResultSeenAt is when the person was first shown that it is Done or Undone.
	ResultSeenAt time.Time `json:"seen,omitzero"`

	// Queued says that somebody else's goes first, Comparing that it is being found out what has come.
	Queued    bool `json:"-"`
	Comparing bool `json:"-"`
	// TimeRemaining is how long the copying will take; zero: not known.
	TimeRemaining time.Duration `json:"-"`
	Err           error         `json:"-"`
}

// scheduledJob is a Job as the Porter keeps it.
type scheduledJob struct {
	Job
	retryAt       time.Time // it is not tried before
	requiredBytes int64     // room, in bytes, without which it is not tried
}

// Manager has the jobs. It is safe for concurrent use.
type Manager struct {
	cfg  Config
	wake chan struct{} // capacity 1

	mu           sync.Mutex // guards what follows, and the jobs
	jobs         []*scheduledJob
	active       *scheduledJob
	cancelActive func() // ends the work on active

	planCache cachedPlan // Run's alone
}

// maxStateFileBytes bounds the file, in bytes.
const maxStateFileBytes = 4 << 20

// Open returns a Porter with the jobs that its file has. One that cannot be read has none: to
// order an import again loses nothing.
func Open(cfg Config) *Manager {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	p := &Manager{cfg: cfg, wake: make(chan struct{}, 1)}
	var jobs []Job
	b, err := atomicfile.ReadWithBackup(cfg.StateFile, maxStateFileBytes)
	if err == nil {
		err = json.Unmarshal(b, &jobs)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("imports are forgotten", "err", err)
		jobs = nil
	}
	for _, j := range jobs {
		p.jobs = append(p.jobs, &scheduledJob{Job: j})
	}
	return p
}

// saveState writes the file; the caller holds mu. Without it a job goes on until the box stops.
func (p *Manager) saveState() {
	var jobs []Job
	for _, j := range p.jobs {
		if !slices.Contains([]Stage{StageScanning, StageAwaitingConfirmation, StageScanFailed}, j.Stage) {
			jobs = append(jobs, j.Job)
		}
	}
	b, err := json.Marshal(jobs)
	if jobs == nil {
		err = atomicfile.RemoveWithBackup(p.cfg.StateFile)
	} else if err == nil {
		err = atomicfile.WriteWithBackup(p.cfg.StateFile, b)
	}
	if err != nil {
		p.cfg.Logger.Warn("imports are not remembered", "err", err)
	}
}

func (p *Manager) findJob(account ident.AccountID) *scheduledJob {
	if at := slices.IndexFunc(p.jobs, func(j *scheduledJob) bool { return j.Account == account }); at >= 0 {
		return p.jobs[at]
	}
	return nil
}

// JobForUser returns a person's job, false when they have none.
func (p *Manager) JobForUser(account ident.AccountID) (Job, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	j := p.findJob(account)
	if j == nil {
		return Job{}, false
	}
	snapshot := j.Job
	snapshot.Queued = j.Stage.IsActive() && p.active != nil && p.active.Account != account
	return snapshot, true
}

// updateJob lets fn change a person's job, which is nil when they have none, and has it worked on.
func (p *Manager) updateJob(account ident.AccountID, fn func(*scheduledJob) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !fn(p.findJob(account)) {
		return false
	}
	p.saveState()
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return true
}

func (p *Manager) removeJob(j *scheduledJob) {
	p.jobs = slices.DeleteFunc(p.jobs, func(k *scheduledJob) bool { return k == j })
}

// replaceJob puts a job in the place of the person's last one; false while that is busy.
func (p *Manager) replaceJob(next Job) bool {
	return p.updateJob(next.Account, func(j *scheduledJob) bool {
		if j != nil && j.Stage.IsActive() {
			return false
		}
		p.removeJob(j)
		p.jobs = append(p.jobs, &scheduledJob{Job: next})
		return true
	})
}

// StartScan has a source looked at; false while the person has a job that is busy.
func (p *Manager) StartScan(o Request) bool {
	return p.replaceJob(Job{Request: o, Stage: StageScanning})
}

// StartUndo has what came with an import removed; false while the person has a job that is busy.
func (p *Manager) StartUndo(o Request, id importer.ID) bool {
	return p.replaceJob(Job{Request: o, Stage: StageUndoing, Stats: importer.Stats{ID: id}})
}

// Confirm has brought in what was looked at, or goes on with what was stopped; false if that is not what id names.
func (p *Manager) Confirm(account ident.AccountID, id importer.ID) bool {
	return p.updateJob(account, func(j *scheduledJob) bool {
		if j == nil || j.Stats.ID != id || j.Stage != StageAwaitingConfirmation && j.Stage != StageStopped {
			return false
		}
		j.Stage, j.retryAt = StageCopying, time.Time{}
		return true
	})
}

// MarkResultSeen notes that a person was shown how their job ended, unless they were before.
func (p *Manager) MarkResultSeen(account ident.AccountID, now time.Time) {
	p.updateJob(account, func(j *scheduledJob) bool {
		if j == nil || j.Stage != StageDone && j.Stage != StageUndone || !j.ResultSeenAt.IsZero() {
			return false
		}
		j.ResultSeenAt = now
		return true
	})
}

// StopJob ends a person's job: one that copies is Stopped, any other is forgotten. An undoing goes on.
func (p *Manager) StopJob(account ident.AccountID) {
	p.updateJob(account, func(j *scheduledJob) bool {
		switch {
		case j == nil || j.Stage == StageUndoing:
			return false
		case j.Stage.IsActive() && j.Stage != StageScanning:
			j.Stage = StageStopped
		default:
			p.removeJob(j)
		}
		if p.active == j {
			p.cancelActive()
		}
		return true
	})
}
