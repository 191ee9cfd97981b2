// Package wifilab tries a box's Wi-Fi on simulated radios: the root of a real image runs
// in a virtual machine under Debian's kernel, which has them, unlike the kernel of the
// image; around it, in a network namespace of its own, the street opens networks and
// plays a phone.
package wifilab

// NumRadios of the lab's machine: the box has the first, the street the others. A network
// on radio n has the addresses 10.0.n.x.
const (
	NumRadios  = 5
	PhoneRadio = 4
)

// ReadyLine is the line that the street says first: before it, the line is not the street's.
const ReadyLine = "the street is there"

// Request is what the street is to do.
type Request struct {
	// Do is open, close: a network on Radio. scan: the names in reach. join, leave: the
	// phone. lookup: the address of the name URL. get, post: a page. kill: the
	// box's program of the name URL. read: the box's file URL. log: what the box's program URL said.
	// radio: what the kernel says of the box's radio. doze: it saves power, as real ones do from the start.
	Do    string
	Radio int               `json:",omitempty"`
	SSID  string            `json:",omitempty"`
	Lines string            `json:",omitempty"` // of hostapd's or wpa_supplicant's settings
	URL   string            `json:",omitempty"`
	Form  map[string]string `json:",omitempty"`
}

// Response is what came of an Order.
type Response struct {
	Err      string   `json:",omitempty"`
	Names    []string `json:",omitempty"`
	Code     int      `json:",omitempty"` // of a page
	Location string   `json:",omitempty"`
	Text     string   `json:",omitempty"`
	Country  string   `json:",omitempty"` // whose rules radios go by; 00: none
	Dozes    bool     `json:",omitempty"` // the box's radio saves power
}
