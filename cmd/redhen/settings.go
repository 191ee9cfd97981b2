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
	"redhen/provision/bootconfig"
)

// parsedSettings is the output of "redhen card settings": what a box would read from a file on its SD
// card.
type parsedSettings struct {
	SettingsTOML string   `json:"settings"` // in the format of redhen.toml
	Problems     []string `json:"problems"`
}

func (a *app) settingsCommand() *cobra.Command {
	var showSecrets bool
	cmd := &cobra.Command{
		Use: "settings FILE", Short: "Show the settings that a box would read from a file on its SD card", Args: cobra.ExactArgs(1),
		Long: "Show the settings that a box would read from a file on its SD card: redhen.toml, redhen-wifi.txt,\n" +
			"or a file written by Raspberry Pi Imager. Passwords, invitations and codes are shown only with\n" +
			"--secrets.",
		RunE: func(_ *cobra.Command, args []string) error { return a.printSettings(args[0], showSecrets) },
	}
	cmd.Flags().BoolVar(&showSecrets, "secrets", false, "also show passwords, invitations and codes")
	return cmd
}

func (a *app) printSettings(file string, showSecrets bool) error {
	b, err := atomicfile.Read(file, bootconfig.MaxFileSize+1)
	if err != nil {
		return &usageError{err}
	}
	s, problems := bootconfig.Parse(filepath.Base(file), b)
	parsed, numBroken := parsedSettings{Problems: []string{}}, 0
	for _, p := range problems {
		parsed.Problems = append(parsed.Problems, firstboot.DescribeSettingsProblem(i18n.English(), p))
		if p.IsSettingLost {
			numBroken++
		}
	}
	passwordNote := map[string]string{}
	for _, w := range s.WifiNetworks {
		passwordNote[w.SSID] = "without a password"
		if !w.Open() {
			passwordNote[w.SSID] = "with its password"
		}
	}
	if !showSecrets {
		s = s.WithoutSecrets()
	}
	parsed.SettingsTOML = string(bootconfig.EncodeTOML(s))
	err = a.printResult(parsed, func(w io.Writer) {
		fmt.Fprint(w, parsed.SettingsTOML)
		for _, n := range s.WifiNetworks {
			fmt.Fprintf(w, "# Joins the Wi-Fi network %q %s.\n", n.SSID, passwordNote[n.SSID])
		}
		for _, p := range parsed.Problems {
			fmt.Fprintln(w, "#", p)
		}
	})
	if err == nil && numBroken > 0 {
		return &api.Error{Code: "not-understood", Message: "Part of the file is invalid. The box will run and ignore that part. Correct the lines listed above."}
	}
	return err
}
