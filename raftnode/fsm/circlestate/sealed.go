package circlestate

import (
	"errors"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// Limits on sealed values (named values that the writer has usually encrypted) and on leases.
// Sealed values include the settings of the circle's public DNS name, and certificates with their
// keys. The state machine sees their names, sizes and times, but never their contents. Package
// appliance/account/vault determines who can decrypt them.
const (
	MaxSealedValues        = 1024     // number of values
	MaxSealedTotalSize     = 4 << 20  // total size of all values
	MaxSealedValueSize     = 64 << 10 // size of one value
	MaxLeases              = 256      // held at the same time
	MaxLeaseDurationMillis = 10 * 60 * 1000

	maxSealedNameLen = 255
)

// SealedValue is a stored value whose content is opaque to the state machine.
type SealedValue struct {
	Value []byte `cbor:"1,keyasint,omitempty"`
	// WrittenAt is when the value was written, in Unix milliseconds by the writer's clock.
	WrittenAt int64 `cbor:"2,keyasint,omitempty"`
	// ModifiedAtIndex is the log index of the last change. A conditional update must pass it as IfVersion.
	ModifiedAtIndex uint64 `cbor:"3,keyasint,omitempty"`
}

// Lease is a lock that expires automatically.
type Lease struct {
	HolderID  [16]byte `cbor:"1,keyasint"`
	ExpiresAt int64    `cbor:"2,keyasint"` // Unix milliseconds
}

// PutSealedValue stores a value under a name. The name consists of slash-separated parts made of
// letters, digits and a few symbols. If Conditional is set, the stored version must equal
// IfVersion, where zero means that the value must not exist.
type PutSealedValue struct {
	Name        string `cbor:"1,keyasint"`
	Value       []byte `cbor:"2,keyasint"`
	Conditional bool   `cbor:"3,keyasint,omitempty"`
	IfVersion   uint64 `cbor:"4,keyasint,omitempty"`
	// IsReencrypted says that only the encryption of the value changes, which a merge does not count
	// as a change. It requires ThreeWayMergeMinFormatLevel.
	IsReencrypted bool `cbor:"5,keyasint,omitempty"`
}

// DropSealedValue deletes the value with the given name and all values below that name. It is not an
// error if there are none.
type DropSealedValue struct {
	Name string `cbor:"1,keyasint"`
}

// TakeLease acquires or extends a lease (a named lock that expires), unless another holder has it
// at the time of the command. Duration is in milliseconds, and zero releases the lease. Expiry is
// judged by the proposer's clock, so a box whose clock is ahead can take over another holder's
// lease too early.
type TakeLease struct {
	Name     string   `cbor:"1,keyasint"`
	HolderID [16]byte `cbor:"2,keyasint"`
	Duration int64    `cbor:"3,keyasint,omitempty"`
}

// LeaseHeld means that another holder has the lease.
const LeaseHeld ResultCode = "leased"

// sealedTotals holds the number and total size of the SealedValue records and the number of Lease
// records, so that their limits can be enforced.
type sealedTotals struct {
	ValueCount int   `cbor:"1,keyasint,omitempty"`
	ValueBytes int64 `cbor:"2,keyasint,omitempty"`
	LeaseCount int   `cbor:"3,keyasint,omitempty"`
}

func sealedValueKey(name string) []byte { return textKey(tableSealedValues, name) }
func leaseKey(name string) []byte       { return textKey(tableLeases, name) }

var errInvalidSealedName = errors.New("a name of a sealed value has 1 to 255 of a–z, 0–9, dot, dash, underscore, @ and slash")

// CheckSealedName returns an error unless s is a valid name for a sealed value: slash-separated
// parts, none of which is empty, "." or "..".
func CheckSealedName(s string) error {
	if s == "" || len(s) > maxSealedNameLen || strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_@/") != "" {
		return errInvalidSealedName
	}
	for part := range strings.SplitSeq(s, "/") {
		if part == "" || part == "." || part == ".." {
			return errInvalidSealedName
		}
	}
	return nil
}

func (p *PutSealedValue) check() error {
	if len(p.Value) > MaxSealedValueSize {
		return errOutOfBounds
	}
	return CheckSealedName(p.Name)
}

func (d *DropSealedValue) check() error { return CheckSealedName(d.Name) }

