package fire

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/sleep"
)

// Timing of the scenarios. The timeouts are generous enough for slow machines.
const (
	pairingTimeout = 3 * time.Minute
	waitTimeout    = 10 * time.Minute
	pollInterval   = 200 * time.Millisecond
)

// runCLI runs a redhen command on a box with the given standard input. If result is not nil, the
// command's JSON output is decoded into it.
func (s *scenario) runCLI(ctx context.Context, box *boxproc.Box, input string, result any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	out, err := boxproc.RunCommand(ctx, s.BinaryPath, box.StateDir, input+"\n", args...)
	if err != nil || result == nil {
		return err
	}
	if err := json.Unmarshal(out, result); err != nil {
		return fmt.Errorf("redhen %s: %w", args[0], err)
	}
	return nil
}

// pairBox has a new box join the circle through the command line, as two people at two terminals
// would.
func (s *scenario) pairBox(ctx context.Context, inviter, joiner *boxproc.Box, names houseNames) error {
	ctx, cancel := context.WithTimeout(ctx, pairingTimeout)
	defer cancel()
	var t boxapi.Ticket
	if err := s.runCLI(ctx, inviter, "", &t, "invite", "box"); err != nil {
		return err
	}
	joined := make(chan error, 1)
	var steps []byte
	go func() { // returns when the command exits
		var err error
		steps, err = boxproc.RunCommand(ctx, s.BinaryPath, joiner.StateDir, testPassword+"\n",
			"join", t.Text, "--house", names.houseName, "--box", names.boxName, "--keeper", names.keeperLogin)
		joined <- err
	}()
	words, err := s.approveJoin(ctx, inviter, names.boxName)
	if err != nil {
		cancel()
		return errors.Join(err, <-joined)
	}
	if err := <-joined; err != nil {
		return err
	}
	return checkVerificationWords(steps, words)
}

// approveJoin waits until the named box asks to join the circle, and approves the request at
// inviter. It returns the verification words that inviter displayed, which people compare between
// the two boxes to authenticate the pairing.
func (s *scenario) approveJoin(ctx context.Context, inviter *boxproc.Box, name string) ([]boxapi.VerificationWord, error) {
	for {
		var inv boxapi.InviteList
		if err := s.runCLI(ctx, inviter, "", &inv, "invite", "--pending"); err != nil {
			return nil, err
		}
		for _, w := range inv.PendingBoxes {
			if w.BoxName == name {
				return w.VerificationWords, s.runCLI(ctx, inviter, "", nil, "invite", "--approve", name)
			}
		}
		if err := sleep.For(ctx, pollInterval); err != nil {
			return nil, fmt.Errorf("%s did not ask to join within %v: %w", name, pairingTimeout, err)
		}
	}
}

// checkVerificationWords checks that steps, the JSON output of "redhen join", contains the same
// verification words as the inviting box displayed. People compare these words to authenticate the
// pairing of two boxes.
func checkVerificationWords(steps []byte, words []boxapi.VerificationWord) error {
	for lines := json.NewDecoder(bytes.NewReader(steps)); ; {
		var step boxapi.JoinProgress
		err := lines.Decode(&step)
		if errors.Is(err, io.EOF) {
			return errors.New("the joining box showed no verification words")
		}
		if err != nil {
			return fmt.Errorf("read what join showed: %w", err)
		}
		if step.Stage == boxapi.StageWaiting {
			if !slices.Equal(step.VerificationWords, words) || len(words) != 4 {
				return fmt.Errorf("the boxes showed different verification words: %v and %v", step.VerificationWords, words)
			}
			return nil
		}
	}
}

// waitUntilHouseLossIsSurvivable waits until the given houses have complete copies of all spaces
// and each house is a voter in the Raft groups. From then on, the circle survives the loss of any
// one house.
func (s *scenario) waitUntilHouseLossIsSurvivable(ctx context.Context, box *boxproc.Box, houses ...string) error {
	return s.waitForStatus(ctx, box, func(r status.Report) bool { return r.IsFullyReplicated() && isFullyReplicated(r, houses) })
}

// waitForSpacesCopiedToHouses waits until box reports that the given houses have complete copies of all spaces.
// Unlike waitUntilHouseLossIsSurvivable, it is meant for use while clients are still writing.
func (s *scenario) waitForSpacesCopiedToHouses(ctx context.Context, box *boxproc.Box, houses ...string) error {
	return s.waitForStatus(ctx, box, func(r status.Report) bool { return isFullyReplicated(r, houses) })
}

// waitForStatus polls the status of a box until cond accepts it.
func (s *scenario) waitForStatus(ctx context.Context, box *boxproc.Box, cond func(status.Report) bool) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	var last status.Report
	for {
		var current status.Report // a new value, because decoding keeps fields that the JSON omits
		err := s.runCLI(ctx, box, "", &current, "status")
		if err == nil && cond(current) {
			return nil
		}
		if err == nil {
			last = current
		}
		if sleep.For(ctx, pollInterval) != nil {
			return fmt.Errorf("expected state not reached within %v at %s: %w\n%s", waitTimeout, box.StateDir, errors.Join(ctx.Err(), err), boxproc.FormatStatus(last))
		}
	}
}

// isFullyReplicated reports whether the circle consists of exactly these houses, each of them has
// every space, and no write is stored in only one house.
func isFullyReplicated(r status.Report, houses []string) bool {
	for _, sp := range r.Spaces {
		if sp.UnreplicatedWrites > 0 {
			return false
		}
		for _, h := range houses {
			if !slices.Contains(sp.HousesWithCompleteCopy, h) {
				return false
			}
		}
	}
	return len(r.Houses) == len(houses) && len(r.Spaces) > len(houses)
}
