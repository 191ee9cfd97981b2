package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"redhen/images/layout"
	"redhen/images/update/selfupdate"
)

// addVersionFlag adds the --version flag to cmd. The version text is computed only when the flag is
// used, because reading the release information embedded in the executable hashes the whole file.
func addVersionFlag(cmd *cobra.Command) {
	cobra.AddTemplateFunc("versionText", versionText)
	cmd.Version = "see versionText"
	cmd.SetVersionTemplate("{{versionText}}\n")
}

// versionText returns the output of --version: the release of this program and the highest data
// format version (format level) that it can read.
func versionText() string {
	release := "development build"
	if stamp, err := selfupdate.ReadStamp(selfupdate.SelfExePath); err == nil {
		release = stamp.ReleaseName
	}
	return fmt.Sprintf("redhen %s (format level %d)", release, layout.FormatLevel)
}
