package status

// DiscoveryStatus says how far others than the circle's boxes help these to find each other.
type DiscoveryStatus struct {
	// DHTAllowed: they may be asked while no house can be called; Asked: they are, now.
	DHTAllowed bool `json:"allowed"`
	DHTInUse   bool `json:"asked"`
	// Relays are rented ones, allowed by whoever runs them, that pass on what nobody but the boxes can read.
	Relays []string `json:"relays,omitempty"`
	// Description says the same; empty when there is nothing to say.
	Description string `json:"words,omitempty"`
}

func buildDiscoveryStatus(f Facts) DiscoveryStatus {
	s := DiscoveryStatus{DHTAllowed: f.DHTAllowed, DHTInUse: f.DHTInUse}
	for _, r := range f.Relays {
		s.Relays = append(s.Relays, r.String())
	}
	switch {
	case s.DHTInUse:
		s.Description = f.Translator.Translate("strangers.asked")
	case len(s.Relays) > 0:
		s.Description = f.Translator.Translate("strangers.relay", "at", f.Relays[0].Addr)
	case !s.DHTAllowed && !f.InternetReachable:
		s.Description = f.Translator.Translate("strangers.refused")
	}
	return s
}
