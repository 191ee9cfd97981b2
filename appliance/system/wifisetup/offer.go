package wifisetup

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"redhen/board/wifi/hotspot"
)

// The timing of the hotspot that a box offers although it has a network. The printed gift card
// says that the hotspot appears after about five minutes.
const (
	cableOfferDelay = 2 * time.Minute  // after the cable has got an address
	wifiOfferDelay  = 4 * time.Minute  // after the Wi-Fi has got an address; time enough to join the circle
	wifiPause       = 5 * time.Minute  // how long a box leaves its Wi-Fi if no phone connects
	maxPhoneWait    = 15 * time.Minute // how long a connected phone delays the closing of the hotspot
)

// homeAddrs holds the IPv4 addresses of the box in the home network. Either may be invalid.
type homeAddrs struct{ cable, wifi netip.Addr }

// offerFacts is the input of [hotspotOffer.update].
type offerFacts struct {
	homeAddrs
	awaitsKeeper bool
	isGift       bool
	hasPhone     bool // a device is connected to the hotspot
}

// hotspotOffer decides when a box that has a network opens its hotspot nevertheless, for a phone
// that cannot resolve redhen.local.
//
// On a cable, the hotspot stays open until the box has a keeper. Without a cable, the box must leave
// its Wi-Fi, because it has only one radio. Only a gift that nobody has opened does that, and only
// once after each start, because the box is then cut off from its circle.
type hotspotOffer struct {
	mu           sync.Mutex // guards the fields below
	addr         netip.Addr // the address to tell the user; kept while the Wi-Fi is paused
	addrSince    time.Time
	isOpen       bool
	isWifiPaused bool
	hasPaused    bool      // the Wi-Fi has been paused since the start
	neededAt     time.Time // when the pause began, or when the box last lacked a keeper
	wasOpened    bool      // a browser has loaded a page over the home network
	wasAddrShown bool      // a browser has loaded a page over the hotspot during the pause
}

// update reports whether the hotspot should be open.
func (o *hotspotOffer) update(f offerFacts) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	phoneWaits := f.hasPhone && time.Since(o.neededAt) < maxPhoneWait
	if o.isWifiPaused {
		o.isOpen = o.isOpen && !f.cable.IsValid() && (phoneWaits || !o.wasAddrShown && time.Since(o.neededAt) < wifiPause)
		o.isWifiPaused = o.isOpen
		return o.isOpen
	}
	addr := f.cable
	if !addr.IsValid() {
		addr = f.wifi
	}
	if addr != o.addr {
		o.addr, o.addrSince, o.isOpen = addr, time.Now(), false
	}
	switch {
	case !f.awaitsKeeper:
		o.isOpen = o.isOpen && phoneWaits // an iPhone closes the page with the address when the hotspot disappears
	case f.wifi.IsValid() && !o.isOpen && (o.wasOpened || !f.isGift): // somebody may be using the Wi-Fi address
	case f.cable.IsValid():
		o.isOpen, o.neededAt = time.Since(o.addrSince) >= cableOfferDelay, time.Now()
	case f.wifi.IsValid() && !o.hasPaused && time.Since(o.addrSince) >= wifiOfferDelay:
		o.isOpen, o.isWifiPaused, o.hasPaused, o.wasAddrShown, o.neededAt = true, true, true, false, time.Now()
	}
	return o.isOpen
}

// with calls fn while it holds the lock.
func (o *hotspotOffer) with(fn func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	fn()
}

func (c *Controller) isOffered() (isOpen bool) {
	c.offer.with(func() { isOpen = c.offer.isOpen })
	return isOpen
}

// HomeURL returns the box's URL in the home network, by IP address, or "" if the box has no
// network. isWifiPaused reports that the box has left that network to open its hotspot.
func (c *Controller) HomeURL() (url string, isWifiPaused bool) {
	c.offer.with(func() {
		if isWifiPaused = c.offer.isWifiPaused; c.offer.addr.IsValid() {
			url = "http://" + c.offer.addr.String() + "/"
		}
	})
	return url, isWifiPaused
}

// RecordVisits returns a handler that notes over which network browsers load pages, and then calls
// next.
func (c *Controller) RecordVisits(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Accept"), "text/html") {
			overHotspot := c.IsHotspotRequest(r)
			c.offer.with(func() {
				c.offer.wasOpened = c.offer.wasOpened || !overHotspot
				c.offer.wasAddrShown = c.offer.wasAddrShown || overHotspot && r.Host == hotspot.BoxIP
			})
		}
		next.ServeHTTP(w, r)
	})
}

// currentHomeAddrs returns the addresses of this machine, whose radio is the interface radio.
func currentHomeAddrs(radio string) (home homeAddrs) {
	interfaces, _ := net.Interfaces() // an error leaves the list empty
	for _, i := range interfaces {
		for _, a := range assignedAddrs(i) {
			switch {
			case !a.Is4():
			case i.Name == radio:
				home.wifi = a
			default:
				home.cable = a
			}
		}
	}
	return home
}
