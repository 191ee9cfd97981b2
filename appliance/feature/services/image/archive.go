package image

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"redhen/appliance/i18n"
	"redhen/provision/fastsha256"
	"redhen/provision/statedir"
)

// maxArchiveEntries limits the files and folders in an archive, not those in its layers.
const maxArchiveEntries = 4096

var errNoArchive = i18n.Refusal("image-damaged", "image.no-archive")

// Import is [Receive] followed by [Source.Save].
func Import(ctx context.Context, store Store, content io.Reader, tempDir string, o Options) (Info, error) {
	s, err := Receive(ctx, content, tempDir, o)
	if err != nil {
		return Info{}, err
	}
	defer s.Close()
	err = s.Save(ctx, store, nil)
	return s.Info(), err
}

// Receive reads a tar archive and finds the image in it. The archive is an OCI image layout or the
// output of "docker save", and may be compressed with gzip or zstd. The source keeps the uncompressed
// archive in a file in tempDir that has no name, so a crash leaves nothing there.
func Receive(ctx context.Context, content io.Reader, tempDir string, o Options) (_ *Source, err error) {
	spool, err := os.CreateTemp(tempDir, statedir.ImportSpoolPrefix+"*")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			spool.Close()
		}
	}()
	if err := os.Remove(spool.Name()); err != nil {
		return nil, err
	}
	a := &archive{spool: spool, files: map[string]v1.Descriptor{}, links: map[string]string{}, offsets: map[v1.Hash]int64{}}
	if err := a.receive(content, o); err != nil {
		return nil, err
	}
	s := &Source{origin: a, maxBytes: o.maxBytes(), image: record{}}
	if err := a.addImages(ctx, s); err != nil {
		return nil, damaged(err)
	} else if s.isAmbiguous {
		return nil, errSeveralImages
	}
	// An archive may have only some platforms of its index, so the index cannot name what is stored.
	described, _ := json.Marshal(s.image.blobs()) // descriptors always encode
	return s, s.finish(digestOfBytes(described).String())
}

// archive gives random access to the files of a tar archive, whose contents lie in one spool file.
type archive struct {
	spool   *os.File
	size    int64
	files   map[string]v1.Descriptor
	links   map[string]string // "docker save" stores a repeated layer as a symbolic link
	offsets map[v1.Hash]int64
}

func (a *archive) Close() error { return a.spool.Close() }

func (a *archive) receive(content io.Reader, o Options) error {
	limit := o.maxBytes()
	// The limit on the stream leaves room for the tar headers.
	stream, _, err := decompress(content, limit+maxArchiveEntries<<10)
	if err != nil {
		return damaged(err)
	}
	defer stream.Close()
	entries := tar.NewReader(stream)
	for count := 0; ; count++ {
		h, err := entries.Next()
		switch {
		case err != nil && count == 0 || count > maxArchiveEntries || err == nil && len(h.Name)+len(h.Linkname) > 1024:
			return errNoArchive
		case err == io.EOF:
			return nil
		case err != nil:
			return damaged(err)
		case h.Size > limit-a.size:
			return tooLarge(limit)
		case o.HasRoom != nil && !o.HasRoom(h.Size):
			return i18n.Refusal("no-room", "image.no-room")
		}
		if err := a.addEntry(h, entries); err != nil {
			return err
		}
	}
}

func (a *archive) addEntry(h *tar.Header, content io.Reader) error {
	name := path.Join("/", h.Name)
	switch h.Typeflag {
	case tar.TypeSymlink:
		a.links[name] = path.Join(path.Dir(name), h.Linkname)
	case tar.TypeLink:
		a.links[name] = path.Join("/", h.Linkname)
	case tar.TypeReg:
		hash := fastsha256.New()
		n, err := io.Copy(io.MultiWriter(a.spool, hash), content)
		if e, ok := errors.AsType[*fs.PathError](err); ok && e.Op == "write" {
			return err
		} else if err != nil {
			return damaged(err)
		}
		a.files[name] = v1.Descriptor{Digest: digestOf(hash), Size: n}
		a.offsets[digestOf(hash)] = a.size
		a.size += n
	}
	return nil
}

// file returns the descriptor of a file, or the zero value if there is none.
func (a *archive) file(dir, name string) v1.Descriptor {
	name = path.Join(dir, name)
	if target, ok := a.links[name]; ok {
		name = target
	}
	return a.files[name]
}

