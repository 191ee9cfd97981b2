//go:build long

package services_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
)

func TestProgramPages_InstallThroughALostConnection(t *testing.T) {
	config := imagetest.Config{Entrypoint: []string{"/notes"}, ExposedPorts: map[string]struct{}{"80": {}}}
	notes := imagetest.New(t, "amd64", config, imagetest.Files(t, map[string]string{"a": ""}), imagetest.Files(t, map[string]string{"b": ""}))
	layers := testkit.Value(notes.Layers())
	first := testkit.Value(layers[0].Digest())
	second := testkit.Value(layers[1].Digest())
	var isCut atomic.Bool
	var downloads atomic.Int32 // of the first layer
	registry := imagetest.NewRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isCut.Load() && strings.HasSuffix(r.URL.Path, second.Hex) {
				panic(http.ErrAbortHandler)
			}
			if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, first.Hex) {
				downloads.Add(1)
			}
			next.ServeHTTP(w, r)
		})
	})
	reference := registry.Push(t, "notes:1", notes)
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		const progress = "/services/notes/progress"
		cached := func() []string {
			return testkit.Value(filepath.Glob(filepath.Join(e.mill.StateDir, statedir.ServicesDir, "*.layer")))
		}
		isCut.Store(true)
		e.anna.PostForm("/programs", "service", "notes", "image", reference)
		e.anna.WaitForText(progress, "@program.progress.waiting").Submit("@program.cancel").WantText("@program.cancelled")
		if list := testkit.Value(servicesOf(e.mill).List()); len(list) > 0 || len(cached()) == 0 {
			t.Fatalf("the attempt has left %d services, and the layers %q", len(list), cached())
		}

		e.anna.PostForm("/programs", "service", "notes", "image", reference)
		time.Sleep(15 * time.Minute)
		e.anna.Get(progress).WantText("@program.progress.waiting")
		isCut.Store(false)
		e.anna.WaitForText(progress, "@program.stored")
		if downloads.Load() != 1 || len(cached()) > 0 {
			t.Errorf("the first layer was downloaded %d times, and the box still has %q", downloads.Load(), cached())
		}
	})
}
