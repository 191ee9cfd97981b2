//go:build long

package appliancetest_test

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/chunk"
)

var lineMiB = flag.Int("line-mib", 24, "how much crosses the lines in the tests of large files")

const (
	lineTrip = 100 * time.Millisecond
	lineBits = 40e6
	// linePayload is the bytes per second that a line leaves beside the headers of IP, UDP and QUIC.
	linePayload = lineBits / 8 * 0.96
)

// street is three houses whose routers queue for a round trip.
type street struct {
	*appliancetest.World
	t               *testing.T
	oak, mill, hill *appliancetest.Box
}

func inStreet(t *testing.T, fn func(s street)) {
	synctest.Test(t, func(t *testing.T) {
		s := street{t: t, World: appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: lineTrip / 2}})}
		house := func(name string) *appliancetest.Box {
			r := s.Net.Router(p2ptest.FullCone)
			r.Shape(lineBits, 0, int(lineBits/8*lineTrip.Seconds()))
			r.Mapping(p2ptest.AllowMapping)
			return s.Box(name, name+" house", r.Spot())
		}
		s.oak, s.mill, s.hill = house("oak"), house("mill"), house("hill")
		s.oak.Found("Henhouse", "ada")
		time.Sleep(10 * time.Second) // the routers are asked for ports
		s.mill.Join(s.oak, "bert")
		s.hill.Join(s.oak, "carl")
		s.AwaitComplete(3, 5*time.Minute)
		fn(s)
	})
}

func (s street) files(b *appliancetest.Box) *space.FS {
	fs, err := b.Files(s.t.Context(), "ada")
	if err != nil {
		s.t.Fatal(err)
	}
	return fs
}

// load is files by their paths.
type load map[string][]byte

func film() load { return load{"/film.mp4": random(1, *lineMiB<<20)} }

func folder() load {
	l := load{}
	for i, left := 0, *lineMiB<<20; left > 0; i++ {
		size := min(left, 3e6+i*1_700_003%5e6)
		l[fmt.Sprintf("/%d.jpg", i)], left = random(byte(i), size), left-size
	}
	return l
}

// oneLine is how long one line takes for it.
func (l load) oneLine() time.Duration {
	size := 0
	for _, body := range l {
		size += len(body)
	}
	return time.Duration(float64(size) / linePayload * float64(time.Second))
}

// put brings it over a home network, four files at a time.
func (s street) put(fs *space.FS, l load) {
	var all sync.WaitGroup
	seats := make(chan struct{}, 4)
	for path, body := range l {
		seats <- struct{}{}
		all.Go(func() {
			defer func() { <-seats }()
			if _, err := fs.Put(s.t.Context(), path, slowly{bytes.NewReader(body), 100e6}, space.PutOptions{Size: int64(len(body))}); err != nil {
				s.t.Error(err)
			}
		})
	}
	all.Wait()
}

// await returns when a box has the bytes and the names of a load.
func (s street) await(b *appliancetest.Box, fs *space.FS, l load) time.Time {
	end := time.Now().Add(time.Minute + 3*l.oneLine())
	until := func(try func() error) {
		for try() != nil && time.Now().Before(end) {
			time.Sleep(20 * time.Millisecond)
		}
	}
	for path, body := range l {
		for part := range slices.Chunk(body, chunk.Size) {
			name := chunk.Sum(part).String()
			until(func() error { _, err := os.Stat(filepath.Join(b.Dir, statedir.Chunks, name[:2], name)); return err })
		}
		until(func() error { _, err := fs.Stat(s.t.Context(), path); return err })
	}
	return time.Now()
}

// notes writes a small file twice a second until the function is called, which checks how long that took.
func (s street) notes(fs *space.FS) (check func()) {
	var took []time.Duration
	var writer sync.WaitGroup
	stop := make(chan struct{})
	writer.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(400 * time.Millisecond):
			}
			began := time.Now()
			if a, err := fs.Put(s.t.Context(), fmt.Sprint("/note ", i), bytes.NewReader([]byte("milk")), space.PutOptions{}); err != nil || a.Kept < 2 {
				s.t.Errorf("a note: %+v, %v", a, err)
			}
			took = append(took, time.Since(began))
		}
	})
	return func() {
		close(stop)
		writer.Wait()
		slices.Sort(took)
		median, worst := took[len(took)/2], took[len(took)-1]
		s.t.Logf("small writes meanwhile: %v at the median, %v at most", median, worst)
		if median > 18*lineTrip/10 || worst > 4*lineTrip {
			s.t.Error("they waited behind bulk")
		}
	}
}

// within checks a time against a multiple of one line's. QUIC begins slowly, and questions and names take round trips.
func (s street) within(what string, took time.Duration, l load, times float64, trips time.Duration) {
	s.t.Logf("%s after %v: %.3f times one line's %v", what, took, took.Seconds()/l.oneLine().Seconds(), l.oneLine())
	if limit := time.Duration(times*float64(l.oneLine())) + trips*lineTrip; took > limit {
		s.t.Errorf("want at most %v", limit)
	}
}

func eachLoad(t *testing.T, fn func(s street, l load)) {
	for name, l := range map[string]func() load{"film": film, "photos": folder} {
		t.Run(name, func(t *testing.T) { inStreet(t, func(s street) { fn(s, l()) }) })
	}
}

// The writer's line is full and carries each byte once, the third copy is made while the second
// is, and a small write hardly notices.
func TestLargeFilesFillTheLine(t *testing.T) {
	eachLoad(t, func(s street, l load) {
		oak, mill, hill := s.files(s.oak), s.files(s.mill), s.files(s.hill)
		began, check := time.Now(), s.notes(oak)
		var at [2]time.Time
		var all sync.WaitGroup
		all.Go(func() { s.put(oak, l) })
		all.Go(func() { at[0] = s.await(s.mill, mill, l) })
		all.Go(func() { at[1] = s.await(s.hill, hill, l) })
		all.Wait()
		check()
		s.within("in the second house", min(at[0].Sub(began), at[1].Sub(began)), l, 1.02, 16)
		s.within("in the third house", max(at[0].Sub(began), at[1].Sub(began)), l, 1.08, 28)
	})
}

// A house that returns fills the lines of both others, and who reads there meanwhile goes first.
func TestAHouseCatchesUpFromTwo(t *testing.T) {
	eachLoad(t, func(s street, l load) {
		s.hill.Stop()
		oak, last := s.files(s.oak), load{"/last.jpg": random(200, 1e6)}
		s.put(oak, l)
		s.await(s.mill, s.files(s.mill), l)
		s.put(oak, last)
		s.hill.Start()
		s.Until("hill fetches", time.Minute, func() bool {
			fs, err := s.hill.Files(s.t.Context(), "ada")
			if err == nil {
				_, err = fs.Stat(s.t.Context(), "/last.jpg")
			}
			return err == nil
		})
		hill := s.files(s.hill)
		began, check := time.Now(), s.notes(oak)
		time.Sleep(1200 * time.Millisecond)
		s.within("read", s.read(hill, "/last.jpg"), last, 1.1, 3)
		s.within("caught up", s.await(s.hill, hill, l).Sub(began), l, 0.52, 15)
		check()
	})
}

// read returns how long it takes to read a file.
func (s street) read(fs *space.FS, path string) time.Duration {
	began := time.Now()
	f, err := fs.Open(s.t.Context(), path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer f.Close()
	if _, err := io.Copy(io.Discard, f); err != nil {
		s.t.Fatal(err)
	}
	return time.Since(began)
}
