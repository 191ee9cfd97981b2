// Package image stores the OCI images of hosted services in the circle, and unpacks them. An image
// comes from a registry or from an archive. It is stored for arm64 and amd64, so that any box can
// start the service without the registry.
//
// A store has three kinds of objects. A blob is a layer or a configuration, named by its digest. A
// record lists the blobs of a complete image. A pending record protects the blobs of an image that
// is still being stored from [Prune].
//
// Errors that a user can act on are [*i18n.Error] values.
package image

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"redhen/appliance/feature/services/objects"
)

const (
	// MaxStoredBytes limits an archive, and the layers of all architectures as they are stored.
	MaxStoredBytes = 2 << 30
	// maxUnpackedBytes, maxFiles and maxLayers limit the image of one architecture.
	maxUnpackedBytes = 4 << 30
	maxFiles         = 300_000
	maxLayers        = 128
	// maxJSONBytes limits a manifest, an index and a configuration.
	maxJSONBytes = 1 << 20
	// unusedLifetime is how long Prune keeps an image that nothing names. It exceeds maxPullTime.
	unusedLifetime = 24 * time.Hour

	blobPrefix    = "image/blob/"
	recordPrefix  = "image/record/"
	pendingPrefix = "image/pending/"
)

// Store holds the objects of one service.
type Store = objects.Store

// Options configures [Resolve] and [Receive]. The zero value is valid.
type Options struct {
	// Login is sent to the registry. It is never stored.
	Login Login
	// AllowsLocalRegistry lets the reference name a registry on the home network or on this machine,
	// and lets it use plain HTTP. A registry on the internet can never redirect the box there.
	AllowsLocalRegistry bool
	// HasRoom, if set, reports whether the temporary directory can take that many more bytes.
	HasRoom func(bytes int64) bool
	// MaxBytes lowers [MaxStoredBytes]. The limit on the unpacked size shrinks in proportion.
	MaxBytes int64
	// Layers keeps the layers from a registry for another attempt, which may have another store.
	Layers LayerCache

	isLocal     func(netip.AddrPort) bool // replaces isLocalAddr in tests
	retryDelay  time.Duration             // replaces firstRetryDelay in tests
	outageDelay time.Duration             // replaces defaultOutageDelay in tests
}

func (o Options) maxBytes() int64 {
	if o.MaxBytes > 0 {
		return min(o.MaxBytes, MaxStoredBytes)
	}
	return MaxStoredBytes
}

// Login is a user name and a password or token for a registry.
type Login struct{ Name, Password string }

// Info describes a stored image.
type Info struct {
	// Digest names the image, as "sha256:HEX". For a pulled image it is the registry's digest.
	Digest string
	// Platforms has an entry for "amd64", "arm64" or both.
	Platforms map[string]Platform
}

// Architectures returns the sorted keys of Platforms.
func (i Info) Architectures() []string { return slices.Sorted(maps.Keys(i.Platforms)) }

// Platform describes the image for one architecture. Most fields come from its configuration.
type Platform struct {
	Entrypoint, Cmd, Env      []string
	WorkDir, User, StopSignal string
	// Ports has the TCP ports that the image exposes, and Volumes its data folders. Both are sorted.
	Ports   []int
	Volumes []string
	// UnpackedBytes is an upper estimate of the space that [Layer.Unpack] needs on ext4, and Files of the
	// number of inodes.
	UnpackedBytes, Files int64
}

// record is the stored form of an image, in JSON. Its keys are architectures.
type record map[string]*variant

// variant is the image for one architecture.
type variant struct {
	Platform
	Config v1.Descriptor
	Layers []v1.Descriptor

	diffIDs []v1.Hash // the digests of the uncompressed layers, known while the image is stored
}

func (r record) info(digest string) Info {
	info := Info{Digest: digest, Platforms: map[string]Platform{}}
	for arch, v := range r {
		info.Platforms[arch] = v.Platform
	}
	return info
}

// blobs returns each blob of the image once.
func (r record) blobs() (list []v1.Descriptor) {
	for _, arch := range slices.Sorted(maps.Keys(r)) {
		for _, blob := range append([]v1.Descriptor{r[arch].Config}, r[arch].Layers...) {
			if !slices.ContainsFunc(list, func(d v1.Descriptor) bool { return d.Digest == blob.Digest }) {
				list = append(list, blob)
			}
		}
	}
	return list
}

func blobName(digest v1.Hash) string { return blobPrefix + digest.Hex }

func recordName(digest string) string { return recordPrefix + strings.TrimPrefix(digest, "sha256:") }

func (r record) write(ctx context.Context, store Store, name string) error {
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return store.Put(ctx, name, bytes.NewReader(content), nil)
}

func readRecord(ctx context.Context, store Store, name string) (r record, err error) {
	content, err := store.Open(ctx, name)
	if err == nil {
		defer content.Close()
		err = json.NewDecoder(content).Decode(&r)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return r, nil
}

// Load describes a stored image. The error matches [io/fs.ErrNotExist] if the store lacks it.
func Load(ctx context.Context, store Store, digest string) (Info, error) {
	r, err := readRecord(ctx, store, recordName(digest))
	return r.info(digest), err
}

// Prune deletes the images whose digests are not in keep, and the remains of failed pulls. It spares
// whatever was stored in the last day, because another box may be about to use it.
func Prune(ctx context.Context, store Store, keep []string) error {
	// The names of blobs sort first, so a blob is never seen without the record that was written
	// before it.
	unusedBlobs := map[string]bool{}
	var unusedRecords, usedRecords []string
	for e, err := range store.List(ctx, "image/", "") {
		if err != nil {
			return err
		}
		switch {
		case strings.HasPrefix(e.Name, blobPrefix):
			unusedBlobs[e.Name] = true
		case time.Since(e.ModTime) < unusedLifetime || slices.ContainsFunc(keep, func(d string) bool { return recordName(d) == e.Name }):
			usedRecords = append(usedRecords, e.Name)
		default:
			unusedRecords = append(unusedRecords, e.Name)
		}
	}
	for _, name := range usedRecords {
		r, err := readRecord(ctx, store, name)
		if err != nil {
			return err
		}
		for _, blob := range r.blobs() {
			delete(unusedBlobs, blobName(blob.Digest))
		}
	}
	return store.Delete(ctx, append(unusedRecords, slices.Sorted(maps.Keys(unusedBlobs))...)...)
}
