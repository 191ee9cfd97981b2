// Package userinput parses the numbers, sizes, durations, dates and times that people type into
// forms and flags. A text either yields the value that its writer meant, or is refused. Errors are
// of type [*i18n.Error] and name the cause.
//
// All parsers accept the digits of any script, full-width characters and any kind of space.
package userinput

import (
	"cmp"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"redhen/appliance/i18n"
)

// Normalize converts digits, spaces and full-width characters to ASCII and letters to lower case.
// It removes invisible characters and extra spaces. NFKC is unsuitable, since it turns 10² into 102.
func Normalize(text string) string {
	return strings.Join(strings.Fields(strings.Map(normalizeRune, text)), " ")
}

func normalizeRune(r rune) rune {
	switch {
	case unicode.IsDigit(r):
		first := r // Unicode encodes digits in runs from 0 to 9, and some runs are adjacent
		for unicode.IsDigit(first - 1) {
			first--
		}
		return '0' + (r-first)%10
	case unicode.Is(unicode.Cf, r):
		return -1
	case r >= '！' && r <= '～':
		r -= '！' - '!'
	case r == '’':
		return '\''
	case r == '−':
		return '-'
	}
	return unicode.ToLower(r)
}

var (
	// numberAndUnit splits a text into a sign, digits with separators, an exponent and a unit.
	numberAndUnit = regexp.MustCompile(`^([+-]?)([.,]?\d(?:[\d., ']{0,60}\d)?[.,]?)(e[+-]?\d\d?)? ?([\pL%][\pL/]*)?$`)
	// groupedDigits matches a number with thousands separators, and splits off its fraction.
	groupedDigits = regexp.MustCompile(`^([1-9]\d{0,2}(?:(?:,\d{3})+|(?:\.\d{3})+|(?: \d{3})+|(?:'\d{3})+))([.,]\d+)?$`)
	plainDigits   = regexp.MustCompile(`^\d*[.,]?\d*$`)
	separators    = strings.NewReplacer(",", "", ".", "", " ", "", "'", "")
)

// refuse returns the error with the given message key, which quotes the start of text.
func refuse(key, text string, args ...any) error {
	if runes := []rune(strings.TrimSpace(text)); len(runes) > 40 {
		text = string(runes[:40]) + "…"
	}
	return i18n.NewError(key, append(args, "text", strings.TrimSpace(text))...)
}

// parseNumber returns the exact value of a number, and the unit that follows it.
//
// Both a point and a comma can be a decimal mark. The language of tr decides only if the mark could
// also separate thousands: in English, "1,500" is 1500 and "1.125" is a fraction. "1.500" is then
// refused, because few people end a fraction with a zero, while many write 1500 like that. A
// nil tr stands for a command, in which a single point is always a decimal point.
func parseNumber(tr *i18n.Translator, text string) (value *big.Rat, unit string, err error) {
	m := numberAndUnit.FindStringSubmatch(Normalize(text))
	if m == nil {
		return nil, "", refuse("input.not-number", text)
	}
	digits := m[2]
	switch g := groupedDigits.FindStringSubmatch(digits); {
	case tr == nil && plainDigits.MatchString(digits) && strings.Contains(digits, "."):
	case tr != nil && g != nil && plainDigits.MatchString(digits) && strings.Contains(digits, tr.Translate("number.point")):
		if strings.HasSuffix(digits, "0") {
			fraction := strings.TrimRight(strings.TrimRight(digits, "0"), ".,")
			return nil, "", refuse("input.ambiguous", text, "fraction", fraction, "whole", separators.Replace(digits))
		}
	case g != nil && (g[2] == "" || !strings.Contains(g[1], g[2][:1])):
		digits = separators.Replace(g[1]) + g[2]
	case !plainDigits.MatchString(digits):
		return nil, "", refuse("input.not-number", text)
	}
	value, _ = new(big.Rat).SetString(m[1] + strings.Replace(digits, ",", ".", 1) + m[3]) // the patterns admit only valid numbers
	return value, m[4], nil
}

