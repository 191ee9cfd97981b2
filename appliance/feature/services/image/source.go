package image

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"redhen/appliance/i18n"
	"redhen/provision/fastsha256"
)

// maxManifests limits the manifests and indexes that are read for one image.
const maxManifests = 32

var errSeveralImages = i18n.Refusal("image-ambiguous", "image.several")

func damaged(cause error) error {
	if _, isExplained := errors.AsType[*i18n.Error](cause); isExplained {
		return cause
	}
	return &i18n.Error{Key: "image.damaged", StableCode: "image-damaged", Cause: cause}
}

func tooLarge(limit int64) error {
	return i18n.Refusal("image-too-large", "image.too-large", "size", fmt.Sprint(limit>>20, " MiB"))
}

// origin is a registry or an archive.
type origin interface {
	// open returns the unverified content of a blob or a manifest. The error matches
	// [fs.ErrNotExist] if an archive lacks it.
	open(ctx context.Context, d v1.Descriptor) (io.ReadCloser, error)
	io.Closer
}

// manifest has the fields of both an index and an image manifest.
type manifest struct {
	Manifests []v1.Descriptor
	Config    v1.Descriptor
	Layers    []v1.Descriptor
}

// Source is an image that has been found in a registry or an archive, but is not stored yet. The
// caller must close it.
type Source struct {
	origin
	maxBytes    int64
	layers      LayerCache
	outageDelay time.Duration // zero means defaultOutageDelay

	digest        string
	totalBytes    int64 // of all blobs
	image         record
	otherSystems  []string // the platforms in the source that no box can run
	manifestsRead int
	isAmbiguous   bool // the source has two different images for one architecture
}

func isSupported(p v1.Platform) bool {
	return p.OS == "linux" && (p.Architecture == "amd64" || p.Architecture == "arm64")
}

