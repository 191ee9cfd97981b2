package image

import (
	"cmp"
	"context"
	"crypto/sha256"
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

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"redhen/appliance/i18n"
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

// source is a registry or an archive.
type source interface {
	// open returns the unverified content of a blob or a manifest. The error matches
	// [fs.ErrNotExist] if an archive lacks it.
	open(ctx context.Context, d v1.Descriptor) (io.ReadCloser, error)
}

// manifest has the fields of both an index and an image manifest.
type manifest struct {
	Manifests []v1.Descriptor
	Config    v1.Descriptor
	Layers    []v1.Descriptor
}

// copier copies one image from a source to a store.
type copier struct {
	Options
	source source
	store  Store

	image         record
	otherSystems  []string // the platforms in the source that no box can run
	manifestsRead int
	isAmbiguous   bool // the source has two different images for one architecture
}

func isSupported(p v1.Platform) bool {
	return p.OS == "linux" && (p.Architecture == "amd64" || p.Architecture == "arm64")
}

// addManifest adds the images that an index or an image manifest describes.
func (c *copier) addManifest(ctx context.Context, m manifest) error {
	if m.Manifests == nil {
		return c.addImage(ctx, m)
	}
	// An index may also have builds for newer processors, such as amd64/v3. The baseline sorts first.
	variantOf := func(d v1.Descriptor) string { return cmp.Or(d.Platform, &v1.Platform{}).Variant }
	slices.SortStableFunc(m.Manifests, func(a, b v1.Descriptor) int { return cmp.Compare(variantOf(a), variantOf(b)) })
	for _, d := range m.Manifests {
		if p := d.Platform; p != nil && !isSupported(*p) {
			c.addOtherSystem(*p)
			continue
		} else if p != nil && p.Variant != "" && c.image[p.Architecture] != nil && variantOf(m.Manifests[0]) != p.Variant {
			continue
		}
		if c.manifestsRead++; c.manifestsRead > maxManifests {
			return errSeveralImages
		}
		var child manifest
		err := c.readJSON(ctx, d, &child)
		if err == nil {
			err = c.addManifest(ctx, child)
		}
		// "docker save" writes the whole index, but only the platforms that were pulled.
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (c *copier) addOtherSystem(p v1.Platform) {
	name := fmt.Sprintf("%.16s/%.16s", p.OS, p.Architecture)
	if p.OS != "" && p.OS != "unknown" && len(c.otherSystems) < 8 && !slices.Contains(c.otherSystems, name) {
		c.otherSystems = append(c.otherSystems, name)
	}
}

func (c *copier) addImage(ctx context.Context, m manifest) error {
	var file v1.ConfigFile
	if err := c.readJSON(ctx, m.Config, &file); err != nil {
		return err
	}
	if p := (v1.Platform{OS: file.OS, Architecture: file.Architecture}); !isSupported(p) {
		c.addOtherSystem(p)
		return nil
	}
	if first := c.image[file.Architecture]; first != nil {
		c.isAmbiguous = c.isAmbiguous || first.Config.Digest != m.Config.Digest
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
	c.image[file.Architecture] = v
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

func (c *copier) readJSON(ctx context.Context, d v1.Descriptor, into any) error {
	if d.Size > maxJSONBytes || d.Digest.Algorithm != "sha256" {
		return damaged(errors.New("invalid descriptor"))
	}
	r, err := c.source.open(ctx, d)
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

// save stores the images that were added, under the given digest.
func (c *copier) save(ctx context.Context, digest string) (Info, error) {
	total, err := c.check(digest)
	if err != nil {
		return Info{}, err
	}
	if err := c.image.write(ctx, c.store, pendingPrefix+strings.TrimPrefix(digest, "sha256:")); err != nil {
		return Info{}, err
	}
	if err := c.copyBlobs(ctx, total); err != nil {
		return Info{}, err
	}
	for _, v := range c.image {
		if err := v.measure(ctx, c.store, c.maxBytes()*(maxUnpackedBytes/MaxStoredBytes)); err != nil {
			return Info{}, err
		}
	}
	return c.image.info(digest), c.image.write(ctx, c.store, recordName(digest))
}

// check returns the total size of the blobs, or the reason why the image is not to be stored.
func (c *copier) check(digest string) (total int64, err error) {
	if len(c.image) == 0 && len(c.otherSystems) > 0 {
		return 0, i18n.Refusal("image-processor", "image.processor", "systems", strings.Join(c.otherSystems, ", "))
	} else if len(c.image) == 0 {
		return 0, damaged(errors.New("no image found"))
	}
	for _, blob := range c.image.blobs() {
		if blob.Size < 0 || blob.Digest.Algorithm != "sha256" {
			return 0, damaged(errors.New("invalid descriptor"))
		} else if blob.Size > c.maxBytes()-total {
			return 0, tooLarge(c.maxBytes())
		}
		total += blob.Size
	}
	if c.Check != nil {
		err = c.Check(c.image.info(digest))
	}
	return total, err
}

// copyBlobs copies the blobs that the store lacks.
func (c *copier) copyBlobs(ctx context.Context, total int64) error {
	isStored := map[string]bool{}
	for e, err := range c.store.List(ctx, blobPrefix, "") {
		if err != nil {
			return err
		}
		isStored[e.Name] = true
	}
	var done int64
	report := func(n int64) {
		if done += n; c.Progress != nil {
			c.Progress(done, total)
		}
	}
	for _, blob := range c.image.blobs() {
		if isStored[blobName(blob.Digest)] {
			report(blob.Size)
		} else if err := c.copyBlob(ctx, blob, report); err != nil {
			return err
		}
	}
	return nil
}

func (c *copier) copyBlob(ctx context.Context, blob v1.Descriptor, report func(int64)) error {
	r, err := c.source.open(ctx, blob)
	if err != nil {
		return damaged(err)
	}
	defer r.Close()
	v := newVerifier(r, blob)
	v.report = report
	err = c.store.Put(ctx, blobName(blob.Digest), v, nil)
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
	return &verifier{content: io.LimitedReader{R: r, N: d.Size + 1}, want: d.Digest, hash: sha256.New()}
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
	h := sha256.New()
	h.Write(content)
	return digestOf(h)
}
