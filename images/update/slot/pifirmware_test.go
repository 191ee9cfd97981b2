package slot

import (
	"math/rand/v2"
	"strings"

	"redhen/images/layout"
)

// piFirmware is the firmware of a Raspberry Pi on the FAT of a card, by its documentation:
// "Fail-safe OS updates (tryboot)", os_prefix, kernel_watchdog_timeout, dtparam=watchdog.
type piFirmware struct {
	card *card
	old  bool // from before April 2021: it does not know tryboot
}

// start implements firmware. The flag is cleared before anything is read, so that each other
// start reads config.txt.
func (p *piFirmware) start(command string, _ *rand.Rand) (s started, ok bool) {
	name := layout.ConfigTxt
	if command == "0 tryboot" && !p.old {
		name = layout.TrybootTxt
	}
	set := p.settings(name)
	folder := set["os_prefix"]
	if !p.has(folder+set["kernel"]) || !p.has(folder+tree) {
		folder = "" // what has no kernel and device tree is no prefix
	}
	if set["kernel"] == "" || !p.has(folder+set["kernel"]) {
		return s, false
	}
	timeout := set["kernel_watchdog_timeout"]
	return started{
		kernel: folder + set["kernel"], line: strings.TrimSpace(string(p.card.held[folder+layout.CmdlineTxt])),
		watched: timeout != "" && timeout != "0" || set["dtparam=watchdog"] == "on",
	}, true
}

// tree is the device tree of the board.
const tree = "bcm2711-rpi-4-b.dtb"

func (p *piFirmware) has(name string) bool {
	_, there := p.card.held[name]
	return there
}

// settings are those of a config.txt; the last one counts.
func (p *piFirmware) settings(name string) map[string]string {
	set := map[string]string{}
	for line := range strings.Lines(string(p.card.held[name])) {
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
