package rebuild

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/kv"
)

// CircleDamage describes what damage to the index or the circle state has cost. It is zero without any.
type CircleDamage struct {
	// SkippedTime is the time of the chosen backup, if its index is lost and another one is restored.
	SkippedTime time.Time `json:"skipped_time,omitzero"`
	// SkippedNumber and UsedNumber are the numbers of these two backups.
	SkippedNumber uint64 `json:"skipped_number,omitempty"`
	UsedNumber    uint64 `json:"used_number,omitempty"`
	// AccountsTime is the time of the other backup that has supplied the accounts and settings.
	AccountsTime time.Time `json:"accounts_time,omitzero"`
	// AreAccountsDamaged means that no backup had all accounts and settings.
	AreAccountsDamaged bool `json:"accounts_damaged,omitempty"`
	// DamagedAccounts names accounts and spaces that have lost their password or settings.
	DamagedAccounts []string `json:"damaged_accounts,omitempty"`
}

// IsZero reports whether there is no damage.
func (d CircleDamage) IsZero() bool {
	return d.SkippedTime.IsZero() && d.AccountsTime.IsZero() && !d.AreAccountsDamaged
}

// NoteSkipped records that used stands in for the chosen backup, unless they are the same.
func (d *CircleDamage) NoteSkipped(chosen, used format.Snapshot) {
	if slices.Equal(chosen.Index, used.Index) {
		return
	}
	d.SkippedTime = chosen.Time
	d.SkippedNumber = chosen.Sequence
	d.UsedNumber = used.Sequence
}

// readState reads the circle state. If that is damaged, it prefers the whole state of another date to
// a mixture, because the records of a circle state depend on each other.
func (c *Circle) readState(ctx context.Context, lists *Lists) error {
	err := c.readWholeState(ctx, lists.Reader, otherDate{lists.Snapshot, lists.Index})
	if !format.IsLost(err) {
		return err
	}
	if err := lists.findOtherDates(ctx); err != nil {
		return err
	}
	for _, other := range lists.others {
		if other.FormatLevel < c.Snapshot.FormatLevel { // the spaces must not be ahead of the circle
			continue
		}
		if err := c.readWholeState(ctx, lists.Reader, other); !format.IsLost(err) {
			c.Damage.AccountsTime = other.Time
			return err
		}
	}
	return c.repairState(ctx, lists)
}

func (c *Circle) readWholeState(ctx context.Context, reader *format.Reader, from otherDate) error {
	c.layer = kv.NewLayer(kv.EmptyReader{})
	err := reader.Records(ctx, from.index.Circle, func(key, value []byte) error {
		c.layer.Put(key, value)
		return nil
	})
	if err != nil {
		return err
	}
	return c.adoptState(from.Snapshot)
}

// adoptState reads the position of the state in c.layer, and the keys of the snapshot that it is from.
func (c *Circle) adoptState(from format.Snapshot) (err error) {
	c.position, err = confstate.TakeCopyPosition(c.layer)
	if err != nil || json.Unmarshal(from.Restore, &c.material) != nil {
		return errOtherDate
	}
	return nil
}

// repairState makes a circle state of the records that are left. That fails if the roster is among
// the lost ones.
func (c *Circle) repairState(ctx context.Context, lists *Lists) error {
	c.layer = kv.NewLayer(kv.EmptyReader{})
	err := lists.salvage(ctx, ident.CircleShard, func(key, value []byte, _ time.Time) error {
		c.layer.Put(key, value)
		return nil
	})
	if err == nil {
		err = c.adoptState(c.Snapshot)
	}
	if err != nil {
		return err
	}
	sender := Sender(c.Snapshot)
	if sender == "" || c.position.Index == 0 {
		return errOtherDate
	}
	held := map[ident.ShardID]ident.ReplicaID{}
	for id := range c.index.Spaces {
		held[id] = recovery.FirstReplicaID
	}
	c.Damage.AreAccountsDamaged = true
	c.Damage.DamagedAccounts, err = c.fsm.Repair(c.layer, c.position.Index, sender, held)
	if err != nil {
		return errOtherDate
	}
	return nil
}
