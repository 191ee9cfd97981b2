// Package restore detects that a box may have been rolled back to an older state. Sync clients can
// then be told to upload the missing files instead of deleting them.
//
// If a box is restored from an old copy, the other houses bring it up to date. A box that is the
// only Raft voter of a shard (a replicated set of data) has no peer to ask. The package treats
// these signs as evidence of a restore:
//
//   - The state directory of such a box was copied, which changes the ctime of a marker file.
//   - Such a box appears to have been off for longer than [MaxDowntime], as an old disk image
//     would.
//   - Corruption has destroyed a part of the box's log or state.
//   - The box's keeper reports a restore.
//
// A false alarm costs little. One sync run brings back the files that were deleted since the
// previous run.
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

// MaxDowntime is the longest time that a box may be off without being treated as restored.
const MaxDowntime = 6 * time.Hour

const (
	checkInterval = time.Minute
	saveInterval  = time.Hour
	// tokenValueName is the name of the value in the circle state that holds the restore token. The
	// value is not encrypted.
	tokenValueName = "restored"
)

// Node is the part of the box's node that a [Detector] needs. [raftnode.Node] implements it.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Status(ctx context.Context) (raftnode.Status, error)
}

// Config configures a [Detector]. All fields are required.
type Config struct {
	Box      ident.BoxID
	StateDir string
	Node     Node
	Logger   *slog.Logger
}

// runRecord is the content of the state file. It records when the box was last known to be running,
// and the ctime of the marker file at that time.
type runRecord struct {
	LastRunningAt int64  `cbor:"1,keyasint"` // in Unix milliseconds
	MarkerCtime   int64  `cbor:"2,keyasint,omitempty"`
	CorruptFiles  string `cbor:"3,keyasint,omitempty"` // corrupt files that were already handled
	// PendingToken is a restore token that has not been committed to the circle state yet.
	PendingToken string `cbor:"4,keyasint,omitempty"`
}

// Detector watches for restores. It is safe for concurrent use.
type Detector struct {
	cfg Config

	mu              sync.Mutex // guards the fields below
	lastRun         runRecord
	lastSaved       time.Time
	stateDirCopied  bool // the marker did not match at startup; not handled yet
	handledSalvages int  // lossy repairs since startup that were already handled
}

// Open reads the state file of the previous run. If there is none, the box does not count as
// restored.
func Open(cfg Config) *Detector {
	d := &Detector{cfg: cfg}
	var last runRecord
	if b, err := atomicfile.ReadWithBackup(filepath.Join(cfg.StateDir, statedir.LastRunFile), 64<<10); err == nil && wire.Unmarshal(b, &last) == nil {
		d.lastRun, d.stateDirCopied = last, last.MarkerCtime != 0 && last.MarkerCtime != fileCtime(filepath.Join(cfg.StateDir, statedir.RestoreMarkerFile))
	}
	return d
}

// MarkRestoredOffline marks the box with the state directory dir as restored. The box must not be
// running.
func MarkRestoredOffline(dir string) error {
	return atomicfile.WriteWithBackup(filepath.Join(dir, statedir.LastRunFile), wire.MustMarshal(runRecord{PendingToken: newToken()}))
}

func newToken() string { return strings.ToLower(rand.Text()[:10]) }

// RestoreToken returns a string that changes with each restore. It is empty if there has never been
// a restore. Once the token is committed, all boxes of the circle return the same one.
func (d *Detector) RestoreToken(ctx context.Context) (token string) {
	if token = d.detectRestore(ctx); token == "" {
		_ = d.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is no token
			value, _ := v.SealedValue(tokenValueName)
			token = string(value.Value)
			return nil
		})
	}
	return token
}

// MarkRestored records a keeper's report that the circle's data was restored.
func (d *Detector) MarkRestored(ctx context.Context) error {
	d.mu.Lock()
	d.lastRun.PendingToken = newToken()
	err := d.saveRunRecord()
	d.mu.Unlock()
	return cmp.Or(err, d.commitPendingToken(ctx))
}

// Run commits detected restores and keeps the state file current until ctx is done. It always
// returns nil.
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
			if !d.stateDirCopied { // otherwise the next start must still detect the copy
				d.saveOrWarn()
			}
			return nil
		}
	}
}

// detectRestore checks for all signs of a restore and returns the token that is waiting to be
// committed, if any.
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

// summarizeDataLoss lists the corrupt files that caused writes to be lost, and counts the repairs
// that lost writes.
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

// commitPendingToken writes a pending token to the circle state.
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

// saveRunRecord writes a new marker file, so that no earlier copy of the marker matches, and then
// writes the state file. The caller must hold mu.
func (d *Detector) saveRunRecord() error {
	marker := filepath.Join(d.cfg.StateDir, statedir.RestoreMarkerFile)
	d.lastSaved = time.Now()
	if err := atomicfile.Replace(marker, []byte(newToken())); err != nil {
		return err
	}
	d.lastRun.MarkerCtime = fileCtime(marker)
	return atomicfile.WriteWithBackup(filepath.Join(d.cfg.StateDir, statedir.LastRunFile), wire.MustMarshal(d.lastRun))
}
