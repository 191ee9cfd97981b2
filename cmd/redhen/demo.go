package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"redhen/cmd/redhen/demo"
)

func (a *app) demoCommand() *cobra.Command {
	var cfg demo.Config
	cmd := &cobra.Command{
		Use: "demo", Short: "Run a demo circle with several houses on this machine", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if cfg.NumBoxes < 1 || cfg.NumBoxes > 9 {
				return &usageError{fmt.Errorf("--boxes %d: must be 1 to 9", cfg.NumBoxes)}
			}
			if cfg.BinaryPath, err = os.Executable(); err != nil {
				return fmt.Errorf("demo: %w", err)
			}
			if cfg.Dir != "" {
				if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil {
					return &usageError{err}
				}
			}
			cfg.Out = a.stdout
			return demo.Run(cmd.Context(), cfg)
		},
	}
	cmd.Flags().IntVar(&cfg.NumBoxes, "boxes", 3, "number of houses")
	cmd.Flags().StringVar(&cfg.Dir, "dir", "", "directory for the demo's data (default: a temporary one)")
	cmd.Flags().StringVar(&cfg.XDCAppPath, "app", "", "an .xdc file to publish as a website (default: a shopping list)")
	cmd.Flags().BoolVar(&cfg.ServeOnLAN, "lan", false, "serve the web pages on the local network, so that the QR code works on a phone")
	cmd.Flags().BoolVar(&cfg.ExitAfterVerify, "once", false, "exit after a file and the websites were read back in every house")
	cmd.AddCommand(a.fireSimulationCommand())
	return cmd
}
