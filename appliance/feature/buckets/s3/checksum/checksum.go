// Package checksum implements the checksum algorithms of S3's x-amz-checksum-* headers.
package checksum

import (
	"crypto/md5"
	"crypto/sha1"
	"encoding/binary"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"strings"

	"redhen/provision/fastsha256"
)

// HeaderPrefix precedes the algorithm's name in the header that carries a checksum.
const HeaderPrefix = "x-amz-checksum-"

// Algorithm is the name of a checksum algorithm as S3 spells it. The zero value means none.
type Algorithm string

// The supported algorithms.
const (
	CRC32     Algorithm = "CRC32"
	CRC32C    Algorithm = "CRC32C"
	CRC64NVME Algorithm = "CRC64NVME"
	MD5       Algorithm = "MD5"
	SHA1      Algorithm = "SHA1"
	SHA256    Algorithm = "SHA256"
)

// nvmePolynomial is the polynomial of CRC-64/NVME, in the reversed notation of hash/crc64.
const nvmePolynomial = 0x9a6c9329ac4bc9b5

// New returns a new hash, or nil if the algorithm is not supported.
func (a Algorithm) New() hash.Hash {
	switch a {
	case CRC32:
		return crc32.NewIEEE()
	case CRC32C:
		return crc32.New(crc32.MakeTable(crc32.Castagnoli))
	case CRC64NVME:
		return crc64.New(crc64.MakeTable(nvmePolynomial))
	case MD5:
		return md5.New()
	case SHA1:
		return sha1.New()
	case SHA256:
		return fastsha256.New()
	}
	return nil
}

// Header returns the lower-case name of the header that carries a checksum of this algorithm.
func (a Algorithm) Header() string { return HeaderPrefix + strings.ToLower(string(a)) }

// IsCRC reports whether the algorithm supports [Algorithm.Combine].
func (a Algorithm) IsCRC() bool { return a.polynomial().bits != 0 }

// Combine returns the CRC of two concatenated byte strings, given their big-endian CRCs and the
// length of the second. A nil CRC stands for the empty string. The algorithm must be a CRC.
//
// Appending n bytes multiplies the first CRC by x^(8n) modulo the polynomial. Combine computes that
// power by repeated squaring.
func (a Algorithm) Combine(first, second []byte, secondLen int64) []byte {
	p := a.polynomial()
	crc, power := toInteger(first), uint64(1)<<(p.bits-1-8)
	for n := secondLen; n > 0; n >>= 1 {
		if n&1 != 0 {
			crc = p.multiply(crc, power)
		}
		power = p.multiply(power, power)
	}
	return binary.BigEndian.AppendUint64(nil, crc^toInteger(second))[8-p.bits/8:]
}

// polynomial is the generator of a CRC. The highest of its bits is the coefficient of x^0.
type polynomial struct {
	coefficients uint64
	bits         int
}

func (a Algorithm) polynomial() polynomial {
	switch a {
	case CRC32:
		return polynomial{crc32.IEEE, 32}
	case CRC32C:
		return polynomial{crc32.Castagnoli, 32}
	case CRC64NVME:
		return polynomial{nvmePolynomial, 64}
	}
	return polynomial{}
}

// multiply returns a times b modulo p, over GF(2).
func (p polynomial) multiply(a, b uint64) (product uint64) {
	for i := p.bits - 1; i >= 0; i-- {
		product ^= (a >> i & 1) * b
		b = b>>1 ^ (b&1)*p.coefficients
	}
	return product
}

func toInteger(bigEndian []byte) (n uint64) {
	for _, b := range bigEndian {
		n = n<<8 | uint64(b)
	}
	return n
}
