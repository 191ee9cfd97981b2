package kv

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime"
	"runtime/debug"
)

// checksumSize is the size of the checksum that follows each stored value. bbolt does not checksum
// its data, so each value is followed by the CRC-32C of its key and value, in little-endian order.
const checksumSize = 4

var crc32cTable = crc32.MakeTable(crc32.Castagnoli)

func recordChecksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, crc32cTable), crc32cTable, value)
}

// withChecksum returns a copy of value followed by the checksum of key and value.
func withChecksum(key, value []byte) []byte {
	b := append(make([]byte, 0, len(value)+checksumSize), value...)
	return binary.LittleEndian.AppendUint32(b, recordChecksum(key, value))
}

// stripChecksum verifies the checksum of a stored value and returns the value without it. It
// returns false if the checksum is wrong.
func stripChecksum(key, stored []byte) ([]byte, bool) {
	n := len(stored) - checksumSize
	if n < 0 || binary.LittleEndian.Uint32(stored[n:]) != recordChecksum(key, stored[:n]) {
		return nil, false
	}
	return stored[:n:n], true
}

// corruptionPanic is the panic value with which readers report a corrupt file.
type corruptionPanic struct{ reason string }

// panicCorrupt panics with a corruptionPanic, which recoverReadPanics turns into [ErrDamaged].
func panicCorrupt(format string, args ...any) { panic(corruptionPanic{fmt.Sprintf(format, args...)}) }

// scanAbortedPanic is the panic value that ends a long scan after [Store.AbortLongScans].
type scanAbortedPanic struct{}

// invalidRecordPanic is the panic value for a record that is invalid although the disk stored it
// correctly. Every copy of the state has the same record.
type invalidRecordPanic struct{ reason string }

// errInvalidRecord wraps [ErrDamaged] for an invalid record that every replica has, so that a repair would not help.
var errInvalidRecord = fmt.Errorf("%w", ErrDamaged)

// PanicInvalidRecord aborts the enclosing [Store.View] or [Store.Apply] call with [ErrDamaged]. It
// is for a record that has a valid checksum but cannot be decoded.
func PanicInvalidRecord(format string, args ...any) {
	panic(invalidRecordPanic{fmt.Sprintf(format, args...)})
}

// recoverBoltPanics runs fn, which should contain only calls into bbolt. It turns every panic,
// including memory faults in the mapped file, into [ErrDamaged].
func recoverBoltPanics(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	return fn()
}

// recoverReadPanics runs fn, which may contain a caller's code. It turns this package's panic
// values and memory faults in the mapped file into errors. Other panics propagate.
func recoverReadPanics(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch r := recover().(type) {
		case nil:
		case scanAbortedPanic:
			err = ErrClosed
		case invalidRecordPanic:
			err = fmt.Errorf("%w: %s", errInvalidRecord, r.reason)
		case corruptionPanic:
			err = fmt.Errorf("%w: %s", ErrDamaged, r.reason)
		case interface {
			runtime.Error
			Addr() uintptr // a fault outside the nil page (see debug.SetPanicOnFault)
		}:
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		default:
			panic(r)
		}
	}()
	return fn()
}
