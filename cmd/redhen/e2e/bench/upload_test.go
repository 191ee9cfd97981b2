//go:build bench

package bench

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// TestUpload_CPUTimePerGB measures the CPU time for receiving files over the LAN at a box that is
// alone in its circle. The baseline hashes and writes the same bytes from memory, without a network.
//
// A box hashes on all cores, and the virtual cores of a server slow each other down. There is
// therefore a second baseline that also uses all cores.
func TestUpload_CPUTimePerGB(t *testing.T) {
	requireTools(t)
	const size, photoSize, rounds = 120e6, 3e6, 5
	c := newCircle(t, t.TempDir())
	b := c.boxes[0]
	d := c.addUser(t, b, "mia").clientFor(b)
	data := make([]byte, size)
	files := 0
	upload := func(fileSize int) time.Duration {
		_, err := io.ReadFull(randomData(size), data)
		must(t, err)
		return b.process().cpuTimeDuring(t, func() {
			for content := range slices.Chunk(data, fileSize) {
				files++
				must(t, d.putFile(fmt.Sprint("file", files), &io.LimitedReader{R: bytes.NewReader(content), N: int64(len(content))}))
			}
		})
	}
	var film, photos, oneCore, allCores []time.Duration
	for range rounds {
		film = append(film, upload(size))
		oneCore = append(oneCore, hashAndWriteCPUTime(t, data, 1))
		photos = append(photos, upload(photoSize))
		allCores = append(allCores, hashAndWriteCPUTime(t, data, runtime.NumCPU()))
	}
	perGB := func(times []time.Duration) float64 { return median(times).Seconds() * 1e9 / size }
	printMeasurement("upload", perGB(film), "s/GB", perGB(oneCore))
	printMeasurement("upload_beside_all_cores", perGB(film), "s/GB", perGB(allCores))
	printMeasurement("upload_photos_beside_all_cores", perGB(photos), "s/GB", perGB(allCores))
}

// hashAndWriteCPUTime divides data among the given number of concurrent calls of hashAndWrite, and
// returns their CPU time.
func hashAndWriteCPUTime(t *testing.T, data []byte, writers int) time.Duration {
	return processID(os.Getpid()).cpuTimeDuring(t, func() {
		var group errgroup.Group
		for part := range slices.Chunk(data, len(data)/writers+1) {
			path := filepath.Join(t.TempDir(), "file")
			group.Go(func() error { return hashAndWrite(path, part) })
		}
		must(t, group.Wait())
	})
}

// hashAndWrite passes data through SHA-256, writes it to a new file and syncs that file once.
func hashAndWrite(path string, data []byte) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	w := io.MultiWriter(sha256.New(), f)
	for block := range slices.Chunk(data, 1<<20) {
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
	return f.Sync()
}
