package main

import (
	"context"
	"log/slog"
	"os"

	"redhen/appliance/system/wifisetup"
	"redhen/board/usbwatch"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
)

// Paths of the programs in a system image that join Wi-Fi networks and open the hotspot, and of
// their runtime directory. The box works without any program that is missing.
const (
	supplicantPath = "/usr/sbin/wpa_supplicant"
	hostapdPath    = "/usr/sbin/hostapd"
	dhcpClientPath = "/gokrazy/dhcp"
	wifiRuntimeDir = "/run/redhen/wifi"
)

// newWifiHardware returns the Wi-Fi support that is available on this machine.
func newWifiHardware(log *slog.Logger) *wifisetup.Hardware {
	w := &wifisetup.Hardware{OpenRadio: func() (wifi.Radio, string, error) {
		return wifi.OpenRadio(wifi.SupplicantConfig{ProgramPath: supplicantPath, Dir: wifiRuntimeDir, MayReloadDriver: fileExists(dhcpClientPath)}, log)
	}}
	w.WatchUSBSticks = func(ctx context.Context, onMount func(string)) error {
		return usbwatch.Watch(ctx, usbwatch.Config{RootFS: os.DirFS("/"), OnMount: onMount, MountPartition: usbwatch.MountFAT(usbwatch.MountDir), MountDir: usbwatch.MountDir, Logger: log})
	}
	if fileExists(dhcpClientPath) {
		w.NewDHCPClient = func(iface string) func(context.Context) error { return wifi.NewDHCPRunner(dhcpClientPath, iface, log) }
	}
	if fileExists(hostapdPath) {
		w.NewHotspot = func(c hotspot.Config) wifi.Hotspot {
			c.HostapdPath, c.ConfigDir = hostapdPath, wifiRuntimeDir
			return hotspot.New(c)
		}
	}
	return w
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
