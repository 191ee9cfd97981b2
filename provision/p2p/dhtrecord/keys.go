package dhtrecord

import (
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"math/big"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"

	"redhen/provision/ident"
)

// Keys holds one box's keys for exchanging records with one other box.
type Keys struct{ own, peer directionKeys }

// directionKeys are the keys for the records that one of the two boxes writes.
type directionKeys struct {
	signer ed25519.PrivateKey
	cipher cipher.AEAD
}

// WriteKey returns the key under which this box stores its record.
func (k Keys) WriteKey() ed25519.PrivateKey { return k.own.signer }

// ReadKey returns the key under which the other box stores its record.
func (k Keys) ReadKey() ed25519.PublicKey { return k.peer.signer.Public().(ed25519.PublicKey) }

// ForInviter returns the keys of the box that issued the ticket with the given proof key.
func ForInviter(proofKey [32]byte) Keys { return deriveKeys(proofKey[:], "inviter", "joiner") }

// ForJoiner returns the keys of the box that holds the ticket with the given proof key.
func ForJoiner(proofKey [32]byte) Keys { return deriveKeys(proofKey[:], "joiner", "inviter") }

// ForMember returns the keys for a box whose ID is known. The secret is the X25519 key agreement of
// the two boxes' Ed25519 keys, so nothing has to be distributed.
func ForMember(own ident.Key, peer ident.BoxID) (Keys, error) {
	scalar := sha512.Sum512(own.Seed()) // RFC 8032, section 5.1.5
	private, err := ecdh.X25519().NewPrivateKey(scalar[:32])
	if err != nil {
		return Keys{}, fmt.Errorf("convert box key: %w", err)
	}
	public, err := toX25519(peer.PublicKey())
	if err != nil {
		return Keys{}, fmt.Errorf("convert key of box %s: %w", peer.Short(), err)
	}
	secret, err := private.ECDH(public)
	if err != nil {
		return Keys{}, fmt.Errorf("agree on a key with box %s: %w", peer.Short(), err)
	}
	return deriveKeys(secret, string(own.BoxID()), string(peer)), nil
}

// toX25519 converts a public key with the map u = (1+y)/(1-y) of RFC 7748, section 4.1. The key is
// public, so the arithmetic need not run in constant time.
func toX25519(key ed25519.PublicKey) (*ecdh.PublicKey, error) {
	one := big.NewInt(1)
	prime := new(big.Int).Sub(new(big.Int).Lsh(one, 255), big.NewInt(19))
	bigEndian := slices.Clone(key)
	slices.Reverse(bigEndian)
	y := new(big.Int).SetBytes(bigEndian)
	y.SetBit(y, 255, 0) // the sign of x
	u := new(big.Int).ModInverse(new(big.Int).Sub(one, y), prime)
	if u == nil || len(key) != ed25519.PublicKeySize {
		return nil, ident.ErrInvalidBoxID
	}
	littleEndian := u.Mul(u, y.Add(y, one)).Mod(u, prime).FillBytes(make([]byte, 32))
	slices.Reverse(littleEndian)
	return ecdh.X25519().NewPublicKey(littleEndian)
}

func deriveKeys(secret []byte, own, peer string) Keys {
	return Keys{deriveDirection(secret, own, peer), deriveDirection(secret, peer, own)}
}

func deriveDirection(secret []byte, writer, reader string) directionKeys {
	info := "redhen dht record 1\x00" + writer + "\x00" + reader
	keys, err := hkdf.Key(sha256.New, secret, nil, info, ed25519.SeedSize+chacha20poly1305.KeySize)
	if err != nil {
		panic(err) // the length is within the limit
	}
	aead, err := chacha20poly1305.NewX(keys[ed25519.SeedSize:])
	if err != nil {
		panic(err) // the key has the right size
	}
	return directionKeys{ed25519.NewKeyFromSeed(keys[:ed25519.SeedSize]), aead}
}
