//go:build bench

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/provision/statedir"
)

const (
	large   = 200 << 20
	oneLine = large / payload // seconds
)

// TestLarge: a film is put at one house, and travels to the others while somebody writes notes.
func TestLarge(t *testing.T) {
	needs(t)
	c := threeHouses(t)
	a := c.boxes[0]
	mia := c.writer(t, a, "mia")
	notes := writeNotes(t, c.writer(t, a, "ben").at(a))
	began := time.Now()
	var put sync.WaitGroup
	defer put.Wait()
	put.Go(func() {
		if err := mia.at(a).put("film", noise(large)); err != nil {
			t.Error(err)
		}
	})
	waiting := slices.Clone(c.boxes[1:])
	for _, name := range []string{"large_second_house", "large_third_house"} {
		soon(t, func() error {
			i := slices.IndexFunc(waiting, func(b *box) bool { return b.holds(mia, "film") == nil })
			if i < 0 {
				return waiting[0].holds(mia, "nothing")
			}
			waiting = slices.Delete(waiting, i, i+1)
			return nil
		})
		figure(name, time.Since(began).Seconds(), "s", oneLine)
	}
	figure("large_write_meanwhile", ms(notes()), "ms", ms(Trip))
}

// TestLargeBySyncthing is the same for the peer.
func TestLargeBySyncthing(t *testing.T) {
	needs(t, "syncthing")
	t.Parallel()
	s := newSyncthing(t)
	writeFiles(t, s.folders[0], 1, large)
	began := time.Now()
	s.scan(t)
	for i, name := range []string{"large_second_house_syncthing", "large_third_house_syncthing"} {
		s.await(t, 2+i, 1)
		figure(name, time.Since(began).Seconds(), "s", oneLine)
	}
}

// TestReturn: a box that was switched off fetches what two others have, while somebody writes notes at one of them.
func TestReturn(t *testing.T) {
	needs(t)
	c := threeHouses(t)
	a, b, late := c.boxes[0], c.boxes[1], c.boxes[2]
	mia, ben := c.writer(t, a, "mia"), c.writer(t, a, "ben")
	late.Stop()
	c.Free(true)
	must(t, mia.at(a).put("film", noise(large)))
	soon(t, func() error { return b.holds(mia, "film") })
	c.Free(false)
	for range 30 { // the boxes get used to their line again
		must(t, ben.at(a).putKept("note", noise(100)))
	}
	notes := writeNotes(t, ben.at(a))
	back := took(func() {
		late.boot(t)
		soon(t, func() error { return late.holds(mia, "film") })
	})
	figure("return", oneLine/back.Seconds(), "lines", 2)
	figure("return_write_meanwhile", ms(notes()), "ms", ms(Trip))
}

// holds returns nil when the box lists a file, and has as many bytes of chunks on its disk as a large one.
func (b *box) holds(p person, path string) error {
	time.Sleep(50 * time.Millisecond) // looking takes a processor that the boxes need
	chunks, err := filepath.Glob(filepath.Join(b.Dir, statedir.Chunks, "??", strings.Repeat("[0-9a-f]", 64)))
	if err != nil {
		return err
	}
	var bytes int64
	for _, c := range chunks {
		if info, err := os.Stat(c); err == nil {
			bytes += info.Size()
		}
	}
	if bytes < large {
		return fmt.Errorf("%s has %d bytes", b.name, bytes)
	}
	return p.at(b).has(path)
}

// writeNotes writes two a second until stop, which returns how long one usually took.
func writeNotes(t *testing.T, d door) (stop func() time.Duration) {
	done, result := make(chan struct{}), make(chan time.Duration)
	go func() { // ends with stop
		var all []time.Duration
		for {
			all = append(all, took(func() {
				if err := d.putKept("note", noise(100)); err != nil {
					t.Error(err)
				}
			}))
			select {
			case <-done:
				result <- median(all)
				return
			case <-time.After(400 * time.Millisecond):
			}
		}
	}()
	stop = sync.OnceValue(func() time.Duration { close(done); return <-result })
	t.Cleanup(func() { stop() })
	return stop
}
