package firstboot

import (
	"slices"

	"redhen/provision/seed"
)

// AddWifi makes a network the first that the box joins; one that is known by that name
// is replaced. Of too many, the last are forgotten.
func (s *Setup) AddWifi(w seed.Wifi) {
	s.updateSeed(func(sd *seed.Seed) { *sd = seed.Seed{Wifi: []seed.Wifi{w}}.MergeOver(*sd) })
	s.updateState(func(*State) {})
}

// ForgetWifi forgets a network, and reports whether it was known.
func (s *Setup) ForgetWifi(ssid string) (known bool) {
	s.updateSeed(func(sd *seed.Seed) {
		oldLen := len(sd.Wifi)
		sd.Wifi = slices.DeleteFunc(slices.Clone(sd.Wifi), func(w seed.Wifi) bool { return w.SSID == ssid })
		known = len(sd.Wifi) < oldLen
	})
	s.updateState(func(*State) {})
	return known
}

// SetCountry says where the radio is, in two capital letters.
func (s *Setup) SetCountry(country string) {
	s.updateSeed(func(sd *seed.Seed) { sd.Country = country })
	s.updateState(func(*State) {})
}

// HotspotPassword is that of the network which the box opens itself. It is drawn once,
// unless the card brought it.
func (s *Setup) HotspotPassword() string {
	s.updateSeed(func(sd *seed.Seed) {
		if sd.HotspotPassword == "" {
			sd.HotspotPassword = seed.NewHotspotPassword()
		}
	})
	return string(s.Seed().HotspotPassword)
}

// ImportUSBStick takes over the networks on a USB stick, and reports whether there were any.
// What is wrong with them becomes a problem in the State.
func (s *Setup) ImportUSBStick(stick seed.Volume) (imported bool) {
	s.mu.Lock()
	r, err := seed.ImportWifiFromUSB(stick, s.cfg.SeedStore)
	if err == nil {
		s.seed = r.Seed
	} else {
		s.cfg.Logger.Warn("settings of a stick are not kept", "err", err)
	}
	s.mu.Unlock()
	s.updateState(func(*State) {})
	for _, p := range r.Problems {
		s.cfg.Logger.Warn("stick", "problem", p.String())
		s.addProblem(Problem{SeedProblem: p, OnUSBStick: true})
	}
	return len(r.NewFiles) > 0
}
