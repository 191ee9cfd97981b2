package image

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/objects/objectstest"
	"redhen/appliance/i18n"
)

var keeper = Options{AllowsLocalRegistry: true, retryDelay: time.Millisecond, outageDelay: time.Millisecond}

func build(t testing.TB, arch string, contents ...string) imagetest.Image {
	var layers [][]byte
	for i, content := range contents {
		layers = append(layers, imagetest.Files(t, map[string]string{fmt.Sprint("bin/", i): content}))
	}
	return imagetest.New(t, arch, imagetest.Config{
		Cmd: []string{"/bin/0"}, Volumes: map[string]struct{}{"/data": {}},
		ExposedPorts: map[string]struct{}{"3000/tcp": {}, "22": {}, "53/udp": {}},
	}, layers...)
}

func wantMessage(t *testing.T, err error, key string) {
	t.Helper()
	if e, ok := errors.AsType[*i18n.Error](err); !ok || e.Key != key {
		t.Errorf("error = %v (%v), want the message %s", err, errors.Unwrap(err), key)
	}
}

func names(store Store, prefix string) (list []string) {
	for e := range store.List(context.Background(), prefix, "") {
		list = append(list, e.Name)
	}
	return list
}

func pull(t *testing.T, store Store, reference string, o Options) (Info, error) {
	s, err := Resolve(t.Context(), reference, o)
	if err != nil {
		return Info{}, err
	}
	defer s.Close()
	err = s.Save(t.Context(), store, nil)
	return s.Info(), err
}

func importBytes(t testing.TB, store Store, archive []byte, o Options) (Info, error) {
	return Import(t.Context(), store, bytes.NewReader(archive), t.TempDir(), o)
}

func TestCleanReference(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("ab", 32)
	for typed, want := range map[string]string{
		" docker pull gitea/gitea:1.22\n":               "gitea/gitea:1.22",
		"$ sudo podman image pull\u00a0Gitea/Gitea:RC1": "gitea/gitea:RC1",
		"image: \"vaultwarden/server:latest\"\u200b":    "vaultwarden/server:latest",
		"docker://ghcr.io/a/b:1" + digest:               "ghcr.io/a/b:1" + digest,
		"https://codeberg.org/forgejo/forgejo/":         "codeberg.org/forgejo/forgejo",
		"https://hub.docker.com/r/gitea/gitea/tags?a=":  "gitea/gitea",
		"https://hub.docker.com/_/nginx":                "nginx",
		"HTTP://NAS.local:5000/wiki : 2":                "http://nas.local:5000/wiki:2",
		"":                                              "", "two words": "", "docker run -p 80:80 nginx": "", "a/../../b": "", "ftp://a.example/b": "",
		"wiki@sha256:abc": "", "user:secret@a.example/wiki": "", "wiki:<b>": "",
	} {
		if got, err := CleanReference(typed); got != want || (err != nil) != (want == "") {
			t.Errorf("CleanReference(%q) = %q, %v; want %q", typed, got, err, want)
		}
	}
}

func TestPull_StoresBothArchitecturesAndFetchesEachLayerOnce(t *testing.T) {
	var blobRequests atomic.Int32
	r := imagetest.NewRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if strings.Contains(req.URL.Path, "/blobs/") {
				blobRequests.Add(1)
			}
			next.ServeHTTP(w, req)
		})
	})
	store, o := objectstest.New(), keeper
	source, err := Resolve(t.Context(), r.Push(t, "wiki:1", build(t, "amd64", "base", "x"), build(t, "arm64", "base", "y"), build(t, "s390x", "z")), o)
	if err != nil {
		t.Fatal(err)
	}
	var done, total int64
	if err := source.Save(t.Context(), store, func(p Progress) { done, total = p.DoneBytes, p.TotalBytes }); err != nil || done != total || done == 0 {
		t.Fatalf("Save: %v, after %d of %d bytes", err, done, total)
	}
	info := source.Info()
	if p := info.Platforms["arm64"]; fmt.Sprint(info.Architectures(), p.Ports, p.Volumes, p.Cmd) != "[amd64 arm64] [22 3000] [/data] [/bin/0]" || p.UnpackedBytes == 0 {
		t.Errorf("Pull = %+v", info)
	}
	if loaded, err := Load(t.Context(), store, info.Digest); err != nil || !cmp.Equal(loaded, info) {
		t.Errorf("Load = %+v, %v", loaded, err)
	}
	if again, err := pull(t, store, r.URL+"/wiki@"+info.Digest, o); err != nil || again.Digest != info.Digest {
		t.Errorf("Pull by digest = %+v, %v", again, err)
	}
	blobRequests.Store(0)
	if _, err := pull(t, store, r.Push(t, "wiki:2", build(t, "amd64", "base", "new")), o); err != nil || blobRequests.Load() != 3 {
		t.Errorf("Pull: %v, after %d requests; want two for the configuration and one for the new layer", err, blobRequests.Load())
	}
}