// addManifest adds the images that an index or an image manifest describes.
func (s *Source) addManifest(ctx context.Context, m manifest) error {
	if m.Manifests == nil {
		return s.addImage(ctx, m)
	}
	// An index may also have builds for newer processors, such as amd64/v3. The baseline sorts first.
	variantOf := func(d v1.Descriptor) string { return cmp.Or(d.Platform, &v1.Platform{}).Variant }
	slices.SortStableFunc(m.Manifests, func(a, b v1.Descriptor) int { return cmp.Compare(variantOf(a), variantOf(b)) })
	for _, d := range m.Manifests {
		if p := d.Platform; p != nil && !isSupported(*p) {
			s.addOtherSystem(*p)
			continue
		} else if p != nil && p.Variant != "" && s.image[p.Architecture] != nil && variantOf(m.Manifests[0]) != p.Variant {
			continue
		}
		if s.manifestsRead++; s.manifestsRead > maxManifests {
			return errSeveralImages
		}
		var child manifest
		err := s.readJSON(ctx, d, &child)
		if err == nil {
			err = s.addManifest(ctx, child)
		}
		// "docker save" writes the whole index, but only the platforms that were pulled.
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (s *Source) addOtherSystem(p v1.Platform) {
	name := fmt.Sprintf("%.16s/%.16s", p.OS, p.Architecture)
	if p.OS != "" && p.OS != "unknown" && len(s.otherSystems) < 8 && !slices.Contains(s.otherSystems, name) {
		s.otherSystems = append(s.otherSystems, name)
	}
}

func (s *Source) addImage(ctx context.Context, m manifest) error {
	var file v1.ConfigFile
	if err := s.readJSON(ctx, m.Config, &file); err != nil {
		return err
	}
	if p := (v1.Platform{OS: file.OS, Architecture: file.Architecture}); !isSupported(p) {
		s.addOtherSystem(p)
		return nil
	}
	if first := s.image[file.Architecture]; first != nil {
		s.isAmbiguous = s.isAmbiguous || first.Config.Digest != m.Config.Digest
		return nil
	}
	if len(m.Layers) > maxLayers {
		return errTooManyFiles
	} else if len(m.Layers) != len(file.RootFS.DiffIDs) {
		return damaged(errors.New("the configuration lists other layers than the manifest"))
	}
	// The other fields of a descriptor are dropped. URLs, in particular, are never followed.
	v := &variant{Platform: platformOf(file.Config), Config: v1.Descriptor{Digest: m.Config.Digest, Size: m.Config.Size}, diffIDs: file.RootFS.DiffIDs}
	for _, d := range m.Layers {
		v.Layers = append(v.Layers, v1.Descriptor{Digest: d.Digest, Size: d.Size})
	}
	s.image[file.Architecture] = v
	return nil
}

func platformOf(c v1.Config) Platform {
	p := Platform{
		Entrypoint: c.Entrypoint, Cmd: c.Cmd, Env: c.Env, WorkDir: c.WorkingDir, User: c.User,
		StopSignal: c.StopSignal, Volumes: slices.Sorted(maps.Keys(c.Volumes)),
	}
	for name := range c.ExposedPorts {
		if port, err := strconv.ParseUint(strings.TrimSuffix(name, "/tcp"), 10, 16); err == nil && port > 0 {
			p.Ports = append(p.Ports, int(port))
		}
	}
	slices.Sort(p.Ports)
	return p
}

func (s *Source) readJSON(ctx context.Context, d v1.Descriptor, into any) error {
	if d.Size > maxJSONBytes || d.Digest.Algorithm != "sha256" {
		return damaged(errors.New("invalid descriptor"))
	}
	r, err := s.open(ctx, d)
	if err != nil {
		return err
	}
	defer r.Close()
	content, err := io.ReadAll(newVerifier(r, d))
	if err == nil {
		err = json.Unmarshal(content, into)
	}
	if err != nil {
		return damaged(err)
	}
	return nil
}

// finish names the images that were added, or returns the reason why they cannot be stored.
func (s *Source) finish(digest string) error {
	if len(s.image) == 0 && len(s.otherSystems) > 0 {
		return i18n.Refusal("image-processor", "image.processor", "systems", strings.Join(s.otherSystems, ", "))
	} else if len(s.image) == 0 {
		return damaged(errors.New("no image found"))
	}
	s.digest = digest
	for _, blob := range s.image.blobs() {
		if blob.Size < 0 || blob.Digest.Algorithm != "sha256" {
			return damaged(errors.New("invalid descriptor"))
		} else if blob.Size > s.maxBytes-s.totalBytes {
			return tooLarge(s.maxBytes)
		}
		s.totalBytes += blob.Size
	}
	return nil
}

// Info describes the image. UnpackedBytes and Files are zero until Save has succeeded.
func (s *Source) Info() Info { return s.image.info(s.digest) }

// Progress describes a call of [Source.Save] that has not returned yet.
type Progress struct {
	DoneBytes, TotalBytes int64
	// IsWaiting says that the registry or the other houses cannot be reached at the moment.
	IsWaiting bool
}

// Save copies the image to a store, except for the layers that the store has. It may be called once,
// and progress may be nil. It waits for a registry or a store that cannot be reached, until six hours
// have passed in all. After a failure, the complete layers stay for the next attempt until [Prune]
// deletes them.
func (s *Source) Save(ctx context.Context, store Store, progress func(Progress)) error {
	ctx, cancel := context.WithTimeout(ctx, maxPullTime)
	defer cancel()
	o := outageWaiter{delay: cmp.Or(s.outageDelay, defaultOutageDelay), total: s.totalBytes, progress: progress}
	pendingName := pendingPrefix + strings.TrimPrefix(s.digest, "sha256:")
	if err := o.repeat(ctx, func() error { return s.image.write(ctx, store, pendingName) }); err != nil {
		return err
	}
	if err := o.repeat(ctx, func() error { return s.copyBlobs(ctx, store, &o) }); err != nil {
		return err
	}
	for _, v := range s.image {
		if err := v.measure(ctx, store, s.maxBytes*(maxUnpackedBytes/MaxStoredBytes)); err != nil {
			return err
		}
	}
	return o.repeat(ctx, func() error { return s.image.write(ctx, store, recordName(s.digest)) })
}

func (s *Source) copyBlobs(ctx context.Context, store Store, o *outageWaiter) error {
	isStored := map[string]bool{}
	for e, err := range store.List(ctx, blobPrefix, "") {
		if err != nil {
			return err
		}
		isStored[e.Name] = true
	}
	missing := slices.DeleteFunc(s.image.blobs(), func(blob v1.Descriptor) bool { return isStored[blobName(blob.Digest)] })
	o.done = s.totalBytes
	for _, blob := range missing {
		o.done -= blob.Size
	}
	for _, blob := range missing {
		if err := s.copyBlob(ctx, store, blob, o.advance); err != nil {
			return err
		}
	}
	o.advance(0) // the store may have had everything
	return nil
}

// copyBlob prefers the layer cache to the origin, and adds what it downloads to the cache.
func (s *Source) copyBlob(ctx context.Context, store Store, blob v1.Descriptor, report func(int64)) error {
	if cached := s.layers.open(blob); cached != nil {
		defer cached.Close()
		return putBlob(ctx, store, blob, cached, report)
	}
	r, err := s.open(ctx, blob)
	if err != nil {
		return cmp.Or(ctx.Err(), damaged(err))
	}
	defer r.Close()
	download := s.layers.create(blob, s.totalBytes)
	defer download.discard()
	if err := putBlob(ctx, store, blob, io.TeeReader(r, download), report); err != nil {
		return err
	}
	download.keep()
	return nil
}

func putBlob(ctx context.Context, store Store, blob v1.Descriptor, content io.Reader, report func(int64)) error {
	v := newVerifier(content, blob)
	v.report = report
	err := store.Put(ctx, blobName(blob.Digest), v, nil)
	return cmp.Or(v.failure, err)
}

// verifier reads a blob, and returns an error instead of [io.EOF] unless the content has the size and
// the digest of its descriptor.
type verifier struct {
	content io.LimitedReader // allows one byte more than expected
	want    v1.Hash
	hash    hash.Hash
	report  func(n int64) // may be nil
	failure error         // the first error other than io.EOF
}

func newVerifier(r io.Reader, d v1.Descriptor) *verifier {
	return &verifier{content: io.LimitedReader{R: r, N: d.Size + 1}, want: d.Digest, hash: fastsha256.New()}
}

func (v *verifier) Read(p []byte) (int, error) {
	n, err := v.content.Read(p)
	v.hash.Write(p[:n])
	if v.report != nil {
		v.report(int64(n))
	}
	if err == io.EOF && (v.content.N != 1 || digestOf(v.hash) != v.want) {
		err = damaged(fmt.Errorf("content does not match %s", v.want))
	}
	if err != io.EOF {
		v.failure = cmp.Or(v.failure, err)
	}
	return n, err
}

func digestOf(h hash.Hash) v1.Hash {
	return v1.Hash{Algorithm: "sha256", Hex: hex.EncodeToString(h.Sum(nil))}
}

func digestOfBytes(content []byte) v1.Hash {
	h := fastsha256.New()
	h.Write(content)
	return digestOf(h)
}
