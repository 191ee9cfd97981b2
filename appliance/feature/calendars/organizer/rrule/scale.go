package rrule

import (
	"math/bits"
	"slices"
	"time"
)

// calendarScale is a calendar system (RSCALE, RFC 7529). Days are counted from 1 January 1970.
type calendarScale struct {
	// epochDay is roughly the first day of the year 0, and meanYearDays the length of a year.
	epochDay     int
	meanYearDays float64
	// months returns the months of a year, or nil if they are unknown.
	months func(year int) []scaleMonth
}

// scaleMonth is one month of one year. A leap month has the number of the month before it.
type scaleMonth struct {
	number         int
	isLeap         bool
	firstDay, days int
}

func (m scaleMonth) endDay() int { return m.firstDay + m.days }

var (
	gregorianScale = &calendarScale{-719528, 365.2425, gregorianMonths}
	copticScale    = &calendarScale{copticEpochDay - 365, 365.25, copticMonths}
)

// scalesByName holds the supported calendars by their names in Unicode CLDR. Calendars that differ
// only in how they number the years share a value.
var scalesByName = map[string]*calendarScale{
	"GREGORIAN": gregorianScale, "GREGORY": gregorianScale, "ISO8601": gregorianScale,
	"BUDDHIST": gregorianScale, "JAPANESE": gregorianScale, "ROC": gregorianScale,
	"CHINESE": chineseScale, "DANGI": koreanScale, "COPTIC": copticScale, "ETHIOPIC": copticScale,
	"ISLAMIC-CIVIL": newTabularIslamicScale(-492148), "ISLAMIC-TBLA": newTabularIslamicScale(-492149),
	"ISLAMIC-UMALQURA": ummAlQuraScale,
	"HEBREW":           {hebrewEpochDay - 365, 365.2468, hebrewMonths},
	"PERSIAN":          {persianEpochDay - 365, 365.2424, persianMonths},
}

// locate returns the year of a day and the index of its month in that year.
func (s *calendarScale) locate(day int) (year, index int, ok bool) {
	estimate := int(float64(day-s.epochDay) / s.meanYearDays)
	for year = max(estimate-1, 1); year <= estimate+1; year++ {
		if i := slices.IndexFunc(s.months(year), func(m scaleMonth) bool { return m.firstDay <= day && day < m.endDay() }); i >= 0 {
			return year, i, true
		}
	}
	return 0, 0, false
}

// buildYear returns consecutive months of the given lengths. A leap month follows the month with
// the number leapAfter, unless that is 0.
func buildYear(firstDay, leapAfter int, lengths ...int) []scaleMonth {
	months, number := make([]scaleMonth, len(lengths)), 0
	for i, days := range lengths {
		isLeap := leapAfter > 0 && i == leapAfter
		if !isLeap {
			number++
		}
		months[i] = scaleMonth{number, isLeap, firstDay, days}
		firstDay += days
	}
	return months
}

func dayOf(unixTime int64) int { return int(floorToMultiple(unixTime, secondsPerDay) / secondsPerDay) }

func gregorianMonths(year int) []scaleMonth {
	first := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	return buildYear(dayOf(first.Unix()), 0, 31, daysInYear(first)-337, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31)
}

const copticEpochDay = -615558

func copticMonths(year int) []scaleMonth {
	newYear := func(y int) int { return copticEpochDay + 365*(y-1) + y/4 }
	return buildYear(newYear(year), 0, append(slices.Repeat([]int{30}, 12), newYear(year+1)-newYear(year)-360)...)
}

const persianEpochDay = -492268

// persianMonths uses the cycle of 8 leap years in 33 years.
func persianMonths(year int) []scaleMonth {
	newYear := func(y int) int { return persianEpochDay + 365*(y-1) + (8*y+21)/33 }
	return buildYear(newYear(year), 0, 31, 31, 31, 31, 31, 31, 30, 30, 30, 30, 30, newYear(year+1)-newYear(year)-336)
}

// newTabularIslamicScale returns a calendar with 11 leap years in 30 that begins on firstDay.
func newTabularIslamicScale(firstDay int) *calendarScale {
	newYear := func(y int) int { return firstDay + 354*(y-1) + (11*y+3)/30 }
	return &calendarScale{firstDay - 354, 354.3667, func(year int) []scaleMonth {
		return buildYear(newYear(year), 0, 30, 29, 30, 29, 30, 29, 30, 29, 30, 29, 30, newYear(year+1)-newYear(year)-325)
	}}
}

const hebrewEpochDay = -2092590

// hebrewNewYear returns the day of 1 Tishri (Reingold and Dershowitz, Calendrical Calculations).
func hebrewNewYear(year int) int {
	elapsed := func(y int) int {
		months := int64(235*y-234) / 19
		days := int(29*months + (12084+13753*months)/25920)
		if 3*(days+1)%7 < 3 { // a year never begins on a Sunday, Wednesday or Friday
			days++
		}
		return days
	}
	days := elapsed(year)
	if elapsed(year+1)-days == 356 {
		days += 2
	} else if days-elapsed(year-1) == 382 {
		days++
	}
	return hebrewEpochDay + days
}

func hebrewMonths(year int) []scaleMonth {
	first, lengths := hebrewNewYear(year), slices.Repeat([]int{30, 29}, 6)
	days := hebrewNewYear(year+1) - first
	switch days % 10 {
	case 5:
		lengths[1]++
	case 3:
		lengths[2]--
	}
	if days > 355 {
		return buildYear(first, 5, slices.Insert(lengths, 5, 30)...)
	}
	return buildYear(first, 0, lengths...)
}

// newTableScale returns a lunar calendar whose first listed year begins on firstDay. Bit i of a year
// is set if the month at index i has 30 days instead of 29. The bits from 16 up hold the number of
// the month that a leap month follows, or 0.
func newTableScale(firstDay int, years []uint32) *calendarScale {
	monthCount := func(code uint32) int { return 12 + int(min(code>>16, 1)) }
	starts := []int{firstDay}
	for i, code := range years {
		starts = append(starts, starts[i]+29*monthCount(code)+bits.OnesCount16(uint16(code)))
	}
	mean := float64(starts[len(years)]-firstDay) / float64(len(years))
	return &calendarScale{firstDay - int(mean), mean, func(year int) []scaleMonth {
		if year < 1 || year > len(years) {
			return nil
		}
		code := years[year-1]
		lengths := make([]int, monthCount(code))
		for i := range lengths {
			lengths[i] = 29 + int(code>>i&1)
		}
		return buildYear(starts[year-1], int(code>>16), lengths...)
	}}
}
