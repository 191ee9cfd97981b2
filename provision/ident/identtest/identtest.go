// Package identtest provides fixed keys for tests.
package identtest

import (
	"bytes"

	"redhen/provision/ident"
)

// Key returns the private key whose seed repeats the byte n.
func Key[N int | byte](n N) ident.Key {
	key, _ := ident.KeyFromSeed(bytes.Repeat([]byte{byte(n)}, 32)) // the length is valid
	return key
}
