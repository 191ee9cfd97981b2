//go:build bench && linux

package arm64bench

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/chacha20poly1305"

	"redhen/appliance/media/downscale"
	"redhen/appliance/media/phototest"
	"redhen/appliance/media/resample"
	"redhen/raftnode/storage/chunk"
)

// dataSize is the number of bytes that a workload processes if its unit is perByte.
const dataSize = 16 * chunk.MaxSize

// unit is the unit in which a count is printed.
type unit struct {
	name    string
	divisor float64
}

var (
	perByte  = unit{"per byte", dataSize}
	millions = unit{"million", 1e6}
)

// workload is one row of the results.
type workload struct {
	name string
	unit unit
	run  func(*testing.T) // runs under QEMU, and calls measure once
	// startPeer starts the other end of a connection in this process, and returns the socket for run.
	// It is nil for a workload without a connection.
	startPeer     func(*testing.T) *os.File
	needsPhotos   bool    // run reads the files of writeSamplePhotos
	isAccelerated bool    // a Pi 5 must use its crypto extensions
	limit         float64 // if not zero, a higher count means that a Pi 4 has taken a slower path
}

func workloads() []workload {
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	// Package photolib requests these sizes.
	jpegGrid := resample.Size{Width: 1280, Height: 320}
	heicGrid := resample.Size{Width: 1280, Height: 256}
	screen := resample.Size{Width: 1600, Height: 1600}
	return []workload{
		{name: "chunk_hash", unit: perByte, run: eachChunk(func(b []byte) { chunk.Sum(b) }), isAccelerated: true, limit: 32},
		{name: "go_sha256", unit: perByte, run: eachChunk(func(b []byte) { sha256.Sum256(b) }), isAccelerated: true},
		{name: "sha1", unit: perByte, run: eachChunk(func(b []byte) { sha1.Sum(b) }), isAccelerated: true},
		{name: "md5", unit: perByte, run: eachChunk(func(b []byte) { md5.Sum(b) })},
		{name: "crc32c", unit: perByte, run: eachChunk(func(b []byte) { crc32.Checksum(b, castagnoli) }), limit: 1},
		{name: "crc32", unit: perByte, run: eachChunk(func(b []byte) { crc32.ChecksumIEEE(b) }), limit: 1},
		{name: "chacha20_poly1305", unit: perByte, run: sealWithChaCha, limit: 12},
		{name: "aes_gcm", unit: perByte, run: sealWithAES, isAccelerated: true},
		{name: "tls_accepted", unit: perByte, run: sendTLS, startPeer: startTLSClient, isAccelerated: true, limit: 12},
		{name: "quic_accepted", unit: perByte, run: sendQUIC(acceptQUIC), startPeer: startQUICPeer(dialQUIC), isAccelerated: true, limit: 50},
		{name: "quic_dialed", unit: perByte, run: sendQUIC(dialQUIC), startPeer: startQUICPeer(acceptQUIC), isAccelerated: true, limit: 50},
		{name: "password_hash", unit: millions, run: hashPassword},
		{name: "jpeg_thumbnail", unit: millions, run: scale("photo.jpeg", jpegGrid), needsPhotos: true},
		{name: "jpeg_full_screen", unit: millions, run: scale("photo.jpeg", screen), needsPhotos: true},
		{name: "heic_thumbnail", unit: millions, run: scale("photo.heic", heicGrid), needsPhotos: true},
		{name: "heic_full_screen", unit: millions, run: scale("photo.heic", screen), needsPhotos: true},
	}
}

func (w workload) count(t *testing.T, e emulator, p processor) count {
	if w.startPeer == nil {
		return e.count(t, p, w.name, nil)
	}
	socket := w.startPeer(t)
	defer socket.Close()
	return e.count(t, p, w.name, socket)
}

// eachChunk returns a workload that passes dataSize bytes to process, one chunk at a time. The chunk
// has spare capacity for an authentication tag.
func eachChunk(process func([]byte)) func(*testing.T) {
	return func(*testing.T) {
		b := make([]byte, chunk.MaxSize, 2*chunk.MaxSize)
		measure(func() {
			for range dataSize / len(b) {
				process(b)
			}
		})
	}
}

// sealWithChaCha encrypts as backups do. Noise uses the same code with a shorter nonce.
func sealWithChaCha(t *testing.T) {
	aead, err := chacha20poly1305.NewX(make([]byte, chacha20poly1305.KeySize))
	must(t, err)
	seal(t, aead)
}

func sealWithAES(t *testing.T) {
	block, err := aes.NewCipher(make([]byte, 16))
	must(t, err)
	aead, err := cipher.NewGCM(block)
	must(t, err)
	seal(t, aead)
}

func seal(t *testing.T, aead cipher.AEAD) {
	nonce := make([]byte, aead.NonceSize())
	eachChunk(func(b []byte) { aead.Seal(b[:0], nonce, b, nil) })(t)
}

// hashPassword uses the default cost of package account, which is too large to compile here.
func hashPassword(*testing.T) {
	const passes, memoryKiB, threads = 2, 19 << 10, 1
	measure(func() { argon2.IDKey([]byte("password"), make([]byte, 16), passes, memoryKiB, threads, 32) })
}

// scale returns a workload that scales a sample photo.
func scale(name string, size resample.Size) func(*testing.T) {
	return func(t *testing.T) {
		photo, err := os.ReadFile(name)
		must(t, err)
		file := io.NewSectionReader(bytes.NewReader(photo), 0, int64(len(photo)))
		measure(func() { _, err = downscale.Thumbnail(file, size) })
		must(t, err)
	}
}

// writeSamplePhotos writes the two photos of 12 megapixels that the Viewer benchmark also uses,
// unless they exist.
func writeSamplePhotos(t *testing.T, e emulator) {
	if _, err := os.Stat(e.path("photo.heic")); err == nil {
		return
	}
	noise := phototest.Photo{Width: 1008, Height: 756, WithNoise: true}.JPEG()
	must(t, os.WriteFile(e.path("noise.jpeg"), noise, 0o600))
	run(t, exec.Command("vips", "resize", e.path("noise.jpeg"), e.path("photo.jpeg[Q=89,strip]"), "4"))
	run(t, exec.Command("heif-enc", "-q", "45", "-p", "preset=ultrafast", "-t", "320", "-o", e.path("photo.heic"), e.path("photo.jpeg")))
}
