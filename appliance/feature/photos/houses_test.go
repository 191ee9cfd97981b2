package photos_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

const shard ident.ShardID = 7

// street is boxes around one space. The one called spacetest.Box has taken all its files.
type street struct {
	*desk
	mesh *transport.Mesh

	mu      sync.Mutex
	holders []ident.BoxID
	news    chan struct{}
}

func inStreet(t *testing.T, holders []ident.BoxID, fn func(*testing.T, *street)) {
	synctest.Test(t, func(t *testing.T) {
		s := &street{desk: newDesk(t), mesh: transport.NewMesh(1), holders: holders, news: make(chan struct{})}
		s.mesh.SetLinks(transport.Link{Latency: 20 * time.Millisecond})
		t.Cleanup(s.mesh.Close)
		fn(t, s)
	})
}

func (s *street) hold(boxes ...ident.BoxID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.news)
	s.holders, s.news = boxes, make(chan struct{})
}

func (s *street) Holders(ident.ShardID) []ident.BoxID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holders
}

func (s *street) News() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.news
}

// photos puts n, each a day newer than the one before.
func (s *street) photos(n int) {
	for i := range n {
		s.put(fmt.Sprintf("/p/%d.jpg", i), append(phototest.Photo{Seed: i, When: day(2020, 1, 1+i)}.JPEG(), make([]byte, manifest.InlineMax)...))
	}
}

// box is a library, and the space as that has it.
type box struct {
	*desk
	*street
	*spacetest.Store
	id           ident.BoxID
	dir          string
	full         atomic.Bool
	looks, reads atomic.Int64 // at names, and of bytes
	stop         func()
}

func (s *street) box(id ident.BoxID) *box {
	b := &box{street: s, Store: s.store, id: id, dir: s.t.TempDir()}
	b.start()
	return b
}

func (b *box) start() {
	b.desk = &desk{t: b.street.t, fs: space.New(space.Config{Store: b, Account: "ada"})}
	b.desk.Library = photos.New(photos.Config{Dir: b.dir, Room: func() bool { return !b.full.Load() }, Circle: b, Box: b.id, Net: b.mesh.Join(b.id)})
	ctx, cancel := context.WithCancel(b.t.Context())
	var running sync.WaitGroup
	running.Go(func() { b.Run(ctx) })
	b.stop = func() { cancel(); running.Wait(); b.mesh.Leave(b.id) }
	b.t.Cleanup(b.stop)
}

func (b *box) Shard() ident.ShardID         { return shard }
func (b *box) View(ident.ShardID) *space.FS { return b.fs }
func (b *box) Near(manifest.Content) bool   { return slices.Contains(b.Holders(shard), b.id) }

func (b *box) Held() ([]ident.ShardID, error) {
	if !slices.Contains(b.Holders(shard), b.id) {
		return nil, nil
	}
	return []ident.ShardID{shard}, nil
}

func (b *box) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	b.looks.Add(1)
	return b.Store.Stat(ctx, path)
}

func (b *box) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	return manifest.Open(ctx, c, func(ctx context.Context, _ chunk.Hash) ([]byte, error) { // each photo is one chunk
		b.reads.Add(1)
		return io.ReadAll(b.Store.Open(ctx, c))
	})
}

func (b *box) printed() (n int) {
	for i, o := 0, b.order(); i < o.Len(); i++ {
		if o.At(i).Printed {
			n++
		}
	}
	return n
}

func (b *box) print(path string) []byte {
	b.t.Helper()
	jpeg, _, err := b.Print(b.t.Context(), b.fs, path)
	b.check(err)
	return jpeg
}

func (b *box) hasOnDisk(jpeg []byte) bool {
	all, _ := os.ReadFile(filepath.Join(b.dir, shard.String()+".prints"))
	return bytes.Contains(all, jpeg)
}

