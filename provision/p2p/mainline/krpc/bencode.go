package krpc

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
)

// maxDepth limits the nesting of lists and dictionaries. The messages of BEP 5 need three levels.
const maxDepth = 8

// dict is a bencoded dictionary. Its values are of type string, int64, []any or dict.
type dict map[string]any

func (d dict) text(key string) string {
	s, _ := d[key].(string)
	return s
}

// setText adds a string unless it is empty.
func (d dict) setText(key, value string) {
	if value != "" {
		d[key] = value
	}
}

// decode reads one bencoded value (BEP 3) from the start of b. It returns a nil value if b is
// malformed. It accepts unsorted keys, which some clients send.
func decode(b []byte, depth int) (value any, rest []byte) {
	if len(b) == 0 || depth > maxDepth {
		return nil, nil
	}
	switch b[0] {
	case 'i':
		if n, rest, ok := decodeNumber(b[1:], 'e'); ok {
			return n, rest
		}
	case 'l':
		if list, rest, ok := decodeList(b[1:], depth); ok {
			return list, rest
		}
	case 'd':
		list, rest, ok := decodeList(b[1:], depth)
		if !ok || len(list)%2 != 0 {
			return nil, nil
		}
		d := dict{}
		for pair := range slices.Chunk(list, 2) {
			key, ok := pair[0].(string)
			if !ok || d[key] != nil {
				return nil, nil
			}
			d[key] = pair[1]
		}
		return d, rest
	default:
		if n, rest, ok := decodeNumber(b, ':'); ok && n >= 0 && n <= int64(len(rest)) {
			return string(rest[:n]), rest[n:]
		}
	}
	return nil, nil
}

func decodeNumber(b []byte, end byte) (n int64, rest []byte, ok bool) {
	const maxDigits = len("-9223372036854775808")
	i := bytes.IndexByte(b[:min(len(b), maxDigits+1)], end)
	if i < 0 {
		return 0, nil, false
	}
	n, err := strconv.ParseInt(string(b[:i]), 10, 64)
	return n, b[i+1:], err == nil
}

func decodeList(b []byte, depth int) (list []any, rest []byte, ok bool) {
	for len(b) > 0 && b[0] != 'e' {
		var v any
		if v, b = decode(b, depth+1); v == nil {
			return nil, nil, false
		}
		list = append(list, v)
	}
	if len(b) == 0 {
		return nil, nil, false
	}
	return list, b[1:], true
}

// encode appends the bencoding of a value of one of the types that [decode] returns.
func encode(b []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		return append(append(strconv.AppendInt(b, int64(len(v)), 10), ':'), v...)
	case int64:
		b = strconv.AppendInt(append(b, 'i'), v, 10)
	case []any:
		b = append(b, 'l')
		for _, element := range v {
			b = encode(b, element)
		}
	case dict:
		b = append(b, 'd')
		for _, key := range slices.Sorted(maps.Keys(v)) {
			b = encode(encode(b, key), v[key])
		}
	}
	return append(b, 'e')
}
