package photometa

import "time"

// DateSource says where a date comes from. A greater value has a higher rank in [BestDate]. Boxes
// store the values in four bits, so existing values must not change.
type DateSource uint8

// The sources of a date, from the least to the most trusted. docs/reference/photos.md gives the
// reasons for the order.
const (
	NoDate              DateSource = iota
	DateFromFileTime               // the modification time of the file
	DateFromUpload                 // the time of the upload to the service that made an export
	DateFromLastEdit               // the time of the last edit, according to the file's metadata
	DateFromResetClock             // a capture time that looks like the factory setting of a clock
	DateFromNameDay                // a file name with a day but no time
	DateFromNameTime               // a file name with a day and a time
	DateFromExport                 // the capture time according to an export, such as Google Takeout
	DateFromCaptureYear            // the year or month of the capture in the file's metadata
	DateFromCaptureDay             // the day of the capture in the file's metadata
	DateFromCapture                // the capture time in the file's metadata
	DateFromSidecarDay             // the year, month or day of the capture in an XMP sidecar
	DateFromSidecar                // the capture time in an XMP sidecar
	DateSetByUser                  // the value of TakenAtProp
)

// Date is one source's statement of when a photo or video was taken. The zero Date means that the
// source has no date. A source that knows no time of day reports noon.
type Date struct {
	// Unix is the local wall-clock time, in seconds since 1970 as if it were UTC.
	Unix   int64
	Source DateSource
	// IsUTC reports that Unix is true UTC, and that the local time is unknown.
	IsUTC bool
	// UTCOffset is the offset of the local time from UTC, if the source records it.
	UTCOffset UTCOffset
}

// Time returns the date as a time in UTC, or the zero time if there is no date.
func (d Date) Time() time.Time {
	if d.Source == NoDate {
		return time.Time{}
	}
	return time.Unix(d.Unix, 0).UTC()
}

// BestDate returns the candidate under which a photo or video is shown. This is the candidate whose
// source has the highest rank, with two exceptions:
//
//   - An export's date replaces a capture time from which it differs by more than time zones can
//     explain, because a user has then corrected the date in the exporting service.
//   - A candidate of lower rank is preferred if it agrees with the winner and is more precise. It
//     may add the time to a day, or give the local time of a moment that is known only in UTC.
//
// The order of the candidates matters only among those with the same source, where the first wins.
// videoDuration is zero for a photo. BestDate does not allocate.
func BestDate(videoDuration time.Duration, candidates ...Date) Date {
	best := highestBelow(DateSetByUser+1, candidates)
	if export := highestBelow(DateFromExport+1, candidates); export.corrects(best) {
		best = export
	}
	for d := best; d.Source != NoDate; {
		if d = highestBelow(d.Source, candidates); d.refines(best, videoDuration) {
			best = d
		}
	}
	return best
}

// highestBelow returns the first candidate with the highest rank below limit.
func highestBelow(limit DateSource, candidates []Date) (best Date) {
	for _, d := range candidates {
		if best.Source < d.Source && d.Source < limit {
			best = d
		}
	}
	return best
}

// maxZoneDifference exceeds the difference between any two time zones.
const maxZoneDifference = 27 * time.Hour

// corrects reports whether d is an export's date that contradicts the file's own date.
func (d Date) corrects(own Date) bool {
	return d.Source == DateFromExport && own.Source <= DateFromCapture && d.Time().Sub(own.Time()).Abs() > maxZoneDifference
}

// refines reports whether d agrees with best, which has a higher rank, and is more precise.
func (d Date) refines(best Date, videoDuration time.Duration) bool {
	if d.Source <= DateFromFileTime || d.Source == DateFromResetClock {
		return false
	}
	isLocalTime := !d.IsUTC && (d.Source == DateFromNameTime || d.Source == DateFromCapture)
	difference := d.Time().Sub(best.Time()).Abs()
	switch best.Source {
	case DateFromSidecar: // some programs convert the capture time to UTC when they write a sidecar
		east, isKnown := d.UTCOffset.Duration()
		return isLocalTime && isKnown && best.UTCOffset == NewUTCOffset(0) && d.Time().Add(-east).Equal(best.Time())
	case DateFromCaptureYear: // a year without a month is stored as January
		year, month, _ := best.Time().Date()
		return d.Source >= DateFromNameDay && d.Time().Year() == year && (month == time.January || d.Time().Month() == month)
	case DateFromNameDay, DateFromCaptureDay, DateFromSidecarDay:
		return d.hasTimeOfDay() && d.Time().Truncate(24*time.Hour).Equal(best.Time().Truncate(24*time.Hour))
	case DateFromExport: // an export records UTC, so the caller had to guess the time zone
		return isLocalTime && isZoneShift(difference, maxZoneDifference, videoDuration)
	}
	return best.IsUTC && isLocalTime && isZoneShift(difference, maxUTCOffset, videoDuration)
}

func (d Date) hasTimeOfDay() bool {
	switch d.Source {
	case NoDate, DateFromNameDay, DateFromCaptureYear, DateFromCaptureDay, DateFromSidecarDay:
		return false
	}
	return true
}

// isZoneShift reports whether two times with the given difference can be the same moment in time
// zones that are at most limit apart. It tolerates the duration of a video, because phones name a
// video after the start of the recording but store the end in its metadata.
func isZoneShift(difference, limit, videoDuration time.Duration) bool {
	slack := videoDuration + time.Minute
	return difference <= limit+slack && (difference-difference.Round(utcOffsetStep)).Abs() <= slack
}

// IsZoneOffset reports whether a local time can differ from UTC by east.
func IsZoneOffset(east, videoDuration time.Duration) bool {
	return isZoneShift(east.Abs(), maxUTCOffset, videoDuration)
}

// UTCOffset is the offset of a local time from UTC, encoded in one byte. The zero UTCOffset means
// that the offset is unknown. Boxes store the values, so the encoding must not change.
type UTCOffset uint8

const (
	utcOffsetStep = 15 * time.Minute // the offset of every time zone is a multiple of this
	maxUTCOffset  = 14 * time.Hour
	utcOffsetBias = 64 // the encoding of UTC itself
)

// NewUTCOffset encodes an offset east of UTC, rounded to 15 minutes. It returns zero if the offset
// exceeds 14 hours in either direction.
func NewUTCOffset(east time.Duration) UTCOffset {
	if east = east.Round(utcOffsetStep); east.Abs() > maxUTCOffset {
		return 0
	}
	return UTCOffset(east/utcOffsetStep + utcOffsetBias)
}

// Duration returns the offset east of UTC, and whether it is known.
func (o UTCOffset) Duration() (east time.Duration, ok bool) {
	if o == 0 {
		return 0, false
	}
	return (time.Duration(o) - utcOffsetBias) * utcOffsetStep, true
}