func TestOthersShareTheWorkOfAMakerThatIsAwayOrOld(t *testing.T) {
	inStreet(t, []ident.BoxID{spacetest.Box, "away", "mill", "hill"}, func(t *testing.T, s *street) {
		s.mesh.Join(spacetest.Box) // it offers nothing
		s.photos(24)
		mill, hill := s.box("mill"), s.box("hill")
		time.Sleep(time.Minute)
		if mill.printed() != 24 || hill.printed() != 24 || mill.Made()+hill.Made() != 24 || min(mill.Made(), hill.Made()) == 0 {
			t.Errorf("mill has %d and made %d, hill %d and %d", mill.printed(), mill.Made(), hill.printed(), hill.Made())
		}
	})
}

func TestABoxWithoutACopyOrANewOneReadsNoPhoto(t *testing.T) {
	inStreet(t, []ident.BoxID{"mill"}, func(t *testing.T, s *street) {
		s.photos(40)
		mill, guest := s.box("mill"), s.box("guest")
		time.Sleep(time.Minute)
		s.put("/p/new.jpg", append(phototest.Photo{Seed: 99}.JPEG(), make([]byte, manifest.InlineMax)...))
		if p := guest.order().At(0); p.Path != "/p/39.jpg" || p.Width != 64 || !p.Printed {
			t.Errorf("the newest is %+v", p)
		}
		for _, path := range []string{"/p/new.jpg", "/p/3.jpg"} {
			if !bytes.Equal(guest.print(path), mill.print(path)) {
				t.Errorf("%s has another print", path)
			}
		}
		decoded(t, must(guest.Screen(t.Context(), guest.fs, "/p/3.jpg")))
		time.Sleep(time.Minute) // for its neighbours
		if files, _ := os.ReadDir(guest.dir); len(files) > 0 {
			t.Errorf("without a copy it keeps %v", files)
		}
		s.hold("mill", "guest")
		time.Sleep(time.Minute)
		s.hold("guest")
		time.Sleep(time.Minute)
		if files, _ := os.ReadDir(mill.dir); len(files) > 0 {
			t.Errorf("who gave up its copy keeps %v", files)
		}
		if !guest.hasOnDisk(guest.print("/p/0.jpg")) || guest.printed() != 41 || guest.Made() != 0 || guest.reads.Load() != 0 || mill.reads.Load() == 0 {
			t.Errorf("it has %d prints, made %d, and read %d photos", guest.printed(), guest.Made(), guest.reads.Load())
		}
	})
}

func TestNothingIsDoneTwiceOrWhileNothingChanges(t *testing.T) {
	inStreet(t, []ident.BoxID{"mill"}, func(t *testing.T, s *street) {
		s.photos(3)
		s.put("/broken.jpg", phototest.Photo{}.JPEG()[:300])
		mill := s.box("mill")
		time.Sleep(time.Minute)
		all := must(os.ReadFile(filepath.Join(mill.dir, shard.String()+".prints")))
		if bytes.Index(all, mill.print("/p/2.jpg")) > bytes.Index(all, mill.print("/p/0.jpg")) {
			t.Error("the newest was not the first")
		}
		before, looks := mill.order(), mill.looks.Load()
		if time.Sleep(24 * time.Hour); mill.looks.Load() != looks || mill.Made() != 4 {
			t.Errorf("%d looks in a quiet day; %d tried", mill.looks.Load()-looks, mill.Made())
		}
		if again := mill.order(); again == before || mill.order() != again {
			t.Error("the order stays for a day, or not at all")
		}
		mill.stop()
		reads := mill.reads.Load()
		mill.start()
		if p := mill.order().At(0); p.Path != "/p/2.jpg" || !p.Printed {
			t.Errorf("right after a start the newest is %+v", p)
		}
		time.Sleep(time.Minute)
		if _, _, err := mill.Print(t.Context(), mill.fs, "/broken.jpg"); !errors.Is(err, photos.ErrNone) || mill.Made() != 0 || mill.reads.Load() != reads {
			t.Errorf("after a start %d were tried and %d read: %v", mill.Made(), mill.reads.Load()-reads, err)
		}
	})
}

