package qr

import "strings"

// WifiText returns the text of a QR code with which a phone's camera joins a Wi-Fi network. An
// empty password means an open network.
func WifiText(ssid, password string) string {
	escape := strings.NewReplacer(`\`, `\\`, `;`, `\;`, `,`, `\,`, `:`, `\:`, `"`, `\"`).Replace
	if password == "" {
		return "WIFI:T:nopass;S:" + escape(ssid) + ";;"
	}
	return "WIFI:T:WPA;S:" + escape(ssid) + ";P:" + escape(password) + ";;"
}
