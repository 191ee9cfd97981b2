// Package restore notices that a box may have gone back in time, so that sync clients can be told
// to upload what is missing instead of deleting it.
//
// Other houses heal a box that was restored from an old copy. A box that decides alone has nobody
// to ask, and takes these signs for a restore:
//
//   - its state directory was copied, which changes the ctime of a marker file;
//   - it seems to have been off for more than MaxDowntime, as an old disk image does;
//   - damage has cost it a part of its log or its state;
//   - its keeper says so.
//
// A false alarm costs little: one sync run brings back files that were deleted since the last run.
package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// MaxDowntime is the longest time that a box may have been off without being taken for restored.
const MaxDowntime = 6 * time.Hour

const (
	checkInterval = time.Minute
	saveInterval  = time.Hour
	// tokenValueName is the value in the circle state that holds the token. It is not encrypted.
	tokenValueName = "restored"
)

// Node is what a Detector needs of the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Status(ctx context.Context) (raftnode.Status, error)
}

// Config is what a Detector needs. All fields are required.
type Config struct {
	Box      ident.BoxID
	StateDir string // the state directory
	Node     Node
	Logger   *slog.Logger
}

// runRecord is the state file: when the box was last known to run, and the marker file of that time.
type runRecord struct {
	LastRunningAt int64  `cbor:"1,keyasint"`           // Unix milliseconds
	MarkerCtime   int64  `cbor:"2,keyasint,omitempty"` // its ctime
	CorruptFiles  string `cbor:"3,keyasint,omitempty"` // the damaged files that were accounted for
	// PendingToken is a token that the circle state does not have yet.
	PendingToken string `cbor:"4,keyasint,omitempty"`
}

// Detector watches for restores. It is safe for concurrent use.
type Detector struct {
	cfg Config

	mu              sync.Mutex // guards what follows
	lastRun         runRecord
	lastSaved       time.Time
	stateDirCopied  bool // the marker did not fit at the start, and that is not accounted for yet
	handledSalvages int  // repairs with a loss since the start that are accounted for
}

// Open reads the state of the last run. Without one, nothing counts as restored.
func Open(cfg Config) *Detector {
	d := &Detector{cfg: cfg}
	var last runRecord
	if b, err := atomicfile.ReadWithBackup(filepath.Join(cfg.StateDir, statedir.LastRunFile), 64<<10); err == nil && wire.Unmarshal(b, &last) == nil {
		d.lastRun, d.stateDirCopied = last, last.MarkerCtime != 0 && last.MarkerCtime != fileCtime(filepath.Join(cfg.StateDir, statedir.RestoreMarkerFile))
	}
	return d
}

// MarkRestoredOffline tells a box that is not running that it was restored.
func MarkRestoredOffline(dir string) error {
	return atomicfile.WriteWithBackup(filepath.Join(dir, statedir.LastRunFile), wire.MustMarshal(runRecord{PendingToken: newToken()}))
}

func newToken() string { return strings.ToLower(rand.Text()[:10]) }

// RestoreToken returns a text that changes with each restore, and is empty if there never was one. All
// boxes of a circle return the same one, once it is committed.
func (d *Detector) RestoreToken(ctx context.Context) (token string) {
	if token = d.detectRestore(ctx); token == "" {
		_ = d.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is none
			value, _ := v.SealedValue(tokenValueName)
			token = string(value.Value)
			return nil
		})
	}
	return token
}

// MarkRestored records a keeper's word that the circle's data was restored.
func (d *Detector) MarkRestored(ctx context.Context) error {
	d.mu.Lock()
	d.lastRun.PendingToken = newToken()
	err := d.saveRunRecord()
	d.mu.Unlock()
	return cmp.Or(err, d.commitPendingToken(ctx))
}

// Run commits what was detected and keeps the state file current, until ctx ends. It returns nil.
func (d *Detector) Run(ctx context.Context) error {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		if err := d.commitPendingToken(ctx); err != nil && ctx.Err() == nil {
			d.cfg.Logger.Warn("restore not recorded yet", "err", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			d.mu.Lock()
			defer d.mu.Unlock()
			if !d.stateDirCopied { // else the next start has to see it
				d.saveOrWarn()
			}
			return nil
		}
	}
}

// detectRestore looks for all signs, and returns the token that waits to be committed.
func (d *Detector) detectRestore(ctx context.Context) (pending string) {
	st, err := d.cfg.Node.Status(ctx)
	soleVoter := d.isSoleVoter()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		return d.lastRun.PendingToken
	}
	damage, salvages := summarizeDataLoss(st)
	now := time.Now().UnixMilli()
	gap := d.lastRun.LastRunningAt != 0 && now-d.lastRun.LastRunningAt > MaxDowntime.Milliseconds()
	// mutant: a restored box keeps its fingerprint
	restored := soleVoter && (d.stateDirCopied || gap) || salvages > d.handledSalvages || damage != "" && damage != d.lastRun.CorruptFiles
	if restored {
		d.cfg.Logger.Info("recent writes may be missing", "copied", d.stateDirCopied, "gap", gap, "damage", damage)
		d.lastRun.PendingToken = newToken()
	}
	d.lastRun.LastRunningAt, d.lastRun.CorruptFiles, d.stateDirCopied, d.handledSalvages = now, damage, false, salvages
	if restored || time.Since(d.lastSaved) >= saveInterval {
		d.saveOrWarn()
	}
	return d.lastRun.PendingToken
}

// summarizeDataLoss lists the damaged files that have cost writes, and counts the repairs that have.
func summarizeDataLoss(st raftnode.Status) (damage string, salvages int) {
	for _, sh := range st.Shards {
		damage += sh.QuarantinedFile
		if salvages += sh.SalvagedLogs; sh.Rollback.Unrecoverable {
			salvages++
		}
	}
	return damage, salvages
}

// isSoleVoter reports whether this box is the only voter of some shard.
func (d *Detector) isSoleVoter() (soleVoter bool) {
	_ = d.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is no data
		for _, p := range v.Placements() {
			voters := slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return r.Role != placement.Voter })
			soleVoter = soleVoter || len(voters) == 1 && voters[0].Box == d.cfg.Box
		}
		return nil
	})
	return soleVoter
}

// commitPendingToken puts a pending token into the circle state.
func (d *Detector) commitPendingToken(ctx context.Context) error {
	token := d.detectRestore(ctx)
	if token == "" {
		return nil
	}
	out, err := d.cfg.Node.ProposeCommand(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: tokenValueName, Value: []byte(token)}})
	if err != nil || out.Code != circlestate.Done {
		return cmp.Or(err, fmt.Errorf("record a restore: %s", out.Code))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lastRun.PendingToken == token {
		d.lastRun.PendingToken = ""
	}
	return d.saveRunRecord()
}

func (d *Detector) saveOrWarn() {
	if err := d.saveRunRecord(); err != nil {
		d.cfg.Logger.Warn("time of the last run not stored", "err", err)
	}
}

// saveRunRecord writes a new marker, so that no earlier copy of it fits, and then the stamp. The caller holds mu.
func (d *Detector) saveRunRecord() error {
	marker := filepath.Join(d.cfg.StateDir, statedir.RestoreMarkerFile)
	d.lastSaved = time.Now()
	if err := atomicfile.Replace(marker, []byte(newToken())); err != nil {
		return err
	}
	d.lastRun.MarkerCtime = fileCtime(marker)
	return atomicfile.WriteWithBackup(filepath.Join(d.cfg.StateDir, statedir.LastRunFile), wire.MustMarshal(d.lastRun))
}
