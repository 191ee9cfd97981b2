package ical

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

//go:embed windows.txt
var windowsZones string

// zoneAliases maps lower-case Windows names, cities and abbreviations to IANA names. It omits
// abbreviations that several regions use, such as CST and IST.
var zoneAliases = sync.OnceValue(func() map[string]string {
	aliases := map[string]string{
		"z": "UTC", "utc": "UTC", "gmt": "UTC", "coordinated universal time": "UTC", "tzone://microsoft/utc": "UTC",
		"cest": "Europe/Berlin", "mez": "Europe/Berlin", "mesz": "Europe/Berlin", "mitteleuropäische zeit": "Europe/Berlin",
		"edt": "America/New_York", "mdt": "America/Denver", "pdt": "America/Los_Angeles", "jst": "Asia/Tokyo",
		"amsterdam": "Europe/Amsterdam", "athens": "Europe/Athens", "dublin": "Europe/Dublin", "helsinki": "Europe/Helsinki",
		"madrid": "Europe/Madrid", "sarajevo": "Europe/Sarajevo", "beijing": "Asia/Shanghai", "mumbai": "Asia/Kolkata",
		"arizona": "America/Phoenix", "alaska": "America/Anchorage", "hawaii": "Pacific/Honolulu", "brasilia": "America/Sao_Paulo",
	}
	for line := range strings.Lines(windowsZones) {
		if name, region, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			aliases[strings.ToLower(name)] = region
			if !strings.HasPrefix(region, "Etc/") {
				city := region[strings.LastIndex(region, "/")+1:]
				aliases[strings.ToLower(strings.ReplaceAll(city, "_", " "))] = region
			}
		}
	}
	return aliases
})

// isRegionName reports whether a TZID is the exact IANA or Windows name of the region loc. Other
// names, such as EST or GMT+1, mean different things to different programs.
func isRegionName(id string, loc *time.Location) bool {
	name := loc.String()
	return strings.HasSuffix(id, name) && strings.Contains(name, "/") && !strings.HasPrefix(name, "Etc/GMT") || strings.Contains(windowsZones, "\n"+id+"=")
}

// loadLocation implements [ZoneCache.Lookup].
func loadLocation(id string) *time.Location {
	offset, places, hasOffset := cutZoneOffset(id)
	switch {
	case !hasOffset || offset == 0 && places == "":
		if loc := loadNamedZone(id); loc != nil || !hasOffset {
			return loc
		}
		return time.UTC
	case places == "":
		return time.FixedZone(strings.Clone(id), offset)
	}
	return loadDisplayedZone(places, offset)
}

// zoneAlias returns the IANA name for a name such as "Eastern Time (US & Canada)", or "".
func zoneAlias(name string) string {
	name = strings.ToLower(strings.TrimSpace(name))
	short := name
	for _, suffix := range []string{" (us & canada)", " (us and canada)", " (canada)", " time", " daylight", " summer", " standard"} {
		short = strings.TrimSuffix(short, suffix)
	}
	return cmp.Or(zoneAliases()[name], zoneAliases()[short+" standard time"])
}

func loadNamedZone(id string) *time.Location {
	names := strings.Split(cmp.Or(zoneAlias(id), id), "/")
	for n := min(len(names), 3); n >= min(len(names), 2); n-- {
		name := strings.Join(names[len(names)-n:], "/")
		for _, spelling := range slices.Compact([]string{name, capitalizeZoneName(name)}) {
			if loc, err := time.LoadLocation(strings.Clone(spelling)); err == nil && spelling != "" && !strings.HasPrefix(strings.ToLower(spelling), "local") {
				return loc
			}
		}
	}
	return nil
}

// capitalizeZoneName turns "america/new york" into "America/New_York".
func capitalizeZoneName(name string) string {
	letters := []rune(strings.ToLower(strings.ReplaceAll(name, " ", "_")))
	for i, r := range letters {
		if i == 0 || !unicode.IsLetter(letters[i-1]) {
			letters[i] = unicode.ToUpper(r)
		}
	}
	return strings.Replace(string(letters), "Us/", "US/", 1)
}

// loadDisplayedZone returns the zone of the first known place in a list such as "Amsterdam, Berlin",
// provided that the zone has the given offset in winter or in summer.
func loadDisplayedZone(places string, offset int) *time.Location {
	name := places
	for place := range strings.FieldsFuncSeq(places, func(r rune) bool { return strings.ContainsRune(`,;:/\`, r) }) {
		if alias := zoneAlias(place); alias != "" {
			name = alias
			break
		}
	}
	if loc := loadNamedZone(name); loc != nil {
		for _, month := range []time.Month{time.January, time.July} {
			if _, actual := time.Date(2025, month, 1, 0, 0, 0, 0, loc).Zone(); actual == offset {
				return loc
			}
		}
	}
	return nil
}

// cutZoneOffset splits a name such as "GMT-0500" or "(UTC+01:00) Amsterdam" into its offset in
// seconds east of UTC and the remaining text.
func cutZoneOffset(id string) (seconds int, rest string, ok bool) {
	rest, hasParenthesis := strings.CutPrefix(strings.ReplaceAll(id, "−", "-"), "(")
	if len(rest) >= 3 && (strings.EqualFold(rest[:3], "UTC") || strings.EqualFold(rest[:3], "GMT")) {
		rest = strings.TrimSpace(rest[3:])
	}
	tail := strings.TrimLeft(rest, "+-0123456789:.")
	number := strings.NewReplacer(":", "", ".", "").Replace(rest[:len(rest)-len(tail)])
	rest = strings.TrimLeft(tail, ") ")
	if number == "" {
		return 0, rest, hasParenthesis && strings.HasPrefix(tail, ")")
	}
	if len(number)%2 == 0 { // the hour has one digit
		number = number[:1] + "0" + number[1:]
	}
	offset, ok := parseUTCOffset(number + "00")
	return int(offset.Seconds()), rest, ok && offset.Abs() <= 14*time.Hour
}
