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
	// There reports whether it is still plugged in.
	There() bool
}

// ErrDisk says that a disk is there and cannot be opened.
var ErrDisk = errors.New("the disk cannot be read")

// Config is what a Porter needs; all but the last two.
type Config struct {
	// File remembers the imports to which somebody said yes.
	File string
	// Space returns an account's view of a space.
	Space func(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
	// Open opens a disk; fs.ErrNotExist when it is not plugged in.
	Open   func(id string) (Disk, error)
	Now    func() time.Time // in the zone of the box; nil: time.Now
	Logger *slog.Logger     // nil: none
}

// Order says what is to be brought, and for whom.
type Order struct {
	Account ident.AccountID `json:"account"`
	Space   string          `json:"space"`
	// Title is what people call the source, Lang the language of the report.
	Title string `json:"title"`
	Lang  string `json:"lang"`
	// Disk is the source; empty: the Names, which are paths of the space.
	Disk  string   `json:"disk,omitempty"`
	Names []string `json:"names,omitempty"`
}

// Stage is how far a job is.
type Stage string

// The stages.
const (
	Looking Stage = "looking"
	Asking  Stage = "asking" // for a yes
	Failed  Stage = "failed" // to look; see Job.Err
	Copying Stage = "copying"
	Full    Stage = "full"   // it goes on when there is room,
	Gone    Stage = "gone"   // when the disk is back,
	Paused  Stage = "paused" // or in a while; see Job.Err
	Stopped Stage = "stopped"
	Done    Stage = "done"
	Undoing Stage = "undoing"
	Undone  Stage = "undone"
)

// Busy reports whether the job goes on by itself.
func (s Stage) Busy() bool {
	return slices.Contains([]Stage{Looking, Copying, Full, Gone, Paused, Undoing}, s)
}

// Job is an order, and what became of it.
type Job struct {
	Order
	Stage Stage          `json:"stage"`
	Tally importer.Tally `json:"tally"`
	// Content is what the source had when it was looked at.
	Content importer.ID `json:"content"`
	// Unread are the first few that could not be read.
	Unread []importer.Miss `json:"unread,omitempty"`
	// Zips are those among the person's files that were brought in, and their ETags.
	Zips   map[string]string `json:"zips,omitempty"`
	Report string            `json:"report,omitempty"` // its path
	Undone importer.Undone   `json:"undone,omitzero"`
	// Seen is when the person was first shown that it is Done or Undone.
	Seen time.Time `json:"seen,omitzero"`

	// Queued says that somebody else's goes first, Comparing that it is being found out what has come.
	Queued    bool `json:"-"`
	Comparing bool `json:"-"`
	// Rest is how long the copying will take; zero: not known.
	Rest time.Duration `json:"-"`
	Err  error         `json:"-"`
}

// job is a Job as the Porter keeps it.
type job struct {
	Job
	next   time.Time // it is not tried before
	wanted int64     // room, in bytes, without which it is not tried
}

// Porter has the jobs. It is safe for concurrent use.
type Porter struct {
	cfg  Config
	wake chan struct{} // capacity 1

	mu     sync.Mutex // guards what follows, and the jobs
	jobs   []*job
	active *job
	stop   func() // ends the work on active

	kept keptPlan // Run's alone
}

// maxFile bounds the file, in bytes.
const maxFile = 4 << 20

// Open returns a Porter with the jobs that its file has. One that cannot be read has none: to
// order an import again loses nothing.
func Open(cfg Config) *Porter {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	p := &Porter{cfg: cfg, wake: make(chan struct{}, 1)}
	var jobs []Job
	b, err := atomicfile.Kept(cfg.File, maxFile)
	if err == nil {
		err = json.Unmarshal(b, &jobs)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("imports are forgotten", "err", err)
		jobs = nil
	}
	for _, j := range jobs {
		p.jobs = append(p.jobs, &job{Job: j})
	}
	return p
}

// save writes the file; the caller holds mu. Without it a job goes on until the box stops.
func (p *Porter) save() {
	var jobs []Job
	for _, j := range p.jobs {
		if !slices.Contains([]Stage{Looking, Asking, Failed}, j.Stage) {
			jobs = append(jobs, j.Job)
		}
	}
	b, err := json.Marshal(jobs)
	if jobs == nil {
		err = atomicfile.Drop(p.cfg.File)
	} else if err == nil {
		err = atomicfile.Keep(p.cfg.File, b)
	}
	if err != nil {
		p.cfg.Logger.Warn("imports are not remembered", "err", err)
	}
}

func (p *Porter) of(account ident.AccountID) *job {
	if at := slices.IndexFunc(p.jobs, func(j *job) bool { return j.Account == account }); at >= 0 {
		return p.jobs[at]
	}
	return nil
}

// Of returns a person's job, false when they have none.
func (p *Porter) Of(account ident.AccountID) (Job, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	j := p.of(account)
	if j == nil {
		return Job{}, false
	}
	now := j.Job
	now.Queued = j.Stage.Busy() && p.active != nil && p.active.Account != account
	return now, true
}

// change lets fn change a person's job, which is nil when they have none, and has it worked on.
func (p *Porter) change(account ident.AccountID, fn func(*job) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !fn(p.of(account)) {
		return false
	}
	p.save()
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return true
}

func (p *Porter) forget(j *job) {
	p.jobs = slices.DeleteFunc(p.jobs, func(k *job) bool { return k == j })
}

// begin puts a job in the place of the person's last one; false while that is busy.
func (p *Porter) begin(next Job) bool {
	return p.change(next.Account, func(j *job) bool {
		if j != nil && j.Stage.Busy() {
			return false
		}
		p.forget(j)
		p.jobs = append(p.jobs, &job{Job: next})
		return true
	})
}

// Look has a source looked at; false while the person has a job that is busy.
func (p *Porter) Look(o Order) bool { return p.begin(Job{Order: o, Stage: Looking}) }

// Undo has what came with an import removed; false while the person has a job that is busy.
func (p *Porter) Undo(o Order, id importer.ID) bool {
	return p.begin(Job{Order: o, Stage: Undoing, Tally: importer.Tally{ID: id}})
}

// Yes has brought in what was looked at, or goes on with what was stopped; false if that is not what id names.
func (p *Porter) Yes(account ident.AccountID, id importer.ID) bool {
	return p.change(account, func(j *job) bool {
		if j == nil || j.Tally.ID != id || j.Stage != Asking && j.Stage != Stopped {
			return false
		}
		j.Stage, j.next = Copying, time.Time{}
		return true
	})
}

// Saw notes that a person was shown how their job ended, unless they were before.
func (p *Porter) Saw(account ident.AccountID, now time.Time) {
	p.change(account, func(j *job) bool {
		if j == nil || j.Stage != Done && j.Stage != Undone || !j.Seen.IsZero() {
			return false
		}
		j.Seen = now
		return true
	})
}

// Stop ends a person's job: one that copies is Stopped, any other is forgotten. An undoing goes on.
func (p *Porter) Stop(account ident.AccountID) {
	p.change(account, func(j *job) bool {
		switch {
		case j == nil || j.Stage == Undoing:
			return false
		case j.Stage.Busy() && j.Stage != Looking:
			j.Stage = Stopped
		default:
			p.forget(j)
		}
		if p.active == j {
			p.stop()
		}
		return true
	})
}
