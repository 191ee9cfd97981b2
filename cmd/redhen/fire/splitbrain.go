package fire

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

// RunSplitBrain runs the scenario in which two houses declare each other lost. Each house continues
// alone until they reconnect and a keeper chooses which of the two diverged versions of the circle
// both will use. It checks that no write of either house is lost.
func RunSplitBrain(ctx context.Context, cfg Config) error {
	cfg.tell("Two houses lose contact. Each reports the other as lost, and then they meet.")
	return runScenario(ctx, cfg, scenarioPhase{"set up two houses", (*scenario).setUpTwoHouses}, scenarioPhase{"write in both houses while disconnected", (*scenario).writeWhilePartitioned},
		scenarioPhase{"take over in one house", (*scenario).takeOverAtSurvivingHouse}, scenarioPhase{"take over in the other house too", (*scenario).takeOverAtOtherHouse},
		scenarioPhase{"choose one side", (*scenario).resolveSplitBrain})
}

// takeOverAtOtherHouse creates a split brain after boxB has declared boxA's house lost. It kills
// boxB, restarts boxA, and has boxA declare boxB's house lost in turn and write a file. It then
// restarts boxB.
func (s *scenario) takeOverAtOtherHouse(ctx context.Context) (err error) {
	houseA, houseB, _, _ := scenarioHouses()
	s.boxB.Kill()
	if s.boxA, err = boxproc.Start(ctx, s.boxA.Config); err != nil {
		return err
	}
	if err := s.declareHouseLost(ctx, s.boxA, houseB.houseName, houseA.keeperLogin); err != nil {
		return err
	}
	if err := writeSmallFile(ctx, newDAVClient(s.boxA), s.isolatedWriteLedger, "after the other takeover.txt", nil); err != nil {
		return err
	}
	s.boxB, err = boxproc.Start(ctx, s.boxB.Config)
	return err
}

// resolveSplitBrain waits until both boxes have noticed that their versions of the circle have
// diverged, and has a keeper choose boxB's version for both. It then verifies all files at both
// boxes.
func (s *scenario) resolveSplitBrain(ctx context.Context) error {
	houseA, houseB, _, _ := scenarioHouses()
	start := time.Now()
	for _, box := range []*boxproc.Box{s.boxA, s.boxB} {
		if err := s.waitForStatus(ctx, box, func(r status.Report) bool {
			return slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == status.CodeSplitBrain })
		}); err != nil {
			return fmt.Errorf("the two sides have not reconnected: %w", err)
		}
	}
	s.printSeconds("both_met_after", time.Since(start))
	start = time.Now()
	if err := s.runCLI(ctx, s.boxA, testPassword, nil, "takeover", "--keep", houseB.houseName, "--keeper", houseA.keeperLogin); err != nil {
		return err
	}
	for _, box := range []*boxproc.Box{s.boxB, s.boxA} {
		if err := s.waitUntilHouseLossIsSurvivable(ctx, box, houseA.houseName, houseB.houseName); err != nil {
			return err
		}
		if err := s.waitForStatus(ctx, box, hasNoPendingWrites); err != nil {
			return err
		}
	}
	s.printSeconds("both_safe_again_after", time.Since(start))
	for _, box := range []*boxproc.Box{s.boxA, s.boxB} {
		if err := errors.Join(s.verifyFiles(ctx, box, s.writeLedger.durableFiles()), s.verifyFiles(ctx, box, s.isolatedWriteLedger.allFiles())); err != nil {
			return err
		}
	}
	return s.verifyConflictCopies(ctx)
}
