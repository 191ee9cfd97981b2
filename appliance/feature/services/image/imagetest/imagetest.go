// Package imagetest builds OCI images for tests, and serves them from a registry on loopback.
package imagetest

import (
	"archive/tar"
	"bytes"
	"cmp"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"redhen/provision/testtier/testkit"
)

// Config is the configuration of an image: Entrypoint, Cmd, Env, ExposedPorts, Volumes and so on.
type Config = v1.Config

// Image is an image for one architecture.
type Image = v1.Image

// Entry is a file in a layer. The size in its header is set from Content.
type Entry struct {
	tar.Header
	Content string
}

// Layer returns a tar archive of the entries.
func Layer(t testing.TB, entries ...Entry) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range entries {
		e.Size, e.Mode = int64(len(e.Content)), cmp.Or(e.Mode, 0o755)
		testkit.Must(t, w.WriteHeader(&e.Header))
		_, err := io.WriteString(w, e.Content)
		testkit.Must(t, err)
	}
	testkit.Must(t, w.Close())
	return b.Bytes()
}

// Files returns a layer of executable files that belong to root. The keys are their names.
func Files(t testing.TB, files map[string]string) []byte {
	var entries []Entry
	for _, name := range slices.Sorted(maps.Keys(files)) {
		entries = append(entries, Entry{tar.Header{Name: name}, files[name]})
	}
	return Layer(t, entries...)
}

// Dir returns a layer with the content of a directory, including owners and symbolic links.
func Dir(t testing.TB, dir string) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	testkit.Must(t, w.AddFS(os.DirFS(dir)))
	testkit.Must(t, w.Close())
	return b.Bytes()
}

// New returns a Linux image for an architecture such as "arm64".
func New(t testing.TB, arch string, config Config, layers ...[]byte) Image {
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: arch, Config: config, RootFS: v1.RootFS{Type: "layers"}})
	testkit.Must(t, err)
	for _, content := range layers {
		layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil })
		testkit.Must(t, err)
		image, err = mutate.AppendLayers(image, layer)
		testkit.Must(t, err)
	}
	return image
}

// Archive returns the images in the format of "docker save".
func Archive(t testing.TB, images ...Image) []byte {
	tagged := map[name.Reference]v1.Image{}
	for i, image := range images {
		tag, err := name.NewTag("test:v" + strings.Repeat("1", i+1))
		testkit.Must(t, err)
		tagged[tag] = image
	}
	var b bytes.Buffer
	testkit.Must(t, tarball.MultiRefWrite(tagged, &b))
	return b.Bytes()
}

// Registry is go-containerregistry's registry, which keeps its images in memory.
type Registry struct {
	// Server serves plain HTTP on loopback, so only a keeper can pull from it. It closes when the
	// test ends.
	*httptest.Server
	// Handler is the registry without the test's wrapper. A test can also serve it elsewhere.
	Handler http.Handler
}

// NewRegistry starts a registry. If wrap is not nil, pulls go through the handler that it returns.
func NewRegistry(t testing.TB, wrap func(http.Handler) http.Handler) *Registry {
	r := &Registry{Handler: registry.New(registry.Logger(log.New(io.Discard, "", 0)))}
	handler := r.Handler
	if wrap != nil {
		handler = wrap(handler)
	}
	r.Server = httptest.NewServer(handler)
	t.Cleanup(r.Close)
	return r
}

// RoundTrip passes a request to Handler without a network.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Body = cmp.Or[io.ReadCloser](req.Body, http.NoBody)
	w := httptest.NewRecorder()
	r.Handler.ServeHTTP(w, req)
	resp := w.Result()
	resp.Request = req
	return resp, nil
}

// Push stores the images in an index under a name such as "wiki:1", and returns its reference.
func (r *Registry) Push(t testing.TB, nameAndTag string, images ...Image) string {
	var index v1.ImageIndex = empty.Index
	for _, image := range images {
		config, err := image.ConfigFile()
		testkit.Must(t, err)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	ref, err := name.ParseReference(r.Listener.Addr().String() + "/" + nameAndTag)
	testkit.Must(t, err)
	testkit.Must(t, remote.WriteIndex(ref, index, remote.WithTransport(r)))
	return ref.String()
}
