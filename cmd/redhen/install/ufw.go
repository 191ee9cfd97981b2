package install

import (
	"os"
	"slices"
	"strings"
)

// printUfwHint reminds the administrator of the box's ports if ufw is on. Opening them is their decision.
func (c *Config) printUfwHint() {
	settings, _ := os.ReadFile(c.rootedPath("/etc/ufw/ufw.conf")) // most machines have no ufw
	if slices.Contains(strings.Fields(string(settings)), "ENABLED=yes") {
		c.printLine("The firewall ufw is on. For a box on the default ports, run: sudo ufw allow 80,443,8443/tcp && sudo ufw allow 4717")
	}
}
