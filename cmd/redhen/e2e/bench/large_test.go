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
	largeFileSize         = 200 << 20
	uplinkTransferSeconds = largeFileSize / payloadBytesPerSecond // time to send the large file once over one uplink
)

// TestLarge_ReplicationTime uploads a video at one house and measures how long it takes to reach
// the other houses. Another user writes small files in the meantime.
func TestLarge_ReplicationTime(t *testing.T) {
	requireTools(t)
	c := newThreeHouseCircle(t)
	a := c.boxes[0]
	mia := c.addUserLedBy(t, a, "mia")
	stopWrites := startSmallWrites(t, c.addUserLedBy(t, a, "ben").clientFor(a))
	began := time.Now()
	var put sync.WaitGroup
	defer put.Wait()
	put.Go(func() {
		if err := mia.clientFor(a).putFile("film", randomData(largeFileSize)); err != nil {
			t.Error(err)
		}
	})
	waiting := slices.Clone(c.boxes[1:])
	for _, name := range []string{"large_second_house", "large_third_house"} {
		eventually(t, func() error {
			i := slices.IndexFunc(waiting, func(b *testBox) bool { return b.checkHasLargeFile(mia, "film") == nil })
			if i < 0 {
				return waiting[0].checkHasLargeFile(mia, "nothing")
			}
			waiting = slices.Delete(waiting, i, i+1)
			return nil
		})
		printMeasurement(name, time.Since(began).Seconds(), "s", uplinkTransferSeconds)
	}
	printMeasurement("large_write_meanwhile", milliseconds(stopWrites()), "ms", milliseconds(RoundTripTime))
}

// TestLarge_SyncthingBaseline measures how long Syncthing takes to replicate a file of
// largeFileSize bytes, as a baseline for redhen's replication time.
func TestLarge_SyncthingBaseline(t *testing.T) {
	requireTools(t, "syncthing")
	t.Parallel()
	s := newSyncthingCluster(t)
	writeRandomFiles(t, s.folders[0], 1, largeFileSize)
	began := time.Now()
	s.rescanFolder(t)
	for i, name := range []string{"large_second_house_syncthing", "large_third_house_syncthing"} {
		s.waitForFiles(t, 2+i, 1)
		printMeasurement(name, time.Since(began).Seconds(), "s", uplinkTransferSeconds)
	}
}

// TestReturn_CatchUpAfterDowntime measures how fast a box that was switched off fetches a large
// file that the two other boxes have. A user writes small files at one of those boxes in the
// meantime.
func TestReturn_CatchUpAfterDowntime(t *testing.T) {
	requireTools(t)
	runBesideIdle(t)
	c := newThreeHouseCircle(t)
	a, b, offline := c.boxes[0], c.boxes[1], c.boxes[2]
	mia, ben := c.addUserLedBy(t, a, "mia"), c.addUserLedBy(t, a, "ben")
	offline.Stop()
	c.SetUnthrottled(true)
	must(t, mia.clientFor(a).putFile("film", randomData(largeFileSize)))
	eventually(t, func() error { return b.checkHasLargeFile(mia, "film") })
	c.SetUnthrottled(false)
	for range 30 { // let the boxes adapt to the throttled network again
		must(t, ben.clientFor(a).putDurable("note", randomData(100)))
	}
	stopWrites := startSmallWrites(t, ben.clientFor(a))
	catchUpTime := timeCall(func() {
		offline.startProcess(t)
		eventually(t, func() error { return offline.checkHasLargeFile(mia, "film") })
	})
	printMeasurement("return", uplinkTransferSeconds/catchUpTime.Seconds(), "lines", 2)
	printMeasurement("return_write_meanwhile", milliseconds(stopWrites()), "ms", milliseconds(RoundTripTime))
}

// checkHasLargeFile returns nil if the box lists the file and its chunks on disk add up to at least
// largeFileSize bytes.
func (b *testBox) checkHasLargeFile(p testUser, path string) error {
	if bytes := b.pollChunkBytes(); bytes < largeFileSize {
		return fmt.Errorf("%s has %d bytes", b.name, bytes)
	}
	return p.clientFor(b).checkExists(path)
}

// pollChunkBytes waits briefly, and returns the total size of the chunks on the disk of the box.
func (b *testBox) pollChunkBytes() int64 {
	time.Sleep(50 * time.Millisecond)                                                                               // polling takes CPU time that the boxes need
	chunks, _ := filepath.Glob(filepath.Join(b.StateDir, statedir.ChunksDir, "??", strings.Repeat("[0-9a-f]", 64))) // the pattern is valid
	var bytes int64
	for _, c := range chunks {
		if info, err := os.Stat(c); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// startSmallWrites writes two small files per second until stop is called. The stop function
// returns the median duration of a write.
func startSmallWrites(t *testing.T, d userClient) (stop func() time.Duration) {
	done, result := make(chan struct{}), make(chan time.Duration)
	go func() { // exits when stop is called
		var durations []time.Duration
		for {
			durations = append(durations, timeCall(func() {
				if err := d.putDurable("note", randomData(100)); err != nil {
					t.Error(err)
				}
			}))
			select {
			case <-done:
				result <- median(durations)
				return
			case <-time.After(400 * time.Millisecond):
			}
		}
	}()
	stop = sync.OnceValue(func() time.Duration { close(done); return <-result })
	t.Cleanup(func() { stop() })
	return stop
}
