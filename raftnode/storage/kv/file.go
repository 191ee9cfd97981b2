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
const sealSize = 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

func seal(key, value []byte) []byte {
	b := append(make([]byte, 0, len(value)+sealSize), value...)
	return binary.LittleEndian.AppendUint32(b, checksum(key, value))
}

func unseal(key, stored []byte) ([]byte, bool) {
	n := len(stored) - sealSize
	if n < 0 || binary.LittleEndian.Uint32(stored[n:]) != checksum(key, stored[:n]) {
		return nil, false
	}
	return stored[:n:n], true
}

type damage struct{ why string }

func rotten(format string, args ...any) { panic(damage{fmt.Sprintf(format, args...)}) }

// cutShort ends a long scan after EndWalks.
type cutShort struct{}

// nonsense is damage that the disk is not to blame for: every copy has it.
type nonsense struct{ why string }

var errNonsense = fmt.Errorf("%w", ErrDamaged)

// Damaged ends the View or Apply that it is called in with ErrDamaged. It is for a
// record that has the right checksum and cannot be read all the same.
func Damaged(format string, args ...any) { panic(nonsense{fmt.Sprintf(format, args...)}) }

// guard runs fn, which is all bbolt's, and turns its panics and the faults of its
// mapped file into ErrDamaged.
func guard(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
	}()
	return fn()
}

// guardFaults runs fn, a caller's, and turns damage and faults of the mapped file
// into ErrDamaged. Other panics go on.
func guardFaults(fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch r := recover().(type) {
		case nil:
		case cutShort:
			err = ErrClosed
		case nonsense:
			err = fmt.Errorf("%w: %s", errNonsense, r.why)
		case damage:
			err = fmt.Errorf("%w: %s", ErrDamaged, r.why)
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
