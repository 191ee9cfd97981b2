// Package dhtrecord encodes the records in which two boxes tell each other their public addresses
// through the Mainline DHT. Only those two boxes can locate, read or write the records. The package
// does no I/O.
//
// The two boxes share a secret. HKDF-SHA256 derives two keys from it for each direction: an Ed25519
// key under which the DHT stores the record (BEP 44), and an XChaCha20-Poly1305 key that encrypts
// it. Every record has the same size.
package dhtrecord

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net/netip"

	"golang.org/x/crypto/chacha20poly1305"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
)

const (
	// Size is the length in bytes of every sealed record.
	Size = 256
	// MaxAddrs is the number of addresses that fit into a record.
	MaxAddrs = 8

	version       = 1
	plaintextSize = Size - chacha20poly1305.NonceSizeX - chacha20poly1305.Overhead
)

// ErrInvalid indicates that a value is not a record from the other box.
var ErrInvalid = errors.New("dhtrecord: invalid record")

// Record is what a box tells one other box that it cannot reach.
type Record struct {
	Box   ident.BoxID
	Addrs []netip.AddrPort // public addresses, best first; they are only hints

	// Challenge is a random number that the writer keeps while it looks for the reader. Response
	// is the reader's challenge as the writer last saw it. A reader that finds its own challenge
	// knows, without any clock, that the record was written during its search.
	Challenge, Response uint64

	Router Router
}

// Router describes the router in front of the box that wrote a record.
type Router struct {
	ListenPort    uint16
	PortMapStatus uint8 // a portmap.Status
	IsSymmetric   bool
	IsCarrierNAT  bool
}

// plaintext is the fixed layout of a record, in big-endian byte order. Zeros pad it to
// plaintextSize. Readers ignore the padding, so a later release may use it within version 1.
type plaintext struct {
	Version             uint8
	BoxKey              [ed25519.PublicKeySize]byte
	Challenge, Response uint64
	Router              Router
	Addrs               [MaxAddrs]struct {
		IP   [16]byte
		Port uint16 // 0 marks an unused entry
	}
}

// Seal encrypts r for the other box. It drops the addresses after the first [MaxAddrs].
func (k Keys) Seal(r Record) []byte {
	p := plaintext{Version: version, Challenge: r.Challenge, Response: r.Response, Router: r.Router}
	copy(p.BoxKey[:], r.Box.PublicKey())
	for i, a := range r.Addrs[:min(len(r.Addrs), MaxAddrs)] {
		p.Addrs[i].IP, p.Addrs[i].Port = a.Addr().As16(), a.Port()
	}
	padded := make([]byte, plaintextSize)
	if _, err := binary.Encode(padded, binary.BigEndian, p); err != nil {
		panic(err) // the layout has a fixed size that fits
	}
	nonce := make([]byte, chacha20poly1305.NonceSizeX, Size)
	rand.Read(nonce) // never fails
	return k.own.cipher.Seal(nonce, nonce, padded, nil)
}

// Open decrypts a record that the other box has sealed. It drops addresses that are not public,
// because the holder of a ticket must not make a box dial its own home network.
func (k Keys) Open(sealed []byte) (Record, error) {
	if len(sealed) != Size {
		return Record{}, ErrInvalid
	}
	padded, err := k.peer.cipher.Open(nil, sealed[:chacha20poly1305.NonceSizeX], sealed[chacha20poly1305.NonceSizeX:], nil)
	if err != nil {
		return Record{}, ErrInvalid
	}
	return decode(padded)
}

func decode(padded []byte) (Record, error) {
	var p plaintext
	if _, err := binary.Decode(padded, binary.BigEndian, &p); err != nil || p.Version != version {
		return Record{}, ErrInvalid
	}
	r := Record{Box: ident.BoxIDFromPublicKey(p.BoxKey[:]), Challenge: p.Challenge, Response: p.Response, Router: p.Router}
	for _, a := range p.Addrs {
		if ip := netip.AddrFrom16(a.IP).Unmap(); a.Port != 0 && netaddr.IsPublic(ip) {
			r.Addrs = append(r.Addrs, netip.AddrPortFrom(ip, a.Port))
		}
	}
	return r, nil
}
