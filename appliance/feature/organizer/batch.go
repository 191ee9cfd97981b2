package organizer

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/files/budget"
)

// A large export is never in memory as a whole. A first pass finds where its entries begin and
// which of them share a UID. A second pass parses about batchSize bytes of them at a time.

const (
	batchSize     = 1 << 20
	maxBatchLines = 400_000 // more than batchSize bytes can have
	maxEntries    = 200_000 // of one file
	maxSample     = 32 << 10
)

// span is a part of a file that begins with the BEGIN line of an entry, a time zone or a calendar.
type span struct{ at, size int64 }

// exportIndex is the result of the first pass.
type exportIndex struct {
	file   *spooled
	header []contentline.Prop           // of the first calendar
	zones  map[string]*contentline.Part // by TZID
	groups [][]span                     // the entries of each UID
	group  map[string]int               // by a hash of the UID
	open   bool                         // the last calendar has no END
	// sample has lines that are not UTF-8, from all over the file, so that each batch is decoded alike.
	sample []byte
	shared int64 // bytes of header and zones
}

// batches yields the contents of a file that is no zip. An error ends it.
func (o *Organizer) batches(ctx context.Context, file *spooled) iter.Seq2[export, error] {
	return func(yield func(export, error) bool) {
		if file.size <= batchSize {
			text, err := file.read(ctx, nil, span{0, file.size})
			e := export{}
			if err == nil {
				e, err = readExport(text)
			}
			yield(e, err)
			return
		}
		file, err := o.narrowed(file)
		if err != nil {
			yield(export{}, err)
			return
		}
		defer file.Close()
		x := &exportIndex{file: file, zones: map[string]*contentline.Part{}, group: map[string]int{}}
		if err := x.build(ctx); err != nil {
			yield(export{}, err)
			return
		}
		for len(x.groups) > 0 {
			if e, err := x.next(ctx); !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// narrowed returns a UTF-16 file as UTF-8, and any other as it is.
func (o *Organizer) narrowed(file *spooled) (*spooled, error) {
	head := file.head()
	zero := bytes.IndexByte(head[:16], 0)
	if zero < 0 {
		return file, nil
	}
	order := map[int]unicode.Endianness{0: unicode.BigEndian, 1: unicode.LittleEndian}[zero%2]
	return o.spool(unicode.UTF16(order, unicode.UseBOM).NewDecoder().Reader(io.NewSectionReader(file, 0, file.size)))
}

// read appends spans to a text, each on lines of its own.
func (s *spooled) read(ctx context.Context, text []byte, spans ...span) ([]byte, error) {
	size := int64(len(text)) + sizeOf(spans)
	if err := budget.Reserve(ctx, budget.ForText(size)); err != nil {
		return nil, err
	}
	text = slices.Grow(text, int(size)-len(text)+len(spans))
	for i, sp := range spans {
		if i > 0 {
			text = append(text, '\n')
		}
		at := len(text)
		text = text[:at+int(sp.size)]
		if _, err := s.ReadAt(text[at:], sp.at); err != nil {
			return nil, err
		}
	}
	return text, nil
}

func sizeOf(spans []span) (size int64) {
	for _, s := range spans {
		size += s.size
	}
	return size
}

// build is the first pass.
func (x *exportIndex) build(ctx context.Context) error {
	lines := bufio.NewScanner(io.NewSectionReader(x.file, 0, x.file.size))
	lines.Split(splitLines)
	var at, count int64
	begin, agent := int64(-1), false
	for lines.Scan() {
		line := bytes.TrimPrefix(bytes.TrimSpace(lines.Bytes()), []byte("\ufeff"))
		if beginsSpan(line) && !agent {
			if count++; count > maxEntries {
				return TooLarge
			}
			if err := x.add(ctx, begin, at); err != nil {
				return err
			}
			begin = at
		}
		if len(line) > 0 {
			agent = bytes.EqualFold(line, []byte("AGENT:")) // a card inside a card follows (vCard 2.1)
			x.open = bytes.EqualFold(line, []byte("BEGIN:VCALENDAR")) || x.open && !bytes.EqualFold(line, []byte("END:VCALENDAR"))
		}
		if len(x.sample) < maxSample && len(line) < 1000 && !utf8.Valid(line) {
			x.sample = fmt.Appendf(x.sample, "X-SAMPLE:%s\n", line)
		}
		at += int64(len(lines.Bytes()))
	}
	if err := cmp.Or(lines.Err(), x.add(ctx, begin, at)); err != nil {
		return err
	}
	if count == 0 {
		return whatElse(x.file.head())
	}
	return nil
}

// splitLines yields lines with their ends, and long ones in pieces. Where two files were joined
// without a line end, it cuts between them.
func splitLines(data []byte, atEOF bool) (advance int, line []byte, _ error) {
	end := bytes.IndexAny(data, "\r\n") + 1
	if end == 0 && !atEOF && len(data) < 4<<10 || len(data) == 0 {
		return 0, nil, nil
	}
	if end == 0 {
		end = len(data)
	}
	if at := bytes.Index(data[:end], []byte("BEGIN:")); at > 0 && bytes.HasPrefix(data, []byte("END:VC")) {
		end = at
	}
	return end, data[:end], nil
}

func beginsSpan(line []byte) bool {
	if len(line) > len("BEGIN: VCALENDAR") || len(line) < len("BEGIN:") || !bytes.EqualFold(line[:len("BEGIN:")], []byte("BEGIN:")) {
		return false
	}
	name := strings.ToUpper(strings.TrimSpace(string(line[len("BEGIN:"):])))
	return slices.Contains([]string{"VCALENDAR", "VTIMEZONE", "VEVENT", "VTODO", "VJOURNAL", "VCARD"}, name)
}

// add notes the span from begin to end; a negative begin means none.
func (x *exportIndex) add(ctx context.Context, begin, end int64) error {
	if begin < 0 {
		return nil
	}
	sp := span{begin, end - begin}
	text, err := x.file.read(ctx, nil, span{sp.at, min(sp.size, batchSize)}) // UIDs come before attachments
	if err != nil {
		return err
	}
	parts, _ := contentline.Read(text, maxBatchLines) // it cannot have more lines
	if len(parts) == 0 {
		return nil
	}
	switch p := parts[0]; {
	case p.Name == "VCALENDAR" && x.header == nil && sp.size < batchSize:
		x.header = p.Props
	case p.Name == "VTIMEZONE" && x.zones[p.Get("TZID").Text()] == nil:
		if x.shared += sp.size; x.shared > batchSize {
			return TooLarge
		}
		x.zones[p.Get("TZID").Text()] = p
	case p.Name != "VCALENDAR" && p.Name != "VTIMEZONE":
		key := contentline.Hash(cmp.Or(p.Get("UID").Text(), p.Sum()))
		if _, known := x.group[key]; !known {
			x.group[key], x.groups = len(x.groups), append(x.groups, nil)
		}
		x.groups[x.group[key]] = append(x.groups[x.group[key]], sp)
	}
	return ctx.Err()
}

// next parses the next batch. A group that is larger than a batch is one by itself.
func (x *exportIndex) next(ctx context.Context) (e export, err error) {
	spans, size := slices.Clone(x.groups[0]), sizeOf(x.groups[0])
	for x.groups = x.groups[1:]; len(x.groups) > 0 && size+sizeOf(x.groups[0]) <= batchSize; x.groups = x.groups[1:] {
		spans, size = append(spans, x.groups[0]...), size+sizeOf(x.groups[0])
	}
	if size > MaxItem {
		return x.oversized(ctx, spans[0])
	}
	text, err := x.file.read(ctx, slices.Clip(x.sample), spans...)
	if err != nil {
		return e, err
	}
	if e, err = readExport(text); errors.Is(err, TooLarge) {
		return x.oversized(ctx, spans[0])
	}
	for _, c := range e.calendars {
		c.Props, c.Cut = x.header, x.open && len(x.groups) == 0
		c.Parts = append(slices.Collect(maps.Values(x.zones)), c.Parts...)
	}
	return e, err
}

func (x *exportIndex) oversized(ctx context.Context, first span) (export, error) {
	text, err := x.file.read(ctx, nil, span{first.at, min(first.size, maxSample)})
	title := ""
	if parts, _ := contentline.Read(text, maxBatchLines); len(parts) > 0 {
		title = cmp.Or(parts[0].Get("SUMMARY").Text(), parts[0].Get("FN").Text())
	}
	return export{oversized: &title}, err
}
