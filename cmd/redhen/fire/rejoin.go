package fire

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/maintenance"
	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/sleep"
)

// partitionedWritesPerHouse is how many files each of two houses writes while it is partitioned from
// the other.
const partitionedWritesPerHouse = 20

// RunRejoin runs the scenario in which two partitioned houses both write, and one of them is
// declared lost and later rejoins. It checks that no write of either house is lost.
func RunRejoin(ctx context.Context, cfg Config) error {
	cfg.tell("Two houses lose contact. One is reported as lost, and then comes back.")
	return runScenario(ctx, cfg, scenarioPhase{"set up two houses", (*scenario).setUpTwoHouses}, scenarioPhase{"write in both houses while disconnected", (*scenario).writeWhilePartitioned},
		scenarioPhase{"take over in one house", (*scenario).takeOverAtSurvivingHouse}, scenarioPhase{"rejoin the other house", (*scenario).rejoinLostBox})
}

// writeWhilePartitioned has both houses write concurrently while the network between them is
// partitioned. Each house writes some files with unique names and some with names that the other
// house also uses. The function then kills boxA, so that the other house must assume that boxA is
// lost.
func (s *scenario) writeWhilePartitioned(ctx context.Context) error {
	if err := writeSmallFile(ctx, newDAVClient(s.boxA), s.writeLedger, "before.txt", nil); err != nil {
		return err
	}
	houseA, houseB, _, _ := scenarioHouses()
	if err := s.waitUntilHouseLossIsSurvivable(ctx, s.boxB, houseA.houseName, houseB.houseName); err != nil {
		return err
	}
	cancelDrill, err := s.partitionHouses(ctx)
	if err != nil {
		return err
	}
	defer cancelDrill()
	start := time.Now()
	var group errgroup.Group
	group.Go(func() error { return s.writeOwnAndConflictingFiles(ctx, s.boxA, "hen") })
	group.Go(func() error { return s.writeOwnAndConflictingFiles(ctx, s.boxB, "finch") })
	if err := group.Wait(); err != nil {
		return err
	}
	s.printSeconds("back_both_wrote_alone_in", time.Since(start))
	s.boxA.Kill()
	return nil
}

// partitionHouses cuts all connections between the two houses. To do so it has boxB start a fire
// drill, the product feature that takes another house offline to rehearse its loss. The returned
// function cancels the drill request, but the partition lasts for a minute regardless.
func (s *scenario) partitionHouses(ctx context.Context) (cancelDrill func(), err error) {
	houseA, houseB, _, _ := scenarioHouses()
	ctx, cancelDrill = context.WithCancel(ctx)
	silent, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := maintenance.RunDrill.Call(ctx, s.boxB.Client, maintenance.DrillRequest{HouseName: houseA.houseName, KeeperLogin: houseB.keeperLogin, Password: testPassword}, func(step maintenance.DrillProgress) {
			if step.Stage == drill.StageOffline {
				close(silent)
			}
		})
		ended <- err
	}()
	select {
	case <-silent:
		return cancelDrill, nil
	case err := <-ended:
		cancelDrill()
		return nil, fmt.Errorf("disconnect the house with a drill: %w", err)
	}
}

// writeOwnAndConflictingFiles writes files that only this box writes, and files whose names the
// other box uses too.
func (s *scenario) writeOwnAndConflictingFiles(ctx context.Context, box *boxproc.Box, boxName string) error {
	client := newDAVClient(box)
	for i := range partitionedWritesPerHouse {
		if err := writeSmallFile(ctx, client, s.isolatedWriteLedger, fmt.Sprintf("%s %03d.txt", boxName, i), nil); err != nil {
			return err
		}
		body := conflictingContent(boxName, i)
		if _, err := client.put(ctx, fmt.Sprintf("both %03d.txt", i), strings.NewReader(body)); err != nil {
			return err
		}
	}
	return nil
}

