package filesui

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"runtime"
	"slices"
	"testing"
	"time"

	"redhen/appliance/feature/files/export"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/provision/testtier/testkit"
)

// A ZIP download needs the size of every sidecar before it starts, so most must come from the listing.
func TestZip_ListingGivesTheSameSidecarsAsOpening(t *testing.T) {
	w, _ := newEnvWithBrowser(t)
	ada, _ := w.Space(t.Context(), webtest.AccountID("ada"), "ada")
	fillAwkwardLibrary(t, ada)
	tree := export.Space{FS: ada}
	list, err := tree.List(t.Context(), "/", "")
	testkit.Must(t, err)
	var names []string
	for _, e := range list {
		if e.Sidecar == nil {
			continue
		}
		r, _, err := tree.Open(t.Context(), e.Path, true)
		testkit.Must(t, err)
		if want, _ := io.ReadAll(r); string(e.Sidecar()) != string(want) {
			t.Errorf("%s has the sidecar %s, want %s", e.Name, e.Sidecar(), want)
		}
		names = append(names, e.Name)
	}
	if slices.Sort(names); fmt.Sprint(names) != "[clip.mp4 guess.jpg live.jpg scan]" {
		t.Errorf("the listing has the sidecars of %s", names)
	}
}

// wideTree has folderCount folders, each with 1,000 photos that have a sidecar.
type wideTree struct {
	export.Tree
	folderCount int
}

func (w wideTree) List(_ context.Context, dir, _ string) (list []export.Entry, _ error) {
	for i := 0; dir == "/" && i < w.folderCount; i++ {
		list = append(list, export.Entry{Path: fmt.Sprint("/Holiday ", i), Name: fmt.Sprint("Holiday ", i), IsDir: true})
	}
	for i := 0; dir != "/" && i < 1000; i++ {
		name := fmt.Sprintf("IMG_20240501_%06d.jpg", i)
		list = append(list, export.Entry{Path: dir + "/" + name, Name: name, Size: 3 << 20, VersionID: name, HasSidecar: true,
			OpenListed: func(context.Context) (io.ReadCloser, error) { return nil, errors.New(name) },
			Sidecar:    func() []byte { return photometa.Annotations{Caption: name}.Sidecar(0, nil) }})
	}
	return list, nil
}

// BenchmarkZip_Start measures the time and the memory before the first byte of 50,000 photos.
func BenchmarkZip_Start(b *testing.B) {
	for b.Loop() {
		z := &zipArchiver{pageRequest: &pageRequest{Request: &page.Request{Translator: i18n.English()}}, out: zipstream.New(time.UTC, zipstream.Missing{})}
		z.addTree(b.Context(), wideTree{folderCount: 50}, z.out.Root())
		new(zipstream.Server).Serve(b.Context(), httptest.NewRecorder(), httptest.NewRequest("HEAD", "/", nil), "ada", z.out)
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		runtime.KeepAlive(z)
		b.ReportMetric(float64(m.HeapAlloc>>20), "live-MiB")
	}
}
