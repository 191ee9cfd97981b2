package photometa

import (
	"slices"
	"testing"
	"time"
)

func dateAt(source DateSource, text string) Date {
	t, err := time.Parse(time.DateTime, text)
	if err != nil {
		panic(err)
	}
	return Date{Unix: t.Unix(), Source: source}
}

func withOffset(d Date, east time.Duration) Date {
	d.UTCOffset = NewUTCOffset(east)
	return d
}

func markedUTC(d Date) Date {
	d.IsUTC = true
	return d
}

func TestBestDate_RanksSources(t *testing.T) {
	const moment, inUTC, noon, later = "2024-07-13 15:30:12", "2024-07-13 13:30:12", "2024-07-13 12:00:00", "2025-02-03 04:05:06"
	capture := dateAt(DateFromCapture, moment)
	for name, candidates := range map[string][]Date{ // the first candidate must win
		"user over all":                 {dateAt(DateSetByUser, noon), dateAt(DateFromSidecar, later), capture, dateAt(DateFromExport, later)},
		"sidecar over capture":          {dateAt(DateFromSidecar, inUTC), capture, dateAt(DateFromExport, later)},
		"capture over its copy in UTC":  {withOffset(capture, 2*time.Hour), withOffset(dateAt(DateFromSidecar, inUTC), 0)},
		"capture completes sidecar":     {capture, dateAt(DateFromSidecarDay, noon)},
		"capture over export and name":  {capture, dateAt(DateFromExport, inUTC), dateAt(DateFromNameTime, later)},
		"corrected export over capture": {dateAt(DateFromExport, later), capture},
		"capture over upload":           {capture, dateAt(DateFromUpload, later)},
		"export over noon":              {dateAt(DateFromExport, inUTC), dateAt(DateFromNameDay, noon)},
		"upload completes a day":        {dateAt(DateFromUpload, inUTC), dateAt(DateFromNameDay, noon)},
		"name gives an export's zone":   {dateAt(DateFromNameTime, moment), dateAt(DateFromExport, inUTC)},
		"export over another time":      {dateAt(DateFromExport, "2024-07-13 09:08:00"), dateAt(DateFromNameTime, moment)},
		"name gives a video's zone":     {dateAt(DateFromNameTime, moment), markedUTC(dateAt(DateFromCapture, inUTC))},
		"name in UTC gives no zone":     {markedUTC(capture), markedUTC(dateAt(DateFromNameTime, moment))},
		"noon gives no zone":            {markedUTC(capture), dateAt(DateFromNameDay, noon)},
		"name over edit and file time":  {dateAt(DateFromNameDay, noon), dateAt(DateFromLastEdit, later), dateAt(DateFromFileTime, moment)},
		"name over reset clock":         {dateAt(DateFromNameDay, noon), dateAt(DateFromResetClock, "2000-01-01 00:00:00")},
		"name completes a year":         {dateAt(DateFromNameDay, noon), dateAt(DateFromCaptureYear, "2024-01-01 12:00:00")},
		"month over another month":      {dateAt(DateFromCaptureYear, "2024-03-01 12:00:00"), dateAt(DateFromNameDay, noon)},
		"edit over upload":              {dateAt(DateFromLastEdit, moment), dateAt(DateFromUpload, later), {}},
		"no date":                       {{}},
	} {
		want := candidates[0]
		for range 2 {
			if got := BestDate(0, candidates...); got != want {
				t.Errorf("%s: got %+v, want %+v", name, got, want)
			}
			slices.Reverse(candidates)
		}
	}
}

func TestParseDate_AcceptsVariantsAndRejectsPlaceholders(t *testing.T) {
	moment := dateAt(DateFromCapture, "2024-07-03 15:30:02")
	for want, texts := range map[Date][]string{
		moment:                               {"2024:07:03 15:30:02", "2024/7/3 15:30:2", "2024: 7: 3 15:30: 2", "2024-07-03 15-30-02", "2024-07-03T15:30:02.25", "2024:07:03 03:30:02 pm", "Wed Jul  3 15:30:02 2024"},
		withOffset(moment, -210*time.Minute): {"2024-07-03T15:30:02-03:30", "20240703 153002-0330", "Wed, 03 Jul 2024 15:30:02 -0330"},
		withOffset(dateAt(DateFromCapture, "2024-07-03 15:30:00"), -5*time.Hour): {"2024-07-03T15:30-05:00", "2024-07-03T15:30-0500"},
		dateAt(DateFromCapture, "2024-07-03 00:30:02"):                           {"2024:07:03 24:30:02"},
		dateAt(DateFromCaptureDay, "2024-07-03 12:00:00"):                        {"2024-07-03", "20240703", "2024:07:03   :  :  ", "2024-07-03-05:00"},
		dateAt(DateFromCaptureYear, "1974-09-01 12:00:00"):                       {"1974-09", "19740900"},
		dateAt(DateFromCaptureYear, "1970-01-01 12:00:00"):                       {"1970", "1970:00:00 00:00:00"},
		{}: {
			"", "0000:00:00 00:00:00", "    :  :     :  :  ", "2002:12:08 12:00:00", "1970:01:01 01:00:00", "1969:12:31 16:00:00",
			"1904:01:01 00:00:00", "1899:12:30 00:00:00", "4501:01:01 00:00:00", "2023:02:29 10:00:00", "2024:13:01 10:00:00", "1920x1080",
			"2036:01:01 23:59:59", "2036:01:02 00:00:00",
		},
	} {
		for _, text := range texts {
			if got := parseDate(text); got != want {
				t.Errorf("%q: got %v %+v, want %+v", text, got.Time(), got, want)
			}
		}
	}
}
