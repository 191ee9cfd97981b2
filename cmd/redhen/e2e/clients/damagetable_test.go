//go:build night

package clients

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/appliance/appliancetest/corrupt"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

// TestDamageTable_MatchesRealBinary checks the table under "Damage" in raftnode/DESIGN.md against
// the real program. For each row, all of the row's files suffer one of its kinds of damage while
// the other boxes are offline. Then the other boxes come back.
func TestDamageTable_MatchesRealBinary(t *testing.T) {
	design, err := os.ReadFile("../../../../raftnode/DESIGN.md")
	rows, readErr := corrupt.ParseDamageTable(string(design))
	if err := errors.Join(err, readErr); err != nil {
		t.Fatal(err)
	}
	c := damageFixture{testCircle: newCircle(t, 3), snapshotDir: t.TempDir(), replicatedFiles: map[string]fileHash{}, pendingFiles: map[string]fileHash{}}
	c.simulateDay(1)
	c.replaceDir(c.yesterdayDir(), c.boxes[0].StateDir)
	for i := range c.boxes {
		c.restartBox(i)
	}
	c.simulateDay(2)
	for i, b := range c.boxes {
		c.replaceDir(filepath.Join(c.snapshotDir, boxNames()[i]), b.StateDir)
	}
	for i, row := range rows {
		h := row.Damages[i%len(row.Damages)]
		t.Run(fmt.Sprintf("%s/%s", row.CombinedFileGroup().Name, h), func(sub *testing.T) {
			c.t = sub
			defer func() { boxproc.StopAll(c.boxes...); c.t = t }()
			c.checkRow(row, h)
		})
	}
}

// damageFixture is a circle together with saved copies of its state directories. The first box is
// the one that gets damaged.
type damageFixture struct {
	*testCircle
	snapshotDir     string
	replicatedFiles map[string]fileHash // files that all houses have
	pendingFiles    map[string]fileHash // files written while the first box was partitioned
}

// corruptionMarker is a text that occurs in the circle state and in the test's file names. To
// simulate corruption, the test searches the box's files for this text and flips bits there.
const corruptionMarker = "all her programs"

// yesterdayDir returns the directory that holds a copy of the first box's state directory, saved
// after the first simulated day of writes.
func (f damageFixture) yesterdayDir() string { return filepath.Join(f.snapshotDir, "yesterday") }

func (f damageFixture) replaceDir(to, from string) {
	if err := errors.Join(os.RemoveAll(to), corrupt.CopyStateDir(to, from)); err != nil {
		f.t.Fatal(err)
	}
}

// simulateDay writes files at the first box, first with all boxes online and then while the box is
// partitioned. All boxes are stopped afterwards.
func (f damageFixture) simulateDay(day uint64) {
	write := func(into map[string]fileHash, size int64) {
		name := fmt.Sprintf("%s %d %d", corruptionMarker, day, size)
		into[name] = f.putFile(0, name, day, size).hash
	}
	maps.Copy(f.replicatedFiles, f.pendingFiles)
	clear(f.pendingFiles)
	f.waitUntilReplicated(0)
	write(f.replicatedFiles, 100)
	write(f.replicatedFiles, 100_000)
	f.waitUntilReplicated(0)
	boxproc.StopAll(f.boxes...)
	f.restartBox(0)
	write(f.pendingFiles, 200)
	write(f.pendingFiles, 300)
	f.boxes[0].Stop()
}

// checkRow restores the saved state directories, damages the first box, and checks that it behaves
// as the row describes.
func (f damageFixture) checkRow(row corrupt.DamageTableRow, h corrupt.Damage) {
	for i, b := range f.boxes {
		f.replaceDir(b.StateDir, filepath.Join(f.snapshotDir, boxNames()[i]))
	}
	if _, err := (corrupt.StateDir{Path: f.boxes[0].StateDir, EarlierCopyDir: f.yesterdayDir(), BitFlipMarker: corruptionMarker}).ApplyDamage(h, row.CombinedFileGroup().FileKinds); err != nil {
		f.t.Fatal(err)
	}
	files := maps.Clone(f.replicatedFiles)
	maps.Copy(files, f.pendingFiles)
	f.restartBox(0)
	works := f.probeReadsAndWrites(files)
	cell := row.Expectations[corrupt.PeersOffline]
	if i := slices.Index(cell.RequiredFaults, status.CodeDataMissing); i >= 0 { // treat this fault as optional, because a box with peers reports it only after five minutes
		cell.RequiredFaults, cell.OptionalFaults = slices.Delete(slices.Clone(cell.RequiredFaults), i, i+1), append(slices.Clone(cell.OptionalFaults), status.CodeDataMissing)
	}
	f.eventually("it is as the table says", func(context.Context) error {
		return cell.CheckFaults(f.firstBoxFaults(), append(corrupt.PeersOffline.BaselineFaults(), hostMachineFaultCodes()...)...)
	})
	if !cell.Availability.MatchesObserved(works) {
		f.t.Errorf("works: %s; the table has %s", works, cell.Availability)
	}
	if row.NeedsKeeperAction {
		return
	}
	if row.LosesData {
		files = f.replicatedFiles
	}
	f.restartBox(1)
	f.restartBox(2)
	for i := range f.boxes {
		for name, want := range files {
			f.eventually(name+" is at "+boxNames()[i], func(ctx context.Context) error {
				if got, err := f.downloadHash(ctx, i, name); got != want {
					return errors.Join(errors.New("not its bytes"), err)
				}
				return nil
			})
		}
	}
	f.checkWritesReplicate()
}

// firstBoxFaults returns the faults that the first box reports, even if it is running in degraded
// mode.
func (f damageFixture) firstBoxFaults() []status.Fault {
	if info, err := boxapi.GetBox.Get(f.ctx, f.boxes[0].Client); err == nil && !info.DegradedReason.IsZero() {
		return []status.Fault{{Code: status.FaultCode(info.DegradedReason.Code)}}
	}
	return f.statusReport(0).Faults
}

// probeReadsAndWrites tests which reads and writes a client can perform at the first box.
func (f damageFixture) probeReadsAndWrites(files map[string]fileHash) corrupt.Availability {
	read := 0
	for name, want := range files {
		if a, err := f.davRequest(f.ctx, 0, http.MethodGet, name, nil); err == nil && a.hash == want {
			read++
		}
	}
	a, err := f.davRequest(f.ctx, 0, http.MethodPut, "after", newSeededReader(9, 70_000))
	return corrupt.ObservedAvailability(read, len(files), err == nil && a.statusCode == http.StatusCreated)
}

// hostMachineFaultCodes returns the faults that a box may report about the machine on which the
// test runs.
func hostMachineFaultCodes() []status.FaultCode {
	return []status.FaultCode{status.CodeDiskNearlyFull, status.CodeDiskErrors, status.CodeDiskWorn, status.CodeBetterDiskAvailable, status.CodeOverheating, status.CodeBoxesSeemInSameHouse}
}