func TestPrintsGoWithWhatIsRemovedForGood(t *testing.T) {
	inStreet(t, []ident.BoxID{"mill"}, func(t *testing.T, s *street) {
		s.photos(2)
		s.put("/folder/a.jpg", phototest.Photo{Seed: 9}.JPEG())
		mill := s.box("mill")
		time.Sleep(time.Minute)
		stays := mill.print("/p/1.jpg")
		for removed, path := range map[string]string{"/p/0.jpg": "/p/0.jpg", "/folder": "/folder/a.jpg"} {
			jpeg := mill.print(path)
			must(s.fs.Remove(t.Context(), removed, space.WriteOptions{}))
			if time.Sleep(48 * time.Hour); !mill.hasOnDisk(jpeg) {
				t.Errorf("the print of %s went while it can come back", path)
			}
			mark := must(s.store.Removed(t.Context(), "", 1))[0].Mark()
			_, _, err := s.store.Write(t.Context(), "ada", catalog.Op{Kind: catalog.Purge, Purge: []catalog.Mark{mark}}, 0)
			s.check(err)
			if time.Sleep(time.Minute); mill.hasOnDisk(jpeg) || !mill.hasOnDisk(stays) {
				t.Errorf("the print of %s stays, or another went", path)
			}
		}
	})
}

func TestAFullDiskShowsPhotosAndKeepsThemLater(t *testing.T) {
	inStreet(t, []ident.BoxID{"mill"}, func(t *testing.T, s *street) {
		mill := s.box("mill")
		mill.full.Store(true)
		s.photos(3)
		time.Sleep(time.Minute)
		jpeg := mill.print("/p/1.jpg")
		if files, _ := os.ReadDir(mill.dir); len(files) > 0 || mill.Made() != 1 || mill.order().At(0).Width == 0 {
			t.Errorf("on a full disk it wrote %v and made %d", files, mill.Made())
		}
		mill.full.Store(false)
		if time.Sleep(time.Hour); mill.printed() != 3 || !mill.hasOnDisk(jpeg) {
			t.Errorf("with room again it has %d", mill.printed())
		}
	})
}

func TestTheTinyPictureStandsInForAPrint(t *testing.T) {
	inStreet(t, []ident.BoxID{"mill"}, func(t *testing.T, s *street) {
		mill := s.box("mill")
		// Where the white quarter is, from the left and from the top, when the picture stands upright.
		for turn, white := range map[int]image.Point{1: {1, 1}, 2: {3, 1}, 3: {3, 3}, 4: {1, 3}, 5: {1, 1}, 6: {3, 1}, 7: {3, 3}, 8: {1, 3}} {
			path := fmt.Sprintf("/%d.jpg", turn)
			s.put(path, phototest.Photo{Width: 300, Height: 200, Turn: turn, Tiny: true}.JPEG())
			for _, want := range []bool{false, true} {
				jpeg, final, err := mill.Print(t.Context(), mill.fs, path)
				s.check(err)
				img := decoded(t, jpeg)
				size := img.Bounds().Size()
				red, _, _, _ := img.At(size.X*white.X/4, size.Y*white.Y/4).RGBA()
				if final != want || red < 0xf000 || (size.X < size.Y) != (turn >= 5) || 100*max(size.X, size.Y)/min(size.X, size.Y) != 150 {
					t.Errorf("turn %d, final %v: %v, red %x", turn, final, size, red)
				}
				synctest.Wait() // who has looked does not wait for the next round
			}
		}
	})
}

func TestTheNeighboursOfAScreenAreMadeAhead(t *testing.T) {
	inStreet(t, []ident.BoxID{"mill"}, func(t *testing.T, s *street) {
		s.photos(5)
		mill := s.box("mill")
		time.Sleep(time.Minute)
		must(mill.Screen(t.Context(), mill.fs, "/p/2.jpg"))
		synctest.Wait()
		s.store.LoseBytes()
		for i, want := range []bool{false, true, true, true, false} {
			if _, err := mill.Screen(t.Context(), mill.fs, fmt.Sprintf("/p/%d.jpg", i)); (err == nil) != want {
				t.Errorf("photo %d: %v", i, err)
			}
		}
	})
}