// The responses follow the OCI distribution specification, and Docker's token authentication.
func TestPull_ExplainsFailuresAndKeepsNoImage(t *testing.T) {
	image := build(t, "amd64", "content")
	layers, _ := image.Layers()
	layerDigest, _ := layers[0].Digest()
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	for _, c := range []struct {
		path    string
		handler http.HandlerFunc
		want    string
	}{
		{"/manifests/1", status(404), "image.unknown"},
		{"/manifests/1", status(401), "image.login"},
		{"/manifests/1", status(429), "image.rate-limit"},
		{"/manifests/1", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>") }, "image.damaged"},
		{layerDigest.Hex, status(503), "image.failing"},
		{layerDigest.Hex, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "other") }, "image.damaged"},
		{"/manifests/1", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "image.unreachable"},
	} {
		r := imagetest.NewRegistry(t, func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				if strings.HasSuffix(req.URL.Path, c.path) {
					c.handler(w, req)
				} else {
					next.ServeHTTP(w, req)
				}
			})
		})
		store := objectstest.New()
		_, err := pull(t, store, r.Push(t, "wiki:1", image), keeper)
		wantMessage(t, err, c.want)
		if left := append(names(store, recordPrefix), names(store, blobName(layerDigest))...); len(left) > 0 {
			t.Errorf("%s: the store has %q", c.want, left)
		}
	}
}

func TestPull_RefusesBeforeStoring(t *testing.T) {
	r, store := imagetest.NewRegistry(t, nil), objectstest.New()
	_, err := pull(t, store, r.Push(t, "mainframe:1", build(t, "s390x", "a")), keeper)
	wantMessage(t, err, "image.processor")
	ref := r.Push(t, "wiki:1", build(t, "arm64", "a"))
	_, err = pull(t, store, ref, Options{AllowsLocalRegistry: true, MaxBytes: 100})
	wantMessage(t, err, "image.too-large")
	_, err = importBytes(t, store, imagetest.Archive(t, build(t, "arm64", "a")), Options{HasRoom: func(int64) bool { return false }})
	wantMessage(t, err, "image.no-room")
	secure := httptest.NewTLSServer(r.Handler)
	defer secure.Close()
	_, err = pull(t, store, secure.URL+"/wiki:1", keeper)
	wantMessage(t, err, "image.certificate")
	if left := names(store, ""); len(left) > 0 {
		t.Errorf("the store has %q", left)
	}
}

func TestPull_LogsInAndResumes(t *testing.T) {
	var isCut atomic.Bool
	r := imagetest.NewRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			name, password, _ := req.BasicAuth()
			switch {
			case req.URL.Path == "/token":
				fmt.Fprintf(w, `{"token": "%s-%s"}`, name, password)
			case req.Header.Get("Authorization") != "Bearer ada-secret":
				w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+req.Host+`/token",service="test"`)
				w.WriteHeader(http.StatusUnauthorized)
			case strings.Contains(req.URL.Path, "/blobs/") && isCut.CompareAndSwap(false, true):
				w.Header().Set("Content-Length", "1000")
				io.WriteString(w, "{") // the first blob is a configuration
			default:
				req.Header.Del("Range") // pkg/registry knows only ranges with an end
				next.ServeHTTP(w, req)
			}
		})
	})
	ref, o := r.Push(t, "wiki:1", build(t, "amd64", "a")), keeper
	_, err := pull(t, objectstest.New(), ref, o)
	wantMessage(t, err, "image.login")
	o.Login = Login{"ada", "wrong"}
	_, err = pull(t, objectstest.New(), ref, o)
	wantMessage(t, err, "image.login.refused")
	o.Login.Password = "secret"
	if _, err := pull(t, objectstest.New(), ref, o); err != nil || !isCut.Load() {
		t.Error(err)
	}
}