// addImages finds the archive's table of contents, which may be in a folder, and adds its images.
func (a *archive) addImages(ctx context.Context, s *Source) error {
	for _, name := range slices.Sorted(maps.Keys(a.files)) {
		switch dir, base := path.Split(name); {
		case base == "index.json" && a.file(dir, "oci-layout").Size > 0:
			var index manifest
			if err := s.readJSON(ctx, a.files[name], &index); err != nil {
				return err
			}
			return s.addManifest(ctx, index)
		case base == "manifest.json" && path.Dir(path.Clean(dir)) == "/":
			return a.addDockerImages(ctx, s, dir)
		}
	}
	return errNoArchive
}

// addDockerImages reads the format that "docker save" wrote before version 25.
func (a *archive) addDockerImages(ctx context.Context, s *Source, dir string) error {
	var images []struct {
		Config string
		Layers []string
	}
	if err := s.readJSON(ctx, a.file(dir, "manifest.json"), &images); err != nil {
		return err
	} else if len(images) > maxManifests {
		return errSeveralImages
	}
	for _, image := range images {
		m := manifest{Config: a.file(dir, image.Config)}
		for _, name := range image.Layers {
			m.Layers = append(m.Layers, a.file(dir, name))
		}
		if err := s.addImage(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

func (a *archive) open(_ context.Context, d v1.Descriptor) (io.ReadCloser, error) {
	offset, ok := a.offsets[d.Digest]
	if !ok {
		return nil, fmt.Errorf("find %s in the archive: %w", d.Digest, fs.ErrNotExist)
	}
	return io.NopCloser(io.NewSectionReader(a.spool, offset, d.Size)), nil
}

// WriteArchive writes a stored image with all its architectures as a tar archive in the OCI image
// layout, which [Import], "docker load" and "podman load" read. name is the image's name with a tag.
// Where a name can stand for only one architecture, it stands for the preferred one, or else amd64.
func WriteArchive(ctx context.Context, store Store, digest, name, preferred string, w io.Writer) error {
	r, err := readRecord(ctx, store, recordName(digest))
	if err != nil {
		return err
	}
	out := tar.NewWriter(w)
	documents := r.layoutDocuments(name)
	documents["manifest.json"] = r.dockerManifest(name, preferred)
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		if err := writeFile(out, name, int64(len(documents[name])), bytes.NewReader(documents[name])); err != nil {
			return err
		}
	}
	for _, blob := range r.blobs() {
		content, err := store.Open(ctx, blobName(blob.Digest))
		if err != nil {
			return err
		}
		err = writeFile(out, "blobs/sha256/"+blob.Digest.Hex, blob.Size, newVerifier(content, blob))
		if content.Close(); err != nil {
			return err
		}
	}
	return out.Close()
}

// layoutDocuments returns the files of an OCI image layout other than the stored blobs, by name.
func (r record) layoutDocuments(name string) map[string][]byte {
	documents := map[string][]byte{"oci-layout": []byte(`{"imageLayoutVersion":"1.0.0"}`)}
	add := func(mediaType types.MediaType, document any, p *v1.Platform) v1.Descriptor {
		content, _ := json.Marshal(document) // these types always encode
		d := v1.Descriptor{MediaType: mediaType, Digest: digestOfBytes(content), Size: int64(len(content)), Platform: p}
		documents["blobs/sha256/"+d.Digest.Hex] = content
		return d
	}
	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex}
	for _, arch := range slices.Sorted(maps.Keys(r)) {
		m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: r[arch].Config, Layers: r[arch].Layers}
		m.Config.MediaType = types.OCIConfigJSON
		index.Manifests = append(index.Manifests, add(m.MediaType, m, &v1.Platform{OS: "linux", Architecture: arch}))
	}
	index.Manifests = []v1.Descriptor{add(index.MediaType, index, nil)}
	index.Manifests[0].Annotations = nameAnnotations(name)
	documents["index.json"], _ = json.Marshal(index)
	return documents
}

func writeFile(out *tar.Writer, name string, size int64, content io.Reader) error {
	if err := out.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o644}); err != nil {
		return err
	}
	_, err := io.Copy(out, content)
	return err
}
