package photometa

import "time"

// embeddedDates holds the dates in a block of metadata, such as Exif, XMP or IPTC.
type embeddedDates struct {
	original Date // when the photo was taken
	created  Date // when the digital image was made, which for a scan is much later
	gps      Date // the time of the GPS fix, in UTC
	modified Date // when the image was last edited
}

// merge completes e with the dates of a less trusted block.
func (e embeddedDates) merge(other embeddedDates) embeddedDates {
	return embeddedDates{
		original: firstDate(e.original, other.original),
		created:  firstDate(e.created, other.created),
		gps:      firstDate(e.gps, other.gps),
		modified: firstDate(e.modified, other.modified),
	}
}

// firstDate returns preferred, unless it is missing, it comes from a reset clock, or other is the
// same date with more detail.
func firstDate(preferred, other Date) Date {
	switch {
	case other.Source == NoDate:
		return preferred
	case preferred.Source == NoDate,
		preferred.isResetClock() && !other.isResetClock(),
		preferred.Unix == other.Unix && preferred.UTCOffset == 0 && other.UTCOffset != 0,
		preferred.Source < other.Source && other.refines(preferred, 0):
		return other
	}
	return preferred
}

// best returns the date that is most likely that of the capture.
func (e embeddedDates) best() Date {
	d := e.original
	if d.Source == NoDate || d.Source == DateFromCaptureDay {
		d = firstDate(d, e.created)
	}
	if d.isResetClock() {
		d.Source = DateFromResetClock
	}
	if d.Source == NoDate && e.modified.Source != NoDate {
		d = e.modified
		d.Source = DateFromLastEdit
	}
	if e.gps.Source == NoDate {
		return d
	}
	difference := d.Time().Sub(e.gps.Time())
	if d.Source <= DateFromResetClock && difference.Abs() > maxZoneDifference {
		return e.gps
	}
	// A larger remainder means that the GPS fix is stale or that the camera's clock is wrong.
	const maxRemainder = 3 * time.Minute
	if d.UTCOffset == 0 && !d.IsUTC && d.hasTimeOfDay() && (difference-difference.Round(utcOffsetStep)).Abs() <= maxRemainder {
		d.UTCOffset = NewUTCOffset(difference)
	}
	return d
}

// isResetClock reports whether d is a time at which cameras start their clock after a battery
// change. Users also give such a date to scans, so it is ranked low instead of rejected.
func (d Date) isResetClock() bool {
	t := d.Time()
	hour, minute, second := t.Clock()
	return d.Source == DateFromCapture && t.YearDay() == 1 && (t.Year() == 1980 || t.Year() == 2000 || t.Year() > 2000 && hour+minute+second == 0)
}
