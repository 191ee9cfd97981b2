package timeline

import "time"

// resolveUTCTimes converts the times that are known only in UTC to wall-clock time in zone.
func resolveUTCTimes(items []gridItem, zone *time.Location) {
	for i := range items {
		if m := &items[i]; m.isUTC {
			m.takenUnix, m.isUTC = toWallClock(m.takenUnix, zone), false
		}
	}
}
