package fire

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/sleep"
)

// survivorWriteCount is how many files the two-house scenario writes at the surviving house after
// the other house is lost.
const survivorWriteCount = 200

// RunTwoHouses runs the scenario in which one of two houses is lost, so that no Raft group has a
// majority left. Users log in at the surviving house, read all files and continue to write. The
// keeper of that house declares the other house lost. A box in a new house then joins, so that all
// data is stored in two houses again.
func RunTwoHouses(ctx context.Context, cfg Config) error {
	cfg.tell("Two houses: one burns down during an upload, and the other carries on alone.")
	return runScenario(ctx, cfg, scenarioPhase{"set up two houses", (*scenario).setUpTwoHouses}, scenarioPhase{"destroy one house", (*scenario).destroyOneOfTwoHouses},
		scenarioPhase{"take over in the other house", (*scenario).takeOverAtSurvivingHouse}, scenarioPhase{"add a new house", (*scenario).addNewHouse})
}

func (s *scenario) setUpTwoHouses(ctx context.Context) (err error) {
	houseA, houseB, _, _ := scenarioHouses()
	if s.boxA, err = boxproc.StartOnFreePorts(ctx, s.BinaryPath, s.dir, "a"); err != nil {
		return err
	}
	if s.boxB, err = boxproc.StartOnFreePorts(ctx, s.BinaryPath, s.dir, "b"); err != nil {
		return err
	}
	if err := s.runCLI(ctx, s.boxA, testPassword, nil, "found", "--circle", "Two Friends", "--house", houseA.houseName, "--box", houseA.boxName, "--keeper", houseA.keeperLogin); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxA, s.boxB, houseB); err != nil {
		return err
	}
	if err := s.runCLI(ctx, s.boxA, testPassword, nil, "account", "add", testUserLogin); err != nil {
		return err
	}
	if err := s.waitUntilHouseLossIsSurvivable(ctx, s.boxA, houseA.houseName, houseB.houseName); err != nil {
		return err
	}
	s.printSeconds("two_houses_ready", time.Since(s.startTime))
	return nil
}

func (s *scenario) destroyOneOfTwoHouses(ctx context.Context) error {
	moment := 0.05 + 0.9*s.rng.Float64()
	s.printMetric("two_moment", fmt.Sprintf("%.2f", moment), "of the upload")
	up, err := s.startUpload(ctx, s.boxA)
	if err != nil {
		return err
	}
	defer up.stop()
	if err := up.waitForProgress(ctx, moment); err != nil {
		return err
	}
	s.boxA.Kill()
	fireTime := time.Now()
	up.stop()
	if err := os.RemoveAll(s.boxA.StateDir); err != nil {
		return err
	}
	s.boxA = nil
	cookie, err := logIn(ctx, s.boxB)
	if err == nil {
		err = checkFilesPage(ctx, s.boxB, cookie)
	}
	if err != nil {
		return fmt.Errorf("log in at the surviving house: %w", err)
	}
	s.printSeconds("two_logged_in_at_the_other_after", time.Since(fireTime))
	client := newDAVClient(s.boxB)
	if err := writeSmallFile(ctx, client, s.isolatedWriteLedger, "first alone.txt", nil); err != nil {
		return fmt.Errorf("first write at the surviving house: %w", err)
	}
	first := time.Since(fireTime)
	s.printSeconds("two_first_write_answered_after", first)
	if first > maxFirstWriteDelay {
		return fmt.Errorf("the first write was answered after %v, want %v at most", first, maxFirstWriteDelay)
	}
	start := time.Now()
	if err := s.verifySurvivors(ctx, first); err != nil {
		return err
	}
	for i := range survivorWriteCount {
		if err := writeSmallFile(ctx, client, s.isolatedWriteLedger, fmt.Sprintf("alone %03d.txt", i), nil); err != nil {
			return fmt.Errorf("write %d at the surviving house: %w", i, err)
		}
	}
	s.printSeconds("two_read_all_and_wrote_200_in", time.Since(start))
	durable, singleCopy := s.writeLedger.countFilesByDurability()
	s.printCount("two_writes_kept_in_two_houses", durable, "writes")
	s.printCount("two_writes_kept_in_the_burnt_house_alone", singleCopy, "writes")
	return nil
}

// maxFirstWriteDelay is the time within which a write must be acknowledged after the other house
// goes offline. A box takes four seconds to notice the outage.
const maxFirstWriteDelay = 10 * time.Second

// takeOverAtSurvivingHouse has the keeper of the surviving house declare the other house lost, and waits until all
// writes are committed.
func (s *scenario) takeOverAtSurvivingHouse(ctx context.Context) error {
	houseA, houseB, _, _ := scenarioHouses()
	start := time.Now()
	if err := s.declareHouseLost(ctx, s.boxB, houseA.houseName, houseB.keeperLogin); err != nil {
		return err
	}
	s.printSeconds("two_taken_over_after", time.Since(start))
	if err := writeSmallFile(ctx, newDAVClient(s.boxB), s.isolatedWriteLedger, "after the takeover.txt", nil); err != nil {
		return err
	}
	if err := s.waitForStatus(ctx, s.boxB, hasNoPendingWrites); err != nil {
		return err
	}
	s.printSeconds("two_all_decided_after", time.Since(start))
	return nil
}

func hasNoPendingWrites(r status.Report) bool {
	return !slices.ContainsFunc(r.Spaces, func(sp status.Space) bool { return sp.UnreplicatedWrites > 0 })
}

// addNewHouse has a new box join from a new house under write load, and then verifies all files.
func (s *scenario) addNewHouse(ctx context.Context) (err error) {
	_, houseB, houseC, _ := scenarioHouses()
	start := time.Now()
	writes := startWriteWorkload(ctx, s.boxB, s.isolatedWriteLedger)
	defer writes.stop()
	if s.boxC, err = boxproc.StartOnFreePorts(ctx, s.BinaryPath, s.dir, "c"); err != nil {
		return err
	}
	if err := s.pairBox(ctx, s.boxB, s.boxC, houseC); err != nil {
		return err
	}
	if err := s.waitForSpacesCopiedToHouses(ctx, s.boxB, houseB.houseName, houseC.houseName); err != nil {
		return err
	}
	writes.stop()
	if err := writes.report(s); err != nil {
		return err
	}
	if err := s.waitUntilHouseLossIsSurvivable(ctx, s.boxB, houseB.houseName, houseC.houseName); err != nil {
		return err
	}
	s.printSeconds("two_safe_again_after", time.Since(start))
	for _, box := range []*boxproc.Box{s.boxB, s.boxC} {
		if err := errors.Join(s.verifyFiles(ctx, box, s.writeLedger.durableFiles()), s.verifyFiles(ctx, box, s.isolatedWriteLedger.allFiles())); err != nil {
			return err
		}
	}
	s.tell("  A new house joined, and has those files and the ones written since.")
	return nil
}

// declareHouseLost has a keeper declare a house lost. It retries until the box sees that house as
// offline.
func (s *scenario) declareHouseLost(ctx context.Context, box *boxproc.Box, house, keeper string) error {
	start := time.Now()
	for {
		err := s.runCLI(ctx, box, testPassword, nil, "takeover", house, "--keeper", keeper)
		if err == nil || time.Since(start) > pairingTimeout || sleep.For(ctx, time.Second) != nil {
			return err
		}
	}
}
