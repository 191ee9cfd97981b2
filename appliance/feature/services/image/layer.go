package image

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/zstd"

	"redhen/appliance/i18n"
	"redhen/provision/fastsha256"
)

const (
	// maxZstdWindow limits the memory of the decompressor. Image builders use at most 32 MiB.
	maxZstdWindow = 32 << 20
	// blockBytes is the block size of ext4, and inodeBytes the size of an inode and a directory entry.
	blockBytes, inodeBytes = 4096, 512
)

var errTooManyFiles = i18n.Refusal("image-too-large", "image.too-many-files")

// decompress recognizes gzip and zstd by their first bytes, and passes anything else through. It also
// returns the media type of a layer with that compression. Reading more than limit bytes fails with
// [*http.MaxBytesError].
func decompress(r io.Reader, limit int64) (io.ReadCloser, types.MediaType, error) {
	buffered := bufio.NewReaderSize(r, 64<<10)
	switch magic, _ := buffered.Peek(4); { // a read error recurs at the next read
	case bytes.HasPrefix(magic, []byte{0x1f, 0x8b}):
		stream, err := gzip.NewReader(buffered)
		return http.MaxBytesReader(nil, stream, limit), types.OCILayer, err
	case bytes.Equal(magic, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		stream, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxZstdWindow))
		return http.MaxBytesReader(nil, stream.IOReadCloser(), limit), types.OCILayerZStd, err
	}
	return http.MaxBytesReader(nil, io.NopCloser(buffered), limit), types.OCIUncompressedLayer, nil
}

// readLayer passes the uncompressed content of a stored layer to read, and verifies the layer. If the
// store fails, its error takes precedence over that of read.
func readLayer(ctx context.Context, store Store, layer *v1.Descriptor, limit int64, read func(io.Reader) error) error {
	blob, err := store.Open(ctx, blobName(layer.Digest))
	if err != nil {
		return fmt.Errorf("open layer %s: %w", layer.Digest, err)
	}
	defer blob.Close()
	verified := newVerifier(blob, *layer)
	stream, mediaType, err := decompress(verified, limit)
	if err != nil {
		err = damaged(err)
	} else {
		defer stream.Close()
		layer.MediaType = mediaType
		err = read(stream)
	}
	if verified.failure != nil {
		return verified.failure
	}
	return err
}

// measure reads all layers, so that an image that cannot be unpacked within the limits is refused at
// once. It sets UnpackedBytes, Files and the media types of the layers.
func (v *variant) measure(ctx context.Context, store Store, limit int64) error {
	for i := range v.Layers {
		err := readLayer(ctx, store, &v.Layers[i], limit-v.UnpackedBytes, func(r io.Reader) error {
			hash := fastsha256.New()
			err := v.measureLayer(ctx, io.TeeReader(r, hash), limit)
			if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
				return tooLarge(limit)
			} else if err != nil || digestOf(hash) != v.diffIDs[i] {
				return damaged(err)
			}
			return nil
		})
		if err != nil {
			return cmp.Or(ctx.Err(), err)
		}
	}
	return nil
}

func (p *Platform) measureLayer(ctx context.Context, r io.Reader, limit int64) error {
	entries, previous := tar.NewReader(r), "/"
	for ctx.Err() == nil {
		h, err := entries.Next()
		if err == io.EOF {
			_, err = io.Copy(io.Discard, r) // the padding belongs to the digest
			return err
		} else if err != nil {
			return err
		} else if err := checkEntry(h); err != nil {
			return err
		}
		// An entry also creates the parent folders that the previous entry did not have. Long names
		// count as several files, because umoci keeps all names of a layer in memory.
		name := path.Join("/", h.Name)
		files := 1 + int64(len(name)/256)
		for dir := path.Dir(name); dir != "/" && !strings.HasPrefix(previous+"/", dir+"/"); dir = path.Dir(dir) {
			files++
		}
		previous = name
		p.Files += files
		p.UnpackedBytes += files*(blockBytes+inodeBytes) + min(max(h.Size, 0), limit)
		if p.Files > maxFiles {
			return errTooManyFiles
		} else if p.UnpackedBytes > limit {
			return tooLarge(limit)
		}
	}
	return ctx.Err()
}

// checkEntry refuses entries that no image builder writes. umoci would apply a whiteout for ".." to
// the parent of the root.
func checkEntry(h *tar.Header) error {
	if base := path.Base(path.Clean(h.Name)); base == ".wh.." || base == ".wh..." || len(h.Name) > 4096 {
		return fmt.Errorf("invalid name %.80q in a layer", h.Name)
	}
	return nil
}
