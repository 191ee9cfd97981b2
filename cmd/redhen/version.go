package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"redhen/images/layout"
	"redhen/images/update/selfupdate"
)

// addVersionFlag gives a command --version. The text is made on demand, because reading the
// release stamp hashes the whole program.
func addVersionFlag(cmd *cobra.Command) {
	cobra.AddTemplateFunc("versionText", versionText)
	cmd.Version = "see versionText"
	cmd.SetVersionTemplate("{{versionText}}\n")
}

// versionText names the release of this program and the highest format level that it reads.
func versionText() string {
	release := "development build"
	if stamp, err := selfupdate.ReadStamp(selfupdate.SelfExePath); err == nil {
		release = stamp.Release
	}
	return fmt.Sprintf("redhen %s (format level %d)", release, layout.FormatLevel)
}
