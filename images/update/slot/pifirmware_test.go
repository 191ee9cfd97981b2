package slot

import (
	"math/rand/v2"
	"strings"

	"redhen/images/layout"
)

// piFirmwareModel is the firmware of a Raspberry Pi on the FAT of a card, by its documentation:
// "Fail-safe OS updates (tryboot)", os_prefix, kernel_watchdog_timeout, dtparam=watchdog.
type piFirmwareModel struct {
	partition    *fakeFAT
	lacksTryboot bool // from before April 2021: it does not know tryboot
}

// boot implements firmware. The flag is cleared before anything is read, so that each other
// start reads config.txt.
func (p *piFirmwareModel) boot(command string, _ *rand.Rand) (s bootedKernel, ok bool) {
	name := layout.ConfigTxt
	if command == "0 tryboot" && !p.lacksTryboot {
		name = layout.TrybootTxt
	}
	set := p.parseConfig(name)
	folder := set["os_prefix"]
	if !p.hasFile(folder+set["kernel"]) || !p.hasFile(folder+deviceTreeFile) {
		folder = "" // what has no kernel and device tree is no prefix
	}
	if set["kernel"] == "" || !p.hasFile(folder+set["kernel"]) {
		return s, false
	}
	timeout := set["kernel_watchdog_timeout"]
	return bootedKernel{
		kernel: folder + set["kernel"], cmdline: strings.TrimSpace(string(p.partition.contents[folder+layout.CmdlineTxt])),
		hasWatchdog: timeout != "" && timeout != "0" || set["dtparam=watchdog"] == "on",
	}, true
}

// deviceTreeFile is the device tree of the board.
const deviceTreeFile = "bcm2711-rpi-4-b.dtb"

func (p *piFirmwareModel) hasFile(name string) bool {
	_, exists := p.partition.contents[name]
	return exists
}

// parseConfig are those of a config.txt; the last one counts.
func (p *piFirmwareModel) parseConfig(name string) map[string]string {
	set := map[string]string{}
	for line := range strings.Lines(string(p.partition.contents[name])) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if key == "dtparam" {
			param, on, _ := strings.Cut(value, "=")
			key, value = key+"="+param, on
		}
		if ok && !strings.HasPrefix(key, "#") {
			set[key] = value
		}
	}
	return set
}