func TestPull_StaysOutOfTheHomeNetwork(t *testing.T) {
	var contacts atomic.Int32
	home := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { contacts.Add(1) }))
	defer home.Close()
	homePort := netip.MustParseAddrPort(home.Listener.Addr().String()).Port()
	byName := fmt.Sprint("http://localhost:", homePort)
	for _, ref := range []string{home.URL, byName} {
		_, err := pull(t, objectstest.New(), ref+"/wiki:1", Options{})
		wantMessage(t, err, "image.local")
	}
	// The other test servers stand for registries on the internet, which even a keeper cannot trust.
	o := Options{AllowsLocalRegistry: true, isLocal: func(a netip.AddrPort) bool { return a.Port() == homePort }}
	for _, handler := range []http.Handler{
		http.RedirectHandler(byName+"/v2/", http.StatusTemporaryRedirect),
		http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("WWW-Authenticate", `Bearer realm="`+byName+`/token"`)
			w.WriteHeader(http.StatusUnauthorized)
		}),
	} {
		outside := httptest.NewServer(handler)
		defer outside.Close()
		_, err := pull(t, objectstest.New(), outside.URL+"/wiki:1", o)
		wantMessage(t, err, "image.local")
		_, err = pull(t, objectstest.New(), outside.Listener.Addr().String()+"/wiki:1", o)
		if !errors.Is(err, errPlainHTTP) {
			t.Errorf("without http:// in the reference: %v", err)
		}
	}
	if contacts.Load() != 0 {
		t.Errorf("the home network got %d requests", contacts.Load())
	}
	for addr, want := range map[string]bool{"::ffff:10.1.2.3": true, "64:ff9b::a01:203": true, "fd00::1": true, "100.64.0.1": true, "0.0.0.0": true, "2001:db8:77::1": false} {
		if got := isLocalAddr(netip.AddrPortFrom(netip.MustParseAddr(addr), 443)); got != want {
			t.Errorf("isLocalAddr(%s) = %v", addr, got)
		}
	}
}

// slowServer sends ten chunks, and waits before the response and before each chunk. Like
// http.Transport, it gives up when the request's context ends.
type slowServer struct {
	pause time.Duration
	chunk int
}

func (s slowServer) RoundTrip(req *http.Request) (*http.Response, error) {
	wait := func() error {
		select {
		case <-time.After(s.pause):
		case <-req.Context().Done():
		}
		return context.Cause(req.Context())
	}
	if err := wait(); err != nil {
		return nil, err
	}
	r, w := io.Pipe()
	go func() {
		for i := 0; i < 10 && wait() == nil; i++ {
			w.Write(make([]byte, s.chunk))
		}
		w.CloseWithError(context.Cause(req.Context()))
	}()
	return &http.Response{Body: r}, nil
}

func TestGuard_EndsStalledResponses(t *testing.T) {
	for server, want := range map[slowServer]error{
		{time.Hour, stallBytes}:        errStalled,
		{20 * time.Second, 1}:          errStalled,
		{20 * time.Second, stallBytes}: nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			resp, err := roundTripUnlessStalled(server, httptest.NewRequest("GET", "/", nil))
			if err == nil {
				time.Sleep(time.Hour) // a slow store
				_, err = io.Copy(struct{ io.Writer }{io.Discard}, resp.Body)
				resp.Body.Close()
			}
			if err != want {
				t.Errorf("%+v: error = %v, want %v", server, err, want)
			}
		})
	}
}

