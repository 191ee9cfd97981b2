package seed

import (
	"path"
	"slices"
	"strings"
)

// readFirstRun extracts the settings from the firstrun.sh that Raspberry Pi Imager 1.x writes. It
// reads the arguments of the script's imager_custom and userconf commands. In scripts without those
// commands, it reads the wpa_supplicant.conf that the script would write. It runs nothing and
// expands no variables.
func readFirstRun(b []byte, p *problemList) (s Seed) {
	lines := strings.Split(string(b), "\n")
	var supplicant Wifi
	for i := 0; i < len(lines); i++ {
		words, ok := splitShellWords(lines[i])
		if !ok {
			if strings.Contains(lines[i], "set_wlan") {
				p.addLostSetting(Problem{Line: i + 1, Code: CodeInvalidScriptLine})
			}
			continue
		}
		if end := heredocDelimiter(words); end != "" {
			body := lines[i+1:]
			if n := slices.Index(body, end); n >= 0 {
				body = body[:n]
			}
			if strings.Contains(lines[i], "wpa_supplicant.conf") {
				supplicant = readWPASupplicant(body)
			}
			i += len(body)
			continue
		}
		readScriptCommand(words, i+1, &s, p)
	}
	if len(s.Wifi) == 0 && supplicant.SSID != "" {
		s.addWifi(supplicant, p, 0)
		s.Country = supplicant.Country
	}
	return s
}

func readScriptCommand(words []string, line int, s *Seed, p *problemList) {
	if len(words) < 2 {
		return
	}
	arg := func(n int) string {
		if n < len(words) {
			return words[n]
		}
		return ""
	}
	switch path.Base(words[0]) + " " + words[1] {
	case "imager_custom set_hostname":
		p.parseField(line, "set_hostname", arg(2), boxNameFromHostname, &s.BoxName)
		return
	case "imager_custom set_timezone":
		p.parseField(line, "set_timezone", arg(2), checkTimeZone, &s.TimeZone)
		return
	case "imager_custom set_wlan":
		readSetWLAN(words[2:], line, s, p)
		return
	}
	if path.Base(words[0]) == "userconf" {
		p.parseField(line, "userconf", arg(1), checkLogin, &s.KeeperLogin)
		if arg(2) != "" {
			p.add(Problem{Line: line, Code: CodePasswordHashIgnored})
		}
	}
}

// readSetWLAN parses the arguments "[-h] [-p] SSID KEY COUNTRY" of an "imager_custom set_wlan"
// command, and adds the Wi-Fi network to s.
func readSetWLAN(args []string, line int, s *Seed, p *problemList) {
	var w Wifi
	for len(args) > 0 && len(args[0]) == 2 && args[0][0] == '-' {
		w.Hidden = w.Hidden || args[0] == "-h"
		args = args[1:]
	}
	args = append(slices.Clone(args), "", "", "")
	p.parseField(line, "set_wlan", args[2], checkCountry, &w.Country)
	s.Country = w.Country
	if !p.parseField(line, "set_wlan", args[0], checkSSID, &w.SSID) {
		return
	}
	if code := w.setPassword(args[1]); code != "" {
		p.addLostSetting(Problem{Line: line, SSID: w.SSID, Code: code})
		return
	}
	s.addWifi(w, p, line)
}

// readWPASupplicant parses the single network in a wpa_supplicant.conf, as Imager writes it.
func readWPASupplicant(lines []string) (w Wifi) {
	var code ProblemCode
	for _, line := range lines {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if !ok {
			continue
		}
		unquoted := strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(strings.TrimSuffix(strings.TrimPrefix(value, `"`), `"`))
		switch key {
		case "country":
			w.Country, _ = checkCountry(value)
		case "ssid":
			w.SSID, _ = checkSSID(unquoted)
		case "psk":
			code = w.setPassword(unquoted)
		case "scan_ssid":
			w.Hidden = value == "1"
		}
	}
	if code != "" {
		return Wifi{}
	}
	return w
}

// heredocDelimiter returns the delimiter of the here-document that a command starts, or "" if it
// starts none.
func heredocDelimiter(words []string) string {
	for i, w := range words {
		if end, ok := strings.CutPrefix(w, "<<"); ok {
			if end == "" && i+1 < len(words) {
				end = words[i+1]
			}
			return strings.TrimPrefix(end, "-")
		}
	}
	return ""
}

// splitShellWords splits one line into words as a POSIX shell does, and handles blanks, quotes,
// backslashes and comments. It returns false if a quote is still open at the end of the line.
func splitShellWords(line string) (words []string, ok bool) {
	var word strings.Builder
	var quote rune
	started, escaped := false, false
	flush := func() {
		if started {
			words = append(words, word.String())
		}
		word.Reset()
		started = false
	}
	for _, r := range line {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			escaped, started = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote, started = r, true
		case r == ' ' || r == '\t':
			flush()
		case r == '#' && !started:
			return words, true
		default:
			word.WriteRune(r)
			started = true
		}
	}
	flush()
	return words, quote == 0
}
