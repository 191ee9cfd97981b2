package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/fire"
)

// fireSimulationCommand returns "redhen demo fire", which simulates the loss of a house on this machine and checks
// that no data is lost.
func (a *app) fireSimulationCommand() *cobra.Command {
	var times, files, houses int
	var seed uint64
	var bigFileMB int64
	cmd := &cobra.Command{
		Use: "fire", Short: "Simulate the loss of a house on this machine and verify that no data is lost", Args: cobra.NoArgs,
		Long: "Start several boxes on this machine, destroy one during an upload, and verify that no data is\n" +
			"lost. This needs rclone. In a terminal, the command tells what happens. In a pipe or a file, it\n" +
			"prints one measurement per line, and \"safe: yes\" after each scenario.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if files < 20 || bigFileMB < 1 || bigFileMB > 1_000_000 || times < 1 {
				return &usageError{fmt.Errorf("the test needs at least 20 files and 1 run, and a large file of 1 to 1,000,000 MB")}
			}
			if houses != 0 && houses != 2 && houses != 3 {
				return &usageError{fmt.Errorf("the number of houses must be 2 or 3")}
			}
			return a.runFireScenarios(cmd.Context(), times, houses, fire.Config{SmallFileCount: files, LargeFileSize: bigFileMB * 1_000_000, Seed: seed})
		},
	}
	cmd.Flags().IntVar(&times, "times", 1, "number of runs")
	cmd.Flags().Uint64Var(&seed, "seed", 0, "random seed for the files and the moment of the failure (0 = a new one)")
	cmd.Flags().IntVar(&houses, "houses", 0, "run only the scenario with this many houses: 2 or 3")
	cmd.Flags().IntVar(&files, "files", 500, "number of small files")
	cmd.Flags().Int64Var(&bigFileMB, "big", 300, "size of the large file in MB")
	return cmd
}

func (a *app) runFireScenarios(ctx context.Context, times, houses int, cfg fire.Config) (err error) {
	if cfg.BinaryPath, err = os.Executable(); err != nil {
		return fmt.Errorf("fire: %w", err)
	}
	if _, err := exec.LookPath("rclone"); err != nil {
		return &api.Error{Code: "no-rclone", Message: "redhen demo fire requires rclone. Nothing was changed. Install it (apt-get install rclone), then try again."}
	}
	cfg.Out, cfg.KeepDirOnFailure = a.stdout, true
	if isTerminal(a.stdout) && !a.jsonOutput {
		cfg.Narrator = fireNarrator{a}
	}
	for i := range times {
		if cfg.Seed == 0 || i > 0 {
			cfg.Seed = rand.Uint64N(1 << 32)
		}
		if houses != 2 {
			err = fire.RunThreeHouses(ctx, cfg)
		}
		if err == nil && houses != 3 {
			err = fire.RunTwoHouses(ctx, cfg)
		}
		if err == nil && houses != 3 {
			err = fire.RunRejoin(ctx, cfg)
		}
		if err == nil && houses != 3 {
			err = fire.RunSplitBrain(ctx, cfg)
		}
		if err != nil {
			return fmt.Errorf("fire %d of %d: %w", i+1, times, err)
		}
		if cfg.Narrator != nil {
			cfg.Narrator.Tell(fmt.Sprintf("All checks passed. To repeat this run, add --seed %d.", cfg.Seed))
		}
	}
	return nil
}

// fireNarrator tells the story of a fire in a terminal.
type fireNarrator struct{ *app }

func (n fireNarrator) Tell(line string) { fmt.Fprintln(n.stdout, line) }

func (n fireNarrator) ShowProgress(phase string) { n.activity.setTask(phase) }