func TestImport_ReadsArchivesAndItsOwnExport(t *testing.T) {
	plain := imagetest.Archive(t, build(t, "amd64", "x"), build(t, "arm64", "y"))
	var gzipped, exported bytes.Buffer
	w := gzip.NewWriter(&gzipped)
	w.Write(plain)
	w.Close()
	encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	store := objectstest.New()
	want, err := importBytes(t, store, plain, Options{})
	if err != nil || len(want.Platforms) != 2 {
		t.Fatalf("Import = %+v, %v", want, err)
	}
	if err := WriteArchive(t.Context(), store, want.Digest, "localhost/app:1", "", &exported); err != nil {
		t.Fatal(err)
	}
	for i, archive := range [][]byte{gzipped.Bytes(), encoder.EncodeAll(plain, nil), exported.Bytes()} {
		if got, err := importBytes(t, objectstest.New(), archive, Options{}); err != nil || !cmp.Equal(got, want) {
			t.Errorf("archive %d: Import = %+v, %v", i, got, err)
		}
	}
}

// outageStore is unavailable for a while after its first write.
type outageStore struct {
	Store
	outage time.Duration
	end    time.Time
}

func (s *outageStore) Put(ctx context.Context, name string, body io.Reader, meta []byte) error {
	if s.end.IsZero() {
		s.end = time.Now().Add(s.outage)
	} else if time.Now().Before(s.end) {
		return objects.ErrUnavailable
	}
	return s.Store.Put(ctx, name, body, meta)
}

func TestImport_OutlastsAnOutage(t *testing.T) {
	archive := imagetest.Archive(t, build(t, "amd64", "x"))
	synctest.Test(t, func(t *testing.T) {
		for outage, want := range map[time.Duration]error{time.Minute: nil, 5 * time.Hour: nil, 7 * time.Hour: objects.ErrUnavailable} {
			if _, err := importBytes(t, &outageStore{Store: objectstest.New(), outage: outage}, archive, Options{}); !errors.Is(err, want) {
				t.Errorf("with an outage of %v: %v, want %v", outage, err, want)
			}
		}
	})
}

func TestImport_RefusesBadArchives(t *testing.T) {
	good := imagetest.Archive(t, build(t, "amd64", "x"))
	flipped := bytes.Clone(good)
	flipped[bytes.Index(good, []byte{0x1f, 0x8b})+30] ^= 1
	withEntry := func(name string) []byte {
		return imagetest.Archive(t, imagetest.New(t, "amd64", imagetest.Config{}, imagetest.Files(t, map[string]string{name: ""})))
	}
	for _, c := range []struct {
		archive []byte
		want    string
	}{
		{nil, "image.no-archive"},
		{[]byte(strings.Repeat("text ", 500)), "image.no-archive"},
		{imagetest.Files(t, map[string]string{"holiday.jpg": "x"}), "image.no-archive"},
		{good[:700], "image.damaged"},
		{flipped, "image.damaged"},
		{withEntry(".wh..."), "image.damaged"},
		{withEntry(strings.Repeat("a/", 1000) + "b"), "image.too-large"},
		{imagetest.Files(t, map[string]string{"big": strings.Repeat("0", 70<<10)}), "image.too-large"},
		{imagetest.Archive(t, build(t, "amd64", strings.Repeat("0", 200<<10))), "image.too-large"},
		{imagetest.Archive(t, build(t, "amd64", "x"), build(t, "amd64", "y")), "image.several"},
		{imagetest.Archive(t, build(t, "riscv64", "x")), "image.processor"},
	} {
		store := objectstest.New()
		_, err := importBytes(t, store, c.archive, Options{MaxBytes: 64 << 10})
		if wantMessage(t, err, c.want); len(names(store, recordPrefix)) > 0 {
			t.Errorf("%s: the image was stored", c.want)
		}
	}
}

func FuzzImport(f *testing.F) {
	f.Add(imagetest.Archive(f, build(f, "amd64", "x")), "docker pull a.example:1/b:2")
	f.Add(imagetest.Files(f, map[string]string{"oci-layout": "{}", "index.json": `{"manifests":[{"size":-1}]}`}), "http://[::1]/a")
	f.Fuzz(func(t *testing.T, archive []byte, ref string) {
		_, err := importBytes(t, objectstest.New(), archive, Options{MaxBytes: 1 << 20})
		if _, ok := errors.AsType[*i18n.Error](err); err != nil && !ok {
			t.Errorf("no message for %v", err)
		}
		_, _ = CleanReference(ref)
	})
}

