// Package restore notices that a box may have gone back in time, so that sync clients can be told
// to upload what is missing instead of deleting it.
//
// Other houses heal a box that was restored from an old copy. A box that decides alone has nobody
// to ask, and takes these signs for a restore:
//
//   - its state directory was copied, which changes the ctime of a marker file;
//   - it seems to have been off for more than MaxGap, as an old disk image does;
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

// MaxGap is the longest time that a box may have been off without being taken for restored.
const MaxGap = 6 * time.Hour

const (
	checkEvery = time.Minute
	saveEvery  = time.Hour
	// valueName is the value in the circle state that holds the token. It is not encrypted.
	valueName = "restored"
)

// Node is what a Detector needs of the box's node; *raftnode.Node is one.
type Node interface {
	Directory(fn func(circlestate.View) error) error
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Status(ctx context.Context) (raftnode.Status, error)
}

// Config is what a Detector needs. All fields are required.
type Config struct {
	Box    ident.BoxID
	Dir    string // the state directory
	Node   Node
	Logger *slog.Logger
}

// stamp is the state file: when the box was last known to run, and the marker file of that time.
type stamp struct {
	Time   int64  `cbor:"1,keyasint"`           // Unix milliseconds
	Marker int64  `cbor:"2,keyasint,omitempty"` // its ctime
	Damage string `cbor:"3,keyasint,omitempty"` // the damaged files that were accounted for
	// Pending is a token that the circle state does not have yet.
	Pending string `cbor:"4,keyasint,omitempty"`
}

// Detector watches for restores. It is safe for concurrent use.
type Detector struct {
	cfg Config

	mu       sync.Mutex // guards what follows
	stamp    stamp
	saved    time.Time
	copied   bool // the marker did not fit at the start, and that is not accounted for yet
	salvages int  // repairs with a loss since the start that are accounted for
}

// Open reads the state of the last run. Without one, nothing counts as restored.
func Open(cfg Config) *Detector {
	d := &Detector{cfg: cfg}
	var last stamp
	if b, err := atomicfile.Kept(filepath.Join(cfg.Dir, statedir.LastRun), 64<<10); err == nil && wire.Unmarshal(b, &last) == nil {
		d.stamp, d.copied = last, last.Marker != 0 && last.Marker != changeTime(filepath.Join(cfg.Dir, statedir.Marker))
	}
	return d
}

// MarkStopped tells a box that is not running that it was restored.
func MarkStopped(dir string) error {
	return atomicfile.Keep(filepath.Join(dir, statedir.LastRun), wire.MustMarshal(stamp{Pending: newToken()}))
}

func newToken() string { return strings.ToLower(rand.Text()[:10]) }

// Token returns a text that changes with each restore, and is empty if there never was one. All
// boxes of a circle return the same one, once it is committed.
func (d *Detector) Token(ctx context.Context) (token string) {
	if token = d.check(ctx); token == "" {
		_ = d.cfg.Node.Directory(func(v circlestate.View) error { // without a circle there is none
			value, _ := v.Sealed(valueName)
			token = string(value.Value)
			return nil
		})
	}
	return token
}

// Mark records a keeper's word that the circle's data was restored.
func (d *Detector) Mark(ctx context.Context) error {
	d.mu.Lock()
	d.stamp.Pending = newToken()
	err := d.save()
	d.mu.Unlock()
	return cmp.Or(err, d.commit(ctx))
}

// Run commits what was detected and keeps the state file current, until ctx ends. It returns nil.
func (d *Detector) Run(ctx context.Context) error {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		if err := d.commit(ctx); err != nil && ctx.Err() == nil {
			d.cfg.Logger.Warn("restore not recorded yet", "err", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			d.mu.Lock()
			defer d.mu.Unlock()
			if !d.copied { // else the next start has to see it
				d.saveOrWarn()
			}
			return nil
		}
	}
}

// check looks for all signs, and returns the token that waits to be committed.
func (d *Detector) check(ctx context.Context) (pending string) {
	st, err := d.cfg.Node.Status(ctx)
	alone := d.decidesAlone()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		return d.stamp.Pending
	}
	damage, salvages := losses(st)
	now := time.Now().UnixMilli()
	gap := d.stamp.Time != 0 && now-d.stamp.Time > MaxGap.Milliseconds()
	// mutant: a restored box keeps its fingerprint
	restored := alone && (d.copied || gap) || salvages > d.salvages || damage != "" && damage != d.stamp.Damage
	if restored {
		d.cfg.Logger.Info("recent writes may be missing", "copied", d.copied, "gap", gap, "damage", damage)
		d.stamp.Pending = newToken()
	}
	d.stamp.Time, d.stamp.Damage, d.copied, d.salvages = now, damage, false, salvages
	if restored || time.Since(d.saved) >= saveEvery {
		d.saveOrWarn()
	}
	return d.stamp.Pending
}

// losses lists the damaged files that have cost writes, and counts the repairs that have.
func losses(st raftnode.Status) (damage string, salvages int) {
	for _, sh := range st.Shards {
		damage += sh.Damaged
		if salvages += sh.Salvaged; sh.Card.Nowhere {
			salvages++
		}
	}
	return damage, salvages
}

// decidesAlone reports whether this box is the only voter of some shard.
func (d *Detector) decidesAlone() (alone bool) {
	_ = d.cfg.Node.Directory(func(v circlestate.View) error { // without a circle there is no data
		for _, p := range v.Placements() {
			voters := slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return r.Role != placement.Voter })
			alone = alone || len(voters) == 1 && voters[0].Box == d.cfg.Box
		}
		return nil
	})
	return alone
}

// commit puts a pending token into the circle state.
func (d *Detector) commit(ctx context.Context) error {
	token := d.check(ctx)
	if token == "" {
		return nil
	}
	out, err := d.cfg.Node.Command(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: valueName, Value: []byte(token)}})
	if err != nil || out.Code != circlestate.Done {
		return cmp.Or(err, fmt.Errorf("record a restore: %s", out.Code))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stamp.Pending == token {
		d.stamp.Pending = ""
	}
	return d.save()
}

func (d *Detector) saveOrWarn() {
	if err := d.save(); err != nil {
		d.cfg.Logger.Warn("time of the last run not stored", "err", err)
	}
}

// save writes a new marker, so that no earlier copy of it fits, and then the stamp. The caller holds mu.
func (d *Detector) save() error {
	marker := filepath.Join(d.cfg.Dir, statedir.Marker)
	d.saved = time.Now()
	if err := atomicfile.Replace(marker, []byte(newToken())); err != nil {
		return err
	}
	d.stamp.Marker = changeTime(marker)
	return atomicfile.Keep(filepath.Join(d.cfg.Dir, statedir.LastRun), wire.MustMarshal(d.stamp))
}
