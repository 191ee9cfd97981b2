// Package restore detects that a box may have been rolled back to an older state. Sync clients can
// then be told to upload the missing files instead of deleting them.
//
// If a box is restored from an old copy, the other houses bring it up to date. A box that is the
// only Raft voter of a shard (a replicated set of data) has no peer to ask. The package treats
// these signs as evidence of a restore:
//
//   - The state directory of such a box was copied, which changes the ctime of a marker file.
//   - Such a box appears to have been off for longer than [DowntimeThreshold], as an old disk image
//     would.
//   - Corruption has destroyed a part of the box's log or state.
//   - The box's keeper reports a restore.
//
// A false alarm costs little. One sync run brings back the files that were deleted since the
// previous run, and users have to resume the apps and the sharing of photos that are paused.
package restore

import (
	"cmp"
	"context"
	"errors"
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

// DowntimeThreshold is the longest time that a box may be off without being treated as restored.
const DowntimeThreshold = 6 * time.Hour

const (
	restoreCheckInterval  = time.Minute
	runRecordSaveInterval = time.Hour
	// restoreTokenStateKey names the value in the circle state that holds the restore token, a
	// random string that changes each time a box is restored from an old copy. The value is not
	// encrypted.
	restoreTokenStateKey = "restored"
)

// RaftNode is the part of the box's node that a [Detector] needs. [raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Status(ctx context.Context) (raftnode.Status, error)
}

// Config configures a [Detector]. All fields are required.
type Config struct {
	Box      ident.BoxID
	StateDir string
	RaftNode RaftNode
	Logger   *slog.Logger
}

// lastRunRecord is the content of the file that a [Detector] keeps across restarts. It records when
// the box was last known to be running, which reveals a long downtime, and the ctime of a marker
// file at that time, which reveals that the state directory was copied.
type lastRunRecord struct {
	LastRunningAt       int64  `cbor:"1,keyasint"` // in Unix milliseconds
	MarkerCtime         int64  `cbor:"2,keyasint,omitempty"`
	HandledCorruptFiles string `cbor:"3,keyasint,omitempty"` // names of the corrupt files that have already been counted as a restore
	// PendingRestoreToken is the random string that was generated when this box was found to be
	// restored from an old copy. It is kept here until it is committed to the circle state.
	PendingRestoreToken string `cbor:"4,keyasint,omitempty"`
}

// Detector detects that this box's data was rolled back to an older state, as by a restore from a
// backup. It is safe for concurrent use.
type Detector struct {
	cfg Config

	mu                      sync.Mutex // guards the fields below
	lastRun                 lastRunRecord
	lastSavedAt             time.Time
	stateDirCopied          bool                              // the marker file's ctime showed a copy at startup; cleared by detectRestore
	handledLossyRepairCount int                               // number of repairs that lost writes and were already counted as a restore
	isJustUpdated           bool                              // an earlier release wrote the marker file, and earlierEras is not known yet
	earlierEras             map[ident.ShardID]ident.ReplicaID // as in the marker file; the map is never changed
}

// Open returns a Detector that is initialized from the state file of the previous run. If there is
// no such file, the box does not count as restored from an old copy.
func Open(cfg Config) *Detector {
	d := &Detector{cfg: cfg}
	var last lastRunRecord
	if b, err := atomicfile.ReadWithBackup(filepath.Join(cfg.StateDir, statedir.LastRunTimeFile), 64<<10); err == nil && wire.Unmarshal(b, &last) == nil {
		d.lastRun, d.stateDirCopied = last, last.MarkerCtime != 0 && last.MarkerCtime != fileCtime(d.markerPath())
	}
	d.readMarker()
	return d
}

// MarkRestoredOffline records that the box with the state directory dir was restored from an old
// copy. The box must not be running.
func MarkRestoredOffline(dir string) error {
	return atomicfile.WriteWithBackup(filepath.Join(dir, statedir.LastRunTimeFile), wire.MustMarshal(lastRunRecord{PendingRestoreToken: newRestoreToken(restoredSuffix)}))
}

// MarkRestored records a keeper's report that the circle's data was restored from an old copy.
func (d *Detector) MarkRestored(ctx context.Context) error {
	d.mu.Lock()
	d.lastRun.PendingRestoreToken = newRestoreToken(restoredSuffix)
	err := d.saveRunRecord()
	d.mu.Unlock()
	return cmp.Or(err, d.commitPendingToken(ctx))
}

// Run checks periodically whether this box was restored from an old copy, and records any such
// restore in the circle state. It also keeps saving the time at which the box was last running. It
// returns nil when ctx is done.
func (d *Detector) Run(ctx context.Context) error {
	tick := time.NewTicker(restoreCheckInterval)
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
			if !d.stateDirCopied { // saving would erase the evidence that the state directory was copied
				d.saveOrWarn()
			}
			return nil
		}
	}
}