func TestPrune_KeepsNamedAndRecentImages(t *testing.T) {
	archives := [][]byte{
		imagetest.Archive(t, build(t, "amd64", "base", "kept")),
		imagetest.Archive(t, build(t, "amd64", "base", "old")),
		imagetest.Archive(t, build(t, "amd64", strings.Repeat("0", 200<<10))), // fails after its layer is stored
		imagetest.Archive(t, build(t, "amd64", "base", "recent")),
	}
	synctest.Test(t, func(t *testing.T) {
		store := objectstest.New()
		var digests []string
		for i, archive := range archives {
			if i == 3 {
				time.Sleep(unusedLifetime)
			}
			info, _ := importBytes(t, store, archive, Options{MaxBytes: 64 << 10})
			digests = append(digests, info.Digest)
		}
		if err := Prune(t.Context(), store, digests[:1]); err != nil {
			t.Fatal(err)
		}
		for i, isKept := range []bool{true, false, false, true} {
			if err := WriteArchive(t.Context(), store, digests[i], "localhost/app:1", "", io.Discard); (err == nil) != isKept {
				t.Errorf("image %d: %v", i, err)
			}
		}
		if blobs := names(store, blobPrefix); len(blobs) != 5 {
			t.Errorf("%d blobs are left, want three layers and two configurations", len(blobs))
		}
		time.Sleep(unusedLifetime)
		if err := Prune(t.Context(), store, nil); err != nil || len(names(store, "")) > 0 {
			t.Errorf("Prune: %v, leaving %q", err, names(store, ""))
		}
	})
}

func TestUnpack_AppliesLayersInsideTheRoot(t *testing.T) {
	parent := t.TempDir()
	entry := func(kind byte, name, link string) imagetest.Entry {
		return imagetest.Entry{Header: tar.Header{Typeflag: kind, Name: name, Linkname: link, Uid: 1000, Gid: 1 << 20}}
	}
	store := objectstest.New()
	info, err := importBytes(t, store, imagetest.Archive(t, imagetest.New(t, "arm64", imagetest.Config{},
		imagetest.Files(t, map[string]string{"bin/a": "a", "gone": "", "opaque/old": ""}),
		imagetest.Layer(t,
			entry(tar.TypeLink, "bin/b", "bin/a"), entry(tar.TypeReg, ".wh.gone", ""), entry(tar.TypeReg, "opaque/.wh..wh..opq", ""),
			entry(tar.TypeChar, "device", ""), entry(tar.TypeFifo, "pipe", ""), entry(tar.TypeReg, "../../climbed", ""),
			entry(tar.TypeSymlink, "up", "../.."), entry(tar.TypeReg, "up/followed", "")),
	)), Options{})
	root := filepath.Join(parent, RootDirName)
	if err := errors.Join(err, unpack(t, store, info.Digest, root, 1000)); err != nil {
		t.Fatal(err)
	}
	var got []string
	fs.WalkDir(os.DirFS(parent), ".", func(name string, _ fs.DirEntry, _ error) error { got = append(got, name); return nil })
	if want := strings.Fields(". rootfs rootfs/bin rootfs/bin/a rootfs/bin/b rootfs/climbed rootfs/followed rootfs/opaque rootfs/up"); !slices.Equal(got, want) {
		t.Fatalf("files = %q, want %q", got, want)
	}
	stat := func(name string) *syscall.Stat_t {
		info, _ := os.Lstat(filepath.Join(root, name))
		return info.Sys().(*syscall.Stat_t)
	}
	if stat("bin/a").Ino != stat("bin/b").Ino {
		t.Error("the hard link is a copy")
	}
	if owners := fmt.Sprint(stat(".").Uid, stat("bin").Uid, stat("bin/a").Uid, stat("up").Uid, stat("up").Gid); os.Geteuid() == 0 && owners != "1000 1000 1000 2000 66534" {
		t.Errorf("owners = %s", owners)
	}
}

// unpack applies all arm64 layers of an image to root, whose name must be RootDirName.
func unpack(t testing.TB, store Store, digest, root string, idOffset uint32) error {
	layers, err := Layers(t.Context(), store, digest, "arm64")
	err = errors.Join(err, os.MkdirAll(root, 0o755))
	for _, l := range layers {
		if err == nil {
			_, err = l.Unpack(t.Context(), store, filepath.Dir(root), idOffset)
		}
	}
	return errors.Join(err, AdoptImplicitFolders(root, idOffset))
}
