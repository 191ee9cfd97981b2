package circlestate

import (
	"errors"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// What the circle keeps sealed: settings of its public name, certificates and their
// keys. The directory sees names, sizes and times, never what is in them; who can
// open them is appliance/account/vault's matter.
const (
	MaxSealedValues    = 1024     // values kept
	MaxSealedTotalSize = 4 << 20  // of all values
	MaxSealedValueSize = 64 << 10 // of one
	MaxLeases          = 256      // held at once
	MaxLeaseDuration   = 10 * 60 * 1000

	maxSealedNameLen = 255
)

// SealedValue is one value.
type SealedValue struct {
	Value []byte `cbor:"1,keyasint,omitempty"`
	// Time is when it was put, Unix milliseconds by the putter's clock.
	Time int64 `cbor:"2,keyasint,omitempty"`
	// Version is the log index of the last change: the If of the next one.
	Version uint64 `cbor:"3,keyasint,omitempty"`
}

// Lease is a lock that ends by itself.
type Lease struct {
	Holder    [16]byte `cbor:"1,keyasint"`
	ExpiresAt int64    `cbor:"2,keyasint"` // Unix milliseconds
}

// PutSealed puts a value under a name: parts of a–z, 0–9 and some signs, with
// slashes between them. With Only, the version there must be If; zero: there is none.
type PutSealed struct {
	Name        string `cbor:"1,keyasint"`
	Value       []byte `cbor:"2,keyasint"`
	Conditional bool   `cbor:"3,keyasint,omitempty"`
	IfVersion   uint64 `cbor:"4,keyasint,omitempty"`
}

// DropSealed removes the value of that name, and all below it. It is no error when
// there is none.
type DropSealed struct {
	Name string `cbor:"1,keyasint"`
}

// TakeLease takes a lease, or makes one's own longer, when nobody else holds it at
// the time of the command. For is in milliseconds; zero gives it back. The clocks of
// the boxes decide: one that is ahead takes a lease earlier by so much.
type TakeLease struct {
	Name     string   `cbor:"1,keyasint"`
	Holder   [16]byte `cbor:"2,keyasint"`
	Duration int64    `cbor:"3,keyasint,omitempty"`
}

// LeaseHeld: another holds the lease.
const LeaseHeld ResultCode = "leased"

// sealedTotals counts what the table holds.
type sealedTotals struct {
	Values int   `cbor:"1,keyasint,omitempty"`
	Bytes  int64 `cbor:"2,keyasint,omitempty"`
	Leases int   `cbor:"3,keyasint,omitempty"`
}

func sealedKey(name string) []byte { return textKey(tableSealedValues, name) }
func leaseKey(name string) []byte  { return textKey(tableLeases, name) }

var errInvalidSealedName = errors.New("a name of a sealed value has 1 to 255 of a–z, 0–9, dot, dash, underscore, @ and slash")

// CheckSealedName wants parts that are not empty, "." or "..", with slashes between them.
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

func (p *PutSealed) check() error {
	if len(p.Value) > MaxSealedValueSize {
		return errOutOfBounds
	}
	return CheckSealedName(p.Name)
}

func (d *DropSealed) check() error { return CheckSealedName(d.Name) }

func (l *TakeLease) check() error {
	if l.Duration < 0 || l.Duration > MaxLeaseDuration {
		return errOutOfBounds
	}
	return CheckSealedName(l.Name)
}

// AccountSealedPrefix is the name below which an account's sealed values lie, such as where to tell
// them of trouble. From level 2 on they go when the account is removed.
func AccountSealedPrefix(id ident.AccountID) string { return "value/account/" + string(id) }

// SealedValue returns the value of that name.
func (v View) SealedValue(name string) (SealedValue, bool) {
	var s SealedValue
	ok := v.get(sealedKey(name), &s)
	return s, ok
}

// SealedNames returns the names below a prefix of whole parts, all for "", in order.
func (v View) SealedNames(below string) (names []string) {
	prefix := []byte{tableSealedValues}
	if below != "" {
		prefix = sealedKey(below + "/")
	}
	for key := range v.r.Scan(prefix, nil) {
		names = append(names, string(key[1:]))
	}
	return names
}

// Lease returns who holds a lease, or held it last.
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

func (p *PutSealed) apply(t *txn) ResultCode {
	old, known := t.SealedValue(p.Name)
	if p.Conditional && old.Version != p.IfVersion {
		return VersionConflict
	}
	n := t.readSealedTotals()
	n.Bytes += int64(len(p.Value) - len(old.Value))
	if !known {
		n.Values++
	}
	if n.Values > MaxSealedValues || n.Bytes > MaxSealedTotalSize {
		return LimitReached
	}
	t.putSealedTotals(n)
	t.put(sealedKey(p.Name), SealedValue{Value: p.Value, Time: t.cmd.Time, Version: t.index})
	return Done
}

func (d *DropSealed) apply(t *txn) ResultCode {
	n := t.readSealedTotals()
	for _, name := range slices.Concat([]string{d.Name}, t.SealedNames(d.Name)) {
		old, ok := t.SealedValue(name)
		if !ok {
			continue
		}
		n.Values--
		n.Bytes -= int64(len(old.Value))
		t.delete(sealedKey(name))
	}
	t.putSealedTotals(n)
	return Done
}

func (l *TakeLease) apply(t *txn) ResultCode {
	old, known := t.Lease(l.Name)
	if known && old.Holder != l.Holder && old.ExpiresAt > t.cmd.Time {
		return LeaseHeld
	}
	n := t.readSealedTotals()
	switch {
	case l.Duration == 0 && !known:
		return NotFound
	case l.Duration == 0:
		n.Leases--
		t.delete(leaseKey(l.Name))
	default:
		if !known {
			n.Leases++
		}
		if n.Leases > MaxLeases {
			if n.Leases -= t.dropExpiredLeases(); n.Leases > MaxLeases {
				return LimitReached
			}
		}
		t.put(leaseKey(l.Name), Lease{Holder: l.Holder, ExpiresAt: t.cmd.Time + l.Duration})
	}
	t.putSealedTotals(n)
	return Done
}

// dropExpiredLeases removes the leases that nobody holds any more, and returns how many.
func (t *txn) dropExpiredLeases() (n int) {
	for name, l := range scanTable[Lease](t.View, tableLeases) {
		if l.ExpiresAt <= t.cmd.Time {
			t.delete(leaseKey(string(name)))
			n++
		}
	}
	return n
}