// maxValue is the largest magnitude of any result. It is 1,000 petabytes, or 31 years.
const maxValue = 1e18

// scale returns value times factor, rounded down. A positive value yields at least 1, because zero
// often means "no limit".
func scale(text string, value *big.Rat, factor int64) (int64, error) {
	switch value.Mul(value, big.NewRat(factor, 1)); {
	case value.Sign() < 0:
		return 0, refuse("input.negative", text)
	case value.Cmp(big.NewRat(maxValue, 1)) > 0:
		return 0, refuse("input.too-large", text)
	}
	return max(int64(value.Sign()), new(big.Int).Quo(value.Num(), value.Denom()).Int64()), nil
}

// Integer parses a whole number, which may be negative and may be followed by one of the given
// units. Leading zeros do not make it octal.
func Integer(tr *i18n.Translator, text string, units ...string) (*big.Int, error) {
	value, unit, err := parseNumber(tr, text)
	if err != nil {
		return nil, err
	}
	if !value.IsInt() || unit != "" && !slices.Contains(units, unit) {
		return nil, refuse("input.not-whole", text)
	}
	return value.Num(), nil
}

// IntegerInRange is like [Integer] for a number from least to most.
func IntegerInRange(text string, least, most int, units ...string) (n int, ok bool) {
	value, err := Integer(i18n.English(), text, units...)
	if err != nil || !value.IsInt64() || value.Int64() < int64(least) || value.Int64() > int64(most) {
		return 0, false
	}
	return int(value.Int64()), true
}

// Gigabyte is the unit, in bytes, of a size that is typed without one.
const Gigabyte = 1_000_000_000

// Size parses a size such as "500", "1,5" or "2 TB", and returns it in bytes.
func Size(tr *i18n.Translator, text string) (bytes int64, err error) {
	value, unit, err := parseNumber(tr, text)
	if err != nil {
		return 0, err
	}
	for i, prefix := range []string{"kilo", "mega", "giga", "tera", "peta"} {
		switch letter := prefix[:1]; cmp.Or(unit, "gb") {
		case letter, letter + "b", prefix + "byte", prefix + "bytes":
			return scale(text, value, int64(math.Pow10(3*(i+1))))
		case letter + "ib":
			return scale(text, value, 1<<(10*(i+1)))
		}
	}
	return 0, refuse("input.size-unit", text)
}

// SizeArgument is like [Size] for a command. Scripts write "1.500" for one and a half, so it accepts
// every number that [strconv.ParseFloat] does, with the same meaning.
func SizeArgument(text string) (bytes int64, err error) {
	if n, err := strconv.ParseFloat(text, 64); err == nil && n >= 0 && n <= maxValue/Gigabyte {
		return max(int64(math.Round(n*Gigabyte)), int64(cmp.Compare(n, 0))), nil
	}
	return Size(nil, text)
}

// Megabit is the unit, in bits per second, of a speed that is typed without one.
const Megabit = 1_000_000

// Speed parses the speed of a line, such as "2,5" or "500 kbit/s", and returns it in bits per
// second. It refuses "MB/s", which people write for both megabits and megabytes.
func Speed(tr *i18n.Translator, text string) (bitsPerSecond int64, err error) {
	value, unit, err := parseNumber(tr, text)
	if err != nil {
		return 0, err
	}
	for i, letter := range []string{"k", "m", "g"} {
		switch cmp.Or(unit, "mbit") {
		case letter + "bit", letter + "bit/s", letter + "bps":
			return scale(text, value, int64(math.Pow10(3*(i+1))))
		}
	}
	return 0, refuse("input.speed-unit", text)
}

// Format returns value as a multiple of unit, such as [Gigabyte], for the field of a form. [Size]
// and [Speed] read it back exactly in the same language.
func Format(tr *i18n.Translator, value, unit int64) string {
	text := strings.TrimSuffix(strings.TrimRight(big.NewRat(value, unit).FloatString(9), "0"), ".")
	return strings.Replace(text, ".", tr.Translate("number.point"), 1)
}