// detectRestore checks for signs that this box was rolled back to an older state, and generates a
// new random restore token if it finds any. It returns the token that has not been committed to the
// circle state yet, or "" if there is none.
func (d *Detector) detectRestore(ctx context.Context) (pending string) {
	st, err := d.cfg.RaftNode.Status(ctx)
	soleVoter, viewErr := d.isSoleVoter()
	last := circlestate.Read(d.cfg.RaftNode, committedRecord)
	eras := circlestate.Read(d.cfg.RaftNode, currentEras)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil || viewErr != nil { // the signs of a restore are kept for the next check
		return d.lastRun.PendingRestoreToken
	}
	d.noteUpdate(eras)
	damage, salvages := summarizeDataLoss(st)
	now := time.Now().UnixMilli()
	gap := d.lastRun.LastRunningAt != 0 && now-d.lastRun.LastRunningAt > DowntimeThreshold.Milliseconds()
	hasNewCorruptFiles := damage != "" && damage != d.lastRun.HandledCorruptFiles
	isNewlyDamaged := salvages > d.handledLossyRepairCount || hasNewCorruptFiles
	// mutant: keep the data fingerprint after a box is restored
	restored := soleVoter && (d.stateDirCopied || gap) || isNewlyDamaged
	if restored {
		d.cfg.Logger.Info("recent writes may be missing", "copied", d.stateDirCopied, "gap", gap, "damage", damage)
		if d.stateDirCopied || isNewlyDamaged {
			d.lastRun.PendingRestoreToken = newRestoreToken(restoredSuffix)
		} else {
			d.lastRun.PendingRestoreToken = d.newDowntimeToken(last)
		}
	}
	d.lastRun.LastRunningAt, d.lastRun.HandledCorruptFiles, d.stateDirCopied, d.handledLossyRepairCount = now, damage, false, salvages
	if restored || time.Since(d.lastSavedAt) >= runRecordSaveInterval {
		d.saveOrWarn()
	}
	return d.lastRun.PendingRestoreToken
}

// summarizeDataLoss summarizes the writes that this box has lost across all shards. The result
// damage is the concatenated names of the corrupt files that were quarantined, and salvages is the
// number of repairs that lost writes.
func summarizeDataLoss(st raftnode.Status) (damage string, salvages int) {
	for _, sh := range st.Shards {
		damage += sh.QuarantinedJournalName
		if salvages += sh.LossyLogRepairCount; sh.DiskRollback.Unrecoverable {
			salvages++
		}
	}
	return damage, salvages
}

// isSoleVoter reports whether this box is the only Raft voter of some shard. No other box could
// bring such a shard up to date after a restore from an old copy.
func (d *Detector) isSoleVoter() (bool, error) {
	return circlestate.ReadChecked(d.cfg.RaftNode, func(v circlestate.View) bool {
		for _, p := range v.Placements() {
			voters := slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return r.Role != placement.Voter })
			if len(voters) == 1 && voters[0].Box == d.cfg.Box {
				return true
			}
		}
		return false
	})
}

// commitPendingToken checks whether this box was restored from an old copy. If a restore has not
// been recorded yet, it writes the random token that identifies the restore to the circle state,
// where all boxes see it.
func (d *Detector) commitPendingToken(ctx context.Context) error {
	token := d.detectRestore(ctx)
	if token == "" {
		return nil
	}
	// The sync apps' protection does not wait for the pause. The token stays pending until both are done.
	if err := errors.Join(d.pauseLibraries(ctx, token), d.putToken(ctx, token)); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lastRun.PendingRestoreToken == token {
		d.lastRun.PendingRestoreToken = ""
	}
	return d.saveRunRecord()
}

// putToken writes a restore token to the circle state, unless that has it already.
func (d *Detector) putToken(ctx context.Context, token string) error {
	if circlestate.Read(d.cfg.RaftNode, committedRecord).Token == token {
		return nil
	}
	out, err := d.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{
		Time:           circlestate.Read(d.cfg.RaftNode, restoreTime),
		PutSealedValue: &circlestate.PutSealedValue{Name: restoreTokenStateKey, Value: []byte(token)},
	})
	if err != nil || out.Code != circlestate.Done {
		return cmp.Or(err, fmt.Errorf("record a restore: %s", out.Code))
	}
	return nil
}

func (d *Detector) saveOrWarn() {
	if err := d.saveRunRecord(); err != nil {
		d.cfg.Logger.Warn("time of the last run not stored", "err", err)
	}
}

// saveRunRecord saves d.lastRun to disk. It first rewrites the marker file and stores the new ctime
// in that record. A marker file from any earlier copy of the state directory then has a different
// ctime, which reveals a restore. The caller must hold mu.
func (d *Detector) saveRunRecord() error {
	d.lastSavedAt = time.Now()
	if err := d.writeMarker(); err != nil {
		return err
	}
	d.lastRun.MarkerCtime = fileCtime(d.markerPath())
	return atomicfile.WriteWithBackup(filepath.Join(d.cfg.StateDir, statedir.LastRunTimeFile), wire.MustMarshal(d.lastRun))
}

// pauseLibraries pauses "Share all photos" if token stands for a restore, and not just for a long
// downtime. A sync app would otherwise share the folders that were left out of Photos in the lost writes.
func (d *Detector) pauseLibraries(ctx context.Context, token string) error {
	if !strings.HasSuffix(token, restoredSuffix) {
		return nil
	}
	commands, err := circlestate.ReadChecked(d.cfg.RaftNode, circlestate.View.PauseLibraryCommands)
	if err != nil {
		return err
	}
	var errs []error
	for _, pause := range commands {
		out, err := d.cfg.RaftNode.ProposeCommand(ctx, pause)
		if err != nil || out.Code != circlestate.Done {
			errs = append(errs, cmp.Or(err, fmt.Errorf("pause shared photos: %s", out.Code)))
		}
	}
	return errors.Join(errs...)
}