func conflictingContent(boxName string, i int) string {
	return fmt.Sprintf("%s wrote this, the %dth", boxName, i)
}

// rejoinLostBox restarts the lost box, waits until it asks to rejoin, and approves the request. It
// then verifies all files at both boxes.
func (s *scenario) rejoinLostBox(ctx context.Context) (err error) {
	houseA, houseB, _, _ := scenarioHouses()
	start := time.Now()
	if s.boxA, err = boxproc.Start(ctx, s.boxA.Config); err != nil {
		return err
	}
	if err := s.verifyFiles(ctx, s.boxA, s.writeLedger.durableFiles()); err != nil {
		return err
	}
	if err := s.waitForRejoinRequest(ctx, houseA.boxName); err != nil {
		return err
	}
	s.printSeconds("back_asked_to_come_home_after", time.Since(start))
	if err := s.runCLI(ctx, s.boxB, "", nil, "invite", "--approve", houseA.boxName); err != nil {
		return err
	}
	if err := s.waitUntilHouseLossIsSurvivable(ctx, s.boxB, houseA.houseName, houseB.houseName); err != nil {
		return err
	}
	s.printSeconds("back_safe_again_after", time.Since(start))
	for _, box := range []*boxproc.Box{s.boxA, s.boxB} {
		if err := errors.Join(s.verifyFiles(ctx, box, s.writeLedger.durableFiles()), s.verifyFiles(ctx, box, s.isolatedWriteLedger.allFiles())); err != nil {
			return err
		}
	}
	return s.verifyConflictCopies(ctx)
}

// waitForRejoinRequest waits until the named box asks to rejoin.
func (s *scenario) waitForRejoinRequest(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		var inv boxapi.InviteList
		err := s.runCLI(ctx, s.boxB, "", &inv, "invite", "--pending")
		if slices.ContainsFunc(inv.PendingBoxes, func(w boxapi.PendingBox) bool { return w.BoxName == name && w.IsRejoining }) {
			return nil
		}
		if sleep.For(ctx, pollInterval) != nil {
			return fmt.Errorf("%s never asked to rejoin: %w", name, errors.Join(ctx.Err(), err))
		}
	}
}

// verifyConflictCopies checks the files that both houses wrote under the same name. One version
// must have that name, and the other must exist as a conflict copy.
func (s *scenario) verifyConflictCopies(ctx context.Context) error {
	houseA, houseB, _, _ := scenarioHouses()
	client := newDAVClient(s.boxA)
	var lost []error
	for i := range partitionedWritesPerHouse {
		texts := map[fileHash]bool{}
		names := []string{fmt.Sprintf("both %03d.txt", i)}
		for _, day := range []time.Time{s.startTime, time.Now()} { // conflict copy names contain the date, which may have changed during the run
			names = append(names, conflictCopyName(i, houseA.houseName, day), conflictCopyName(i, houseB.houseName, day))
		}
		for _, name := range names {
			if got, err := client.downloadAndHash(ctx, name); err == nil {
				texts[got] = true
			}
		}
		for _, boxName := range []string{"hen", "finch"} {
			if !texts[sha256.Sum256([]byte(conflictingContent(boxName, i)))] {
				lost = append(lost, fmt.Errorf("the conflicting write of %s to both %03d.txt is missing", boxName, i))
			}
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("LOST: %w", errors.Join(lost[:min(len(lost), 5)]...))
	}
	s.printCount("back_same_names_side_by_side", partitionedWritesPerHouse, "pairs")
	s.tell("  Both have every file, and both versions of the %d files that clashed.", partitionedWritesPerHouse)
	return nil
}

// conflictCopyName returns the name of the conflict copy of file i that was written at a house on
// the given day.
func conflictCopyName(i int, house string, day time.Time) string {
	return fmt.Sprintf("both %03d (kept at %s, %s).txt", i, house, day.UTC().Format("2 Jan"))
}
