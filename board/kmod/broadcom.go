package kmod

import (
	"errors"
	"os"
)

// BroadcomWifi is the driver for the Wi-Fi chips of Raspberry Pis. It requests the modules for each
// vendor's firmware by itself.
const BroadcomWifi = "brcmfmac"

// noOffloadParameters leaves roaming and the WPA handshake to wpa_supplicant. Raspberry Pi OS and
// Home Assistant OS set roamoff=1 and 0x282000, which turns off the features FWSUP, SAE and
// DUMP_OBSS (home-assistant/operating-system#4056). Bit 25 is SAE_EXT, with which a Zero 2 W fails
// on networks that offer both WPA2 and WPA3 (raspberrypi/linux#7634).
const noOffloadParameters = BroadcomWifi + ".roamoff=1 " + BroadcomWifi + ".feature_disable=0x2282000"

// ReloadBroadcomWifi unloads BroadcomWifi and loads it again, with or without the handshake in the
// chip's firmware. The driver reads that setting only when it is loaded. Its network interface
// comes back some seconds later.
func ReloadBroadcomWifi(offload bool) error {
	defaults := noOffloadParameters
	if offload {
		defaults = ""
	}
	l, err := newLoaderWithDefaults(defaults)
	if err != nil {
		return err
	}
	var errs []error
	vendors, _ := os.ReadDir("/sys/module/" + BroadcomWifi + "/holders") // the driver may not be loaded
	for _, vendor := range vendors {
		errs = append(errs, unloadModule(vendor.Name()))
	}
	return errors.Join(append(errs, unloadModule(BroadcomWifi), l.Load(BroadcomWifi))...)
}
