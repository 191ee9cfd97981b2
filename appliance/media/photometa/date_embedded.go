package photometa

// embeddedDates holds the dates in one block of metadata, such as Exif, XMP or IPTC.
type embeddedDates struct {
	original Date // when the photo was taken
	created  Date // when the digital image was made, which for a scan is much later
	gps      Date // the time of the GPS fix, in UTC
	modified Date // when the image was last edited
}

// bestEmbeddedDate chooses among the dates inside one file. The meaning of a field counts first, and
// then the order of the blocks.
func bestEmbeddedDate(blocks ...embeddedDates) Date {
	var all embeddedDates
	for _, b := range blocks {
		all = embeddedDates{firstDate(all.original, b.original), firstDate(all.created, b.created), firstDate(all.gps, b.gps), firstDate(all.modified, b.modified)}
	}
	d := firstDate(all.original, all.created)
	if d.Source == DateFromCapture && isResetClock(d.Time()) {
		d.Source = DateFromResetClock
	}
	if d.Source != NoDate {
		return d
	}
	// An edit date close to the GPS time was written by the camera, and is in local time.
	if all.gps.Source != NoDate && all.modified.Time().Sub(all.gps.Time()).Abs() > maxZoneDifference {
		return all.gps
	}
	if d = all.modified; d.Source != NoDate {
		d.Source = DateFromLastEdit
	}
	return d
}

// firstDate returns preferred, unless it is missing or other is the same date with more detail.
func firstDate(preferred, other Date) Date {
	addsOffset := other.Unix == preferred.Unix && preferred.UTCOffset == 0 && other.UTCOffset != 0
	if preferred.Source == NoDate || addsOffset || preferred.Source == DateFromCaptureDay && other.refines(preferred, 0) {
		return other
	}
	return preferred
}
