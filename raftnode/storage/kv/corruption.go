package kv

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime"
	"runtime/debug"
)

// bbolt has no checksum over data, so each value carries one: CRC-32C of key and
// value, behind the value, little-endian.
const checksumSize = 4

var crc32cTable = crc32.MakeTable(crc32.Castagnoli)

func recordChecksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, crc32cTable), crc32cTable, value)
}

func withChecksum(key, value []byte) []byte {
	b := append(make([]byte, 0, len(value)+checksumSize), value...)
	return binary.LittleEndian.AppendUint32(b, recordChecksum(key, value))
}

func stripChecksum(key, stored []byte) ([]byte, bool) {
	n := len(stored) - checksumSize
	if n < 0 || binary.LittleEndian.Uint32(stored[n:]) != recordChecksum(key, stored[:n]) {
		return nil, false
	}
	return stored[:n:n], true
}

type corruptionPanic struct{ reason string }

func panicCorrupt(format string, args ...any) { panic(corruptionPanic{fmt.Sprintf(format, args...)}) }

// scanAbortedPanic ends a long scan after AbortLongScans.
type scanAbortedPanic struct{}

// invalidRecordPanic is damage that the disk is not to blame for: every copy has it.
type invalidRecordPanic struct{ reason string }

var errInvalidRecord = fmt.Errorf("%w", ErrDamaged)

// PanicInvalidRecord ends the View or Apply that it is called in with ErrDamaged. It is for a
// record that has the right checksum and cannot be read all the same.
func PanicInvalidRecord(format string, args ...any) {
	panic(invalidRecordPanic{fmt.Sprintf(format, args...)})
}

// recoverBoltPanics runs fn, which is all bbolt's, and turns its panics and the faults of its
// mapped file into ErrDamaged.
func recoverBoltPanics(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	return fn()
}

// recoverReadPanics runs fn, a caller's, and turns damage and faults of the mapped file
// into ErrDamaged. Other panics go on.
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
			Addr() uintptr // a fault beyond the nil page (debug.SetPanicOnFault)
		}:
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		default:
			panic(r)
		}
	}()
	return fn()
}
