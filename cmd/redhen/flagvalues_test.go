//go:build !race || long

package main

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestFlags_MeanWhatWasTyped tries every numeric flag of every command.
func TestFlags_MeanWhatWasTyped(t *testing.T) {
	cases := map[string]map[string]string{
		"int": {
			"010": "10", "08": "8", "1,000": "1000", "１２": "12", "0x10": "16", "1_000": "1000", "1.000": "could mean 1 or 1000",
			"1,5": "isn’t a whole number", "NaN": "isn’t a number", "99999999999999999999": "out of range",
		},
		"duration": {"1h30m": "1h30m0s", "7d": "168h0m0s", "1,5 h": "1h30m0s", "0": "0s", "10": "isn’t a duration", "-1h": "is negative"},
	}
	checked := 0
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			kind := strings.TrimPrefix(strings.TrimRight(f.Value.Type(), "0123456789"), "u")
			for text, want := range cases[kind] {
				checked++
				if err := f.Value.Set(text); err == nil && f.Value.String() != want || err != nil && !strings.Contains(err.Error(), want) {
					t.Errorf("%s --%s %q: %s, %v; want %s", c.CommandPath(), f.Name, text, f.Value, err, want)
				}
			}
		})
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk((&app{stdout: io.Discard, stderr: io.Discard, stdin: strings.NewReader("")}).rootCommand())
	if checked < 150 {
		t.Errorf("only %d values were tried", checked)
	}
}
