package status

// DiscoveryStatus says to what extent computers outside the circle help its boxes to find each
// other.
type DiscoveryStatus struct {
	// DHTAllowed is set if public DHT peers may be used while no house is reachable from the
	// internet. DHTInUse is set if they are currently used.
	DHTAllowed bool `json:"allowed"`
	DHTInUse   bool `json:"asked"`
	// Relays lists the rented relay servers outside the circle whose operators allow the circle to
	// use them. They forward traffic between boxes but cannot read it.
	Relays []string `json:"relays,omitempty"`
	// Description presents the other fields as translated text. It is empty if there is nothing to
	// report.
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
	case !s.DHTAllowed && !f.AnyBoxInternetReachable:
		s.Description = f.Translator.Translate("strangers.refused")
	}
	return s
}