func (l *TakeLease) check() error {
	if l.Duration < 0 || l.Duration > MaxLeaseDurationMillis {
		return errOutOfBounds
	}
	return CheckSealedName(l.Name)
}

// AccountSealedPrefix returns the name prefix of the SealedValue records that belong to an account,
// such as the address to which its alerts are sent. From format level 2 on, those values are
// deleted when the account is removed.
func AccountSealedPrefix(id ident.AccountID) string { return "value/account/" + string(id) }

// SealedValue returns the sealed value with the given name.
func (v View) SealedValue(name string) (SealedValue, bool) {
	var s SealedValue
	ok := v.get(sealedValueKey(name), &s)
	return s, ok
}

// SealedValueNames returns the sorted names of the sealed values that start with below followed by
// a slash. If below is empty, it returns all names.
func (v View) SealedValueNames(below string) (names []string) {
	prefix := []byte{tableSealedValues}
	if below != "" {
		prefix = sealedValueKey(below + "/")
	}
	for key := range v.r.Scan(prefix, nil) {
		names = append(names, string(key[1:]))
	}
	return names
}

// Lease returns the lease with the given name, which may have expired.
func (v View) Lease(name string) (Lease, bool) {
	var l Lease
	ok := v.get(leaseKey(name), &l)
	return l, ok
}

func (t *txn) readSealedTotals() (n sealedTotals) {
	t.get([]byte{tableSealedTotals}, &n)
	return n
}

func (t *txn) putSealedTotals(n sealedTotals) { t.put([]byte{tableSealedTotals}, n) }

func (p *PutSealedValue) apply(t *txn) ResultCode {
	old, known := t.SealedValue(p.Name)
	if p.Conditional && old.ModifiedAtIndex != p.IfVersion {
		return VersionConflict
	}
	n := t.readSealedTotals()
	n.ValueBytes += int64(len(p.Value) - len(old.Value))
	if !known {
		n.ValueCount++
	}
	if n.ValueCount > MaxSealedValues || n.ValueBytes > MaxSealedTotalSize {
		return LimitReached
	}
	t.putSealedTotals(n)
	t.recordSealedWriter(p.Name)
	t.put(sealedValueKey(p.Name), SealedValue{Value: p.Value, WrittenAt: t.cmd.Time, ModifiedAtIndex: t.logIndex})
	return Done
}

func (d *DropSealedValue) apply(t *txn) ResultCode {
	t.dropSealedValues(slices.Concat([]string{d.Name}, t.SealedValueNames(d.Name)))
	return Done
}

// dropSealedValues deletes those of the named values that exist. A command may call it only once,
// because it does not see the totals that it has written.
func (t *txn) dropSealedValues(names []string) {
	n := t.readSealedTotals()
	for _, name := range names {
		old, ok := t.SealedValue(name)
		if !ok {
			continue
		}
		n.ValueCount--
		n.ValueBytes -= int64(len(old.Value))
		t.delete(sealedValueKey(name))
		t.forgetSealedWriters(name)
	}
	t.putSealedTotals(n)
}

func (l *TakeLease) apply(t *txn) ResultCode {
	old, known := t.Lease(l.Name)
	if known && old.HolderID != l.HolderID && old.ExpiresAt > t.cmd.Time {
		return LeaseHeld
	}
	n := t.readSealedTotals()
	switch {
	case l.Duration == 0 && !known:
		return NotFound
	case l.Duration == 0:
		n.LeaseCount--
		t.delete(leaseKey(l.Name))
	default:
		if !known {
			n.LeaseCount++
		}
		if n.LeaseCount > MaxLeases {
			if n.LeaseCount -= t.dropExpiredLeases(); n.LeaseCount > MaxLeases {
				return LimitReached
			}
		}
		t.put(leaseKey(l.Name), Lease{HolderID: l.HolderID, ExpiresAt: t.cmd.Time + l.Duration})
	}
	t.putSealedTotals(n)
	return Done
}

// dropExpiredLeases deletes the expired leases and returns how many there were.
func (t *txn) dropExpiredLeases() (n int) {
	for name, l := range scanTable[Lease](t.View, tableLeases) {
		if l.ExpiresAt <= t.cmd.Time {
			t.delete(leaseKey(string(name)))
			n++
		}
	}
	return n
}
