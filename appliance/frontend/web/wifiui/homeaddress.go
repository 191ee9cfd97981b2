package wifiui

import "net/http"

// HomeAddress is the data of the template "home-address", which tells a user on the setup hotspot
// where to find the box afterwards. It is zero for a request from any other network.
type HomeAddress struct {
	IsOnHotspot  bool
	URL          string // empty if the box has no other network
	IsWifiPaused bool   // the box has left its Wi-Fi for the hotspot, and cannot reach its circle
}

// HomeAddressFor returns the address to show in the response to r. The controller may be nil.
func HomeAddressFor(c WifiController, r *http.Request) HomeAddress {
	if c == nil || !c.IsHotspotRequest(r) {
		return HomeAddress{}
	}
	url, isPaused := c.HomeURL()
	return HomeAddress{IsOnHotspot: true, URL: url, IsWifiPaused: isPaused}
}
