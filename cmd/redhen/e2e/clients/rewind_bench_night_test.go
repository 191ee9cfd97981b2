//go:build night

package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/rewind"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// BenchmarkRewind rewinds a space in which every file was damaged. It reports the box's CPU time,
// the bytes that it wrote, and its peak memory without mapped files, which the kernel can drop.
func BenchmarkRewind(b *testing.B) {
	for _, count := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			c := newCircle(b, 1)
			before := c.generateScrambledDocs(count)
			ctx, stop := context.WithCancel(c.ctx)
			peak := make(chan float64)
			go func() {
				highest := 0.0
				for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
					highest = max(highest, c.sumProcessFigures("status", anonymousKiBPattern))
				}
				peak <- highest
			}()
			ticks, written := c.sumProcessFigures("stat", cpuTicksPattern), c.sumProcessFigures("io", writtenBytesPattern)
			b.ResetTimer()
			preview, errPreview := fileapi.PreviewRewind.Call(c.ctx, c.boxes[0].Client, fileapi.RewindRequest{Space: testUser, Request: rewind.Request{To: before}})
			previewTime := b.Elapsed()
			last, err := fileapi.Rewind.Call(c.ctx, c.boxes[0].Client, fileapi.RewindRequest{Space: testUser, Request: preview.Request}, func(fileapi.RewindProgress) {})
			b.StopTimer()
			stop()
			b.ReportMetric(<-peak/1024, "peak-MiB")
			b.ReportMetric(previewTime.Seconds(), "preview-s")
			b.ReportMetric((c.sumProcessFigures("stat", cpuTicksPattern)-ticks)/100, "cpu-s")
			b.ReportMetric((c.sumProcessFigures("io", writtenBytesPattern)-written)/1e6, "written-MB")
			result := cmp.Or(last.Result, &rewind.Result{})
			if errPreview != nil || err != nil || result.Skipped.Count > 0 || result.Restored.Count+result.Reverted.Count+result.Moved.Count != count {
				b.Fatalf("%+v: %v, %v", result, errPreview, err)
			}
		})
	}
}

// Figures in the files of /proc/PID. A tick is 10 ms.
var (
	anonymousKiBPattern = regexp.MustCompile(`RssAnon:\s+(\d+) kB`)
	cpuTicksPattern     = regexp.MustCompile(`\) (?:\S+ ){11}(\d+) (\d+)`) // utime and stime
	writtenBytesPattern = regexp.MustCompile(`wchar: (\d+)`)
)

// sumProcessFigures adds the numbers that pattern captures in a /proc file of the first box.
func (c *testCircle) sumProcessFigures(file string, pattern *regexp.Regexp) (sum float64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", c.boxes[0].PID(), file))
	for _, m := range pattern.FindSubmatch(text) {
		n, _ := strconv.ParseFloat(string(m), 64) // the whole match is no number
		sum += n
	}
	return sum
}

// generateScrambledDocs has the effect of uploadDocs and scrambleDocs on a circle of one box, and
// returns a time between the two. It saves minutes by writing to the state file of the stopped box.
func (c *testCircle) generateScrambledDocs(count int) (before time.Time) {
	c.makeFolder(c.t, "docs")
	c.boxes[0].Stop()
	paths, _ := filepath.Glob(filepath.Join(c.boxes[0].StateDir, statedir.ShardsDir, "*.db"))
	before = time.Now().Add(-time.Hour)
	for _, statePath := range paths {
		if strings.HasPrefix(filepath.Base(statePath), ident.CircleShard.String()) {
			continue
		}
		s, err := kv.Open(statePath)
		if err != nil {
			c.t.Fatal(err)
		}
		index, term := s.AppliedPosition()
		err = s.ApplyRepair(index, term, func(tx kv.Writer) error { return writeScrambledDocs(tx, index, count, before) })
		_, errBackup := s.WriteSnapshot(statePath + statedir.SuffixStateBackup)
		_, errState := s.WriteSnapshot(statePath + statedir.SuffixNew)
		if err := errors.Join(err, errBackup, errState, s.Close(), os.Rename(statePath+statedir.SuffixNew, statePath)); err != nil {
			c.t.Fatal(err)
		}
	}
	c.restartBox(0)
	c.waitUntilReplicated(0)
	return before
}

// writeScrambledDocs does nothing to a catalog without the folder "docs". Its writes are one
// millisecond apart, and the damage begins at the time before.
func writeScrambledDocs(tx kv.Writer, index uint64, count int, before time.Time) (err error) {
	docs, errDocs := catalog.View{Reader: tx}.Stat("docs")
	if errDocs != nil {
		return nil
	}
	w := catalog.Write{ID: catalog.WriteID{Box: docs.VersionID.Box, Incarnation: 1 << 63}, Author: docs.Author,
		Time: before.UnixMilli() - 2*int64(count), LeaderTime: catalog.View{Reader: tx}.LastWriteClock().CatalogTime}
	apply := func(op catalog.Op) catalog.Outcome {
		w.ID.Seq++
		w.Time, w.LeaderTime, w.DedupFloor, w.Op, w.Op.ModTime = w.Time+1, w.LeaderTime+1, w.ID.Seq, op, w.Time
		if op.Kind == catalog.Put {
			w.Op.Content = &manifest.Content{Size: 100, Inline: fmt.Appendf(nil, "%100d", w.ID.Seq)}
		}
		out, errApply := catalog.Apply(tx, index, w.ForLevel(catalog.LatestFormatLevel), nil)
		if errApply != nil || out.Status != catalog.Done {
			err = fmt.Errorf("%+v: %v, %v", op, out.Status, errApply)
		}
		return out
	}
	top, dir := apply(catalog.Op{Kind: catalog.Mkdir, Name: "generated"}).Node, catalog.RootNodeID
	files := make([]catalog.Outcome, count)
	for i := range files {
		folder, name := path.Split(rewindDocName(i))
		if i%500 == 0 {
			dir = apply(catalog.Op{Kind: catalog.Mkdir, Dir: top, Name: path.Base(folder)}).Node
		}
		files[i] = apply(catalog.Op{Kind: catalog.Put, Dir: dir, Name: name})
	}
	w.Time = before.UnixMilli()
	for i, f := range files {
		op := catalog.Op{Kind: catalog.Remove, Node: f.Node, Dir: f.Dir, Name: f.Name, BaseVersion: f.VersionID}
		switch i % 4 {
		case 0:
			op.Kind = catalog.Put
		case 1:
			op.Kind, op.ToDir, op.ToName = catalog.Move, f.Dir, f.Name+".locked"
		case 2:
			apply(catalog.Op{Kind: catalog.Put, Dir: f.Dir, Name: f.Name + ".locked"})
		}
		apply(op)
	}
	return err
}
