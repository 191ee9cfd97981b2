package photos_test

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// kept is a space whose prints are in files.
type kept struct{ *spacetest.Store }

func (kept) Shard() ident.ShardID { return shard }

// fifty returns a space of 50,000 photos in 180 folders, and a folder with their facts.
func fifty(b *testing.B) (*desk, string) {
	const n = 50_000
	d, dir := newDesk(b), b.TempDir()
	d.fs = space.New(space.Config{Store: kept{d.store}, Account: "ada"})
	shelf := thumbstore.Open(thumbstore.Config{Path: filepath.Join(dir, shard.String())})
	defer shelf.Close()
	folders := map[string]catalog.NodeID{}
	for i := range n {
		at := day(2011, 5, 1).Add(15 * 365 * 24 * time.Hour / n * time.Duration(i))
		name := at.Format("/2006/01")
		if _, made := folders[name]; !made {
			folders[name] = must(d.fs.Stat(b.Context(), must(d.fs.ArriveFolder(b.Context(), name)))).Node
		}
		op := catalog.Op{Kind: catalog.Put, Dir: folders[name], Name: at.Format("IMG_20060102_150405.jpg"), Content: &manifest.Content{Size: 1, Inline: []byte{1}}}
		_, _, err := d.store.Write(b.Context(), "ada", op, 0)
		d.check(err)
	}
	list(b.Context(), d.fs, "/", func(f space.Info) {
		content := uint64(thumbstore.KeyOf(f.Version))
		shelf.Put(thumbstore.KeyOf(f.Version), thumbstore.Entry{Content: content, Width: 4000, Height: 3000}, []byte("a print"))
	})
	return d, dir
}

func list(ctx context.Context, fs *space.FS, dir string, each func(space.Info)) {
	for _, info := range must(fs.List(ctx, dir)) {
		if info.Dir {
			list(ctx, fs, info.Path, each)
		} else {
			each(info)
		}
	}
}

func heap() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / 1e6
}

// busy runs a benchmark, and tells the processor's time, too: other programs do not change that.
func busy(b *testing.B, name string, fn func()) {
	b.Run(name, func(b *testing.B) {
		used := func() time.Duration {
			var u syscall.Rusage
			syscall.Getrusage(syscall.RUSAGE_SELF, &u)
			return time.Duration(u.Utime.Nano() + u.Stime.Nano())
		}
		b.ReportAllocs()
		runtime.GC()
		before := used()
		for b.Loop() {
			fn()
		}
		b.ReportMetric((used()-before).Seconds()*1000/float64(b.N), "cpu-ms/op")
	})
}

func BenchmarkFiftyThousand(b *testing.B) {
	d, dir := fifty(b)
	start := func() { d.Library = photos.New(photos.Config{Dir: dir}) }
	before := heap()
	start()
	if n := d.order().Len(); n != 50_000 || d.order().Unread() > 0 {
		b.Fatalf("%d photos, %d unread", n, d.order().Unread())
	}
	b.Logf("order and facts stay in %.1f MB", heap()-before)
	uploads := 0
	busy(b, "floor: list all folders", func() { list(b.Context(), d.fs, "/", func(space.Info) {}) })
	busy(b, "in order after a start", func() { start(); d.order() })
	busy(b, "floor: list one folder", func() { must(d.fs.List(b.Context(), "/2026/01")) })
	busy(b, "again after an upload", func() {
		uploads++
		d.put(fmt.Sprintf("/2026/01/%d.jpg", uploads), fmt.Append(nil, uploads))
		d.order()
	})
	busy(b, "floor: has it changed", func() { must(d.fs.Stat(b.Context(), "/")) })
	busy(b, "page of 200", func() {
		o := d.order()
		for i := range 200 {
			o.At(20_000 + i)
		}
		o.Months()
	})
	busy(b, "search", func() { d.order().Where(photos.Filter{Words: "img 0713"}) })
	path := d.order().At(20_000).Path
	busy(b, "floor: find a file", func() { must(d.fs.Stat(b.Context(), path)) })
	busy(b, "a kept print", func() { d.Print(b.Context(), d.fs, path) })
}

// BenchmarkPrint makes that of 12 megapixels, in this process.
func BenchmarkPrint(b *testing.B) {
	d := newDesk(b)
	d.put("/a.jpg", phototest.Photo{Width: 4000, Height: 3000, Grain: true}.JPEG())
	file := must(d.fs.Open(b.Context(), "/a.jpg"))
	defer file.Close()
	b.Logf("the photo has %d bytes", file.Info().Size)
	busy(b, "floor: decode it", func() {
		must(thumbnail.New(thumbnail.Config{}).Of(b.Context(), file, thumbnail.Size{Height: photos.PrintHeight}))
	})
	busy(b, "print", func() {
		_, _, err := photos.New(photos.Config{}).Print(b.Context(), d.fs, "/a.jpg")
		d.check(err)
	})
}
