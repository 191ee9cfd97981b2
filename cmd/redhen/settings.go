package main

import (
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/provision/atomicfile"
	"redhen/provision/seed"
)

// understood is what a box reads from a file on its card.
type understood struct {
	Settings string   `json:"settings"` // as a redhen.toml
	Problems []string `json:"problems"`
}

func (a *app) settingsCommand() *cobra.Command {
	var secrets bool
	cmd := &cobra.Command{
		Use: "settings FILE", Short: "What a box would read from a file on its card, before you write the card", Args: cobra.ExactArgs(1),
		Long: "What a box would read from a file on its card: a redhen.toml, a redhen-wifi.txt, or a file of Raspberry Pi Imager.\nPasswords, tickets and codes are left out, unless you ask for them with --secrets.",
		RunE: func(_ *cobra.Command, args []string) error { return a.showSettings(args[0], secrets) },
	}
	cmd.Flags().BoolVar(&secrets, "secrets", false, "show passwords, tickets and codes, too")
	return cmd
}

func (a *app) showSettings(file string, secrets bool) error {
	b, err := atomicfile.Read(file, seed.MaxFile+1)
	if err != nil {
		return &usageError{err}
	}
	s, problems := seed.Parse(filepath.Base(file), b)
	told, lost := understood{Problems: []string{}}, 0
	for _, p := range problems {
		told.Problems = append(told.Problems, firstboot.Explain(i18n.English(), p))
		if p.Broken {
			lost++
		}
	}
	locked := map[string]string{}
	for _, w := range s.Wifi {
		locked[w.SSID] = "without a password"
		if !w.Open() {
			locked[w.SSID] = "with its password"
		}
	}
	if !secrets {
		s = s.Public()
	}
	told.Settings = string(seed.Render(s))
	err = a.show(told, func(w io.Writer) {
		fmt.Fprint(w, told.Settings)
		for _, n := range s.Wifi {
			fmt.Fprintf(w, "# It joins the Wi-Fi %q %s.\n", n.SSID, locked[n.SSID])
		}
		for _, p := range told.Problems {
			fmt.Fprintln(w, "#", p)
		}
	})
	if err == nil && lost > 0 {
		return &api.Error{Code: "not-understood", Sentence: "A part of the file is not understood. The box runs all the same, without it. Correct the lines that are named above."}
	}
	return err
}
