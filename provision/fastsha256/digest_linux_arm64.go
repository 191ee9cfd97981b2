package fastsha256

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"golang.org/x/sys/cpu"
)

const blockSize = sha256.BlockSize

// initialState is the hash value before the first block (FIPS 180-4, section 5.3.3).
var initialState = [8]uint32{
	0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
}

// roundConstants has the constant of each round (FIPS 180-4, section 4.2.2).
var roundConstants = [64]uint32{
	0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
	0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
	0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
	0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
	0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
	0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
	0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
	0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
}

// compress updates state with one block of the message. It uses only general-purpose instructions.
//
//go:noescape
func compress(state *[8]uint32, block *[blockSize]byte, constants *[64]uint32)

func sum256(data []byte) [Size]byte {
	if cpu.ARM64.HasSHA2 {
		return sha256.Sum256(data)
	}
	d := digest{state: initialState}
	d.Write(data)
	return d.finish()
}

func newHash() hash.Hash {
	if cpu.ARM64.HasSHA2 {
		return sha256.New()
	}
	return &digest{state: initialState}
}

// digest implements [hash.Hash] with [compress].
type digest struct {
	state   [8]uint32
	length  uint64          // the number of bytes written
	partial [blockSize]byte // begins with the last length%blockSize bytes, which state lacks
}

func (d *digest) Size() int      { return Size }
func (d *digest) BlockSize() int { return blockSize }
func (d *digest) Reset()         { *d = digest{state: initialState} }

func (d *digest) Write(data []byte) (int, error) {
	written := len(data)
	buffered := int(d.length % blockSize)
	d.length += uint64(written)
	if buffered > 0 {
		n := copy(d.partial[buffered:], data)
		if buffered+n < blockSize {
			return written, nil
		}
		compress(&d.state, &d.partial, &roundConstants)
		data = data[n:]
	}
	for len(data) >= blockSize {
		compress(&d.state, (*[blockSize]byte)(data), &roundConstants)
		data = data[blockSize:]
	}
	copy(d.partial[:], data)
	return written, nil
}

func (d *digest) Sum(prefix []byte) []byte {
	clone := *d // the caller may continue to write
	sum := clone.finish()
	return append(prefix, sum[:]...)
}

// finish pads the message (FIPS 180-4, section 5.1.1) and returns its hash.
func (d *digest) finish() (sum [Size]byte) {
	const lengthSize = 8
	padding := [blockSize + lengthSize]byte{0x80}
	lengthOffset := blockSize - (d.length+lengthSize)%blockSize
	binary.BigEndian.PutUint64(padding[lengthOffset:], d.length*8)
	d.Write(padding[:lengthOffset+lengthSize])
	for i, word := range d.state {
		binary.BigEndian.PutUint32(sum[4*i:], word)
	}
	return sum
}
