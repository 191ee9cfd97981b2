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

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/budget"
)

// A large export is never held in memory in full. A first pass finds where its entries begin and
// which of them share a UID. A second pass parses them in batches of about targetBatchBytes bytes.

const (
	targetBatchBytes      = 1 << 20
	maxBatchLines         = 400_000 // a batch of targetBatchBytes cannot have this many lines
	maxCharsetSampleBytes = 32 << 10
)

// byteRange is a range of a file that starts at the BEGIN line of an entry, a time zone or a
// calendar.
type byteRange struct{ offset, size int64 }

// exportIndex is the result of the first pass over a large calendar or contacts export. It records
// where each entry is in the file and which entries share a UID.
type exportIndex struct {
	file                 *spoolFile
	calendarProps        map[string][]contentline.Property // properties of each calendar, keyed by their hash
	currentCalendar      string                            // key of the calendar that is being indexed
	calendarPerUID       []string                          // for each element of rangesPerUID, the key of its calendar
	timeZones            map[string]*contentline.Component // keyed by TZID
	rangesPerUID         [][]byteRange                     // for each UID, the file ranges of the events or contacts that have it
	rangesIndexByUIDHash map[string]int                    // index into rangesPerUID, keyed by a hash of the calendar and the UID
	lacksEndLine         bool                              // the last calendar has no END line
	// charsetSample holds lines from throughout the file that are not valid UTF-8. It is prepended
	// to every batch, so that all batches are decoded with the same charset.
	charsetSample []byte
	headerBytes   int64 // total size of the time zones and calendar properties, which stay in memory
}

// readBatches yields the contents of a file that is not a zip archive, one batch at a time. The
// sequence ends after an error.
func (o *Organizer) readBatches(ctx context.Context, file *spoolFile) iter.Seq2[exportBatch, error] {
	return func(yield func(exportBatch, error) bool) {
		if file.size <= targetBatchBytes {
			text, err := file.appendRanges(ctx, nil, byteRange{0, file.size})
			e := exportBatch{}
			if err == nil {
				e, err = parseExport(text)
			}
			yield(e, err)
			return
		}
		decoded, err := o.transcodeUTF16(file)
		if err != nil {
			yield(exportBatch{}, err)
			return
		}
		if decoded != file {
			defer decoded.Close()
		}
		x := &exportIndex{file: decoded, calendarProps: map[string][]contentline.Property{}, timeZones: map[string]*contentline.Component{}, rangesIndexByUIDHash: map[string]int{}}
		if err := x.build(ctx); err != nil {
			yield(exportBatch{}, err)
			return
		}
		for len(x.rangesPerUID) > 0 {
			if e, err := x.nextBatch(ctx); !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// transcodeUTF16 converts a UTF-16 file to UTF-8. It returns any other file unchanged.
func (o *Organizer) transcodeUTF16(file *spoolFile) (*spoolFile, error) {
	head := file.firstBytes()
	zero := bytes.IndexByte(head[:16], 0)
	if zero < 0 {
		return file, nil
	}
	order := map[int]unicode.Endianness{0: unicode.BigEndian, 1: unicode.LittleEndian}[zero%2]
	return o.spoolToDisk(unicode.UTF16(order, unicode.UseBOM).NewDecoder().Reader(io.NewSectionReader(file, 0, file.size)))
}

// appendRanges appends the given ranges of the file to text, separated by newlines.
func (s *spoolFile) appendRanges(ctx context.Context, text []byte, ranges ...byteRange) ([]byte, error) {
	size := int64(len(text)) + totalSize(ranges)
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(size)); err != nil {
		return nil, err
	}
	text = slices.Grow(text, int(size)-len(text)+len(ranges))
	for i, sp := range ranges {
		if i > 0 {
			text = append(text, '\n')
		}
		at := len(text)
		text = text[:at+int(sp.size)]
		if _, err := s.ReadAt(text[at:], sp.offset); err != nil {
			return nil, err
		}
	}
	return text, nil
}

func totalSize(ranges []byteRange) (size int64) {
	for _, s := range ranges {
		size += s.size
	}
	return size
}

// build performs the first pass over a large calendar or contacts file, which records where each
// event or contact begins and ends.
func (ei *exportIndex) build(ctx context.Context) error {
	lines := bufio.NewScanner(io.NewSectionReader(ei.file, 0, ei.file.size))
	lines.Split(splitLines)
	var at, count int64
	begin, agent := int64(-1), false
	for lines.Scan() {
		line := bytes.TrimPrefix(bytes.TrimSpace(lines.Bytes()), []byte("\ufeff"))
		if isComponentBegin(line) && !agent {
			if count++; count > MaxImportEntries {
				return ReasonTooManyEntries
			}
			if err := ei.indexRange(ctx, begin, at); err != nil {
				return err
			}
			begin = at
		}
		if len(line) > 0 {
			agent = bytes.EqualFold(line, []byte("AGENT:")) // a nested card follows (vCard 2.1)
			ei.lacksEndLine = bytes.EqualFold(line, []byte("BEGIN:VCALENDAR")) || ei.lacksEndLine && !bytes.EqualFold(line, []byte("END:VCALENDAR"))
		}
		if len(ei.charsetSample) < maxCharsetSampleBytes && len(line) < 1000 && !utf8.Valid(line) {
			ei.charsetSample = fmt.Appendf(ei.charsetSample, "X-SAMPLE:%s\n", line)
		}
		at += int64(len(lines.Bytes()))
	}
	if err := cmp.Or(lines.Err(), ei.indexRange(ctx, begin, at)); err != nil {
		return err
	}
	if count == 0 {
		return classifyRejectedFile(ei.file.firstBytes())
	}
	return nil
}

// splitLines is a bufio.SplitFunc that yields lines with their line endings, and long lines in
// pieces. It also splits where two files were concatenated without a line ending.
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

func isComponentBegin(line []byte) bool {
	if len(line) > len("BEGIN: VCALENDAR") || len(line) < len("BEGIN:") || !bytes.EqualFold(line[:len("BEGIN:")], []byte("BEGIN:")) {
		return false
	}
	name := strings.ToUpper(strings.TrimSpace(string(line[len("BEGIN:"):])))
	return slices.Contains([]string{"VCALENDAR", "VTIMEZONE", "VEVENT", "VTODO", "VJOURNAL", "VCARD"}, name)
}

// indexRange adds the entry, time zone or calendar header between the file offsets begin and end to
// the index. It does nothing if begin is negative.
func (ei *exportIndex) indexRange(ctx context.Context, begin, end int64) error {
	if begin < 0 {
		return nil
	}
	sp := byteRange{begin, end - begin}
	text, err := ei.file.appendRanges(ctx, nil, byteRange{sp.offset, min(sp.size, targetBatchBytes)}) // read only the start of the entry, which is enough to find the UID because it precedes large attachments
	if err != nil {
		return err
	}
	parts, _ := contentline.Parse(text, maxBatchLines) // the text cannot exceed the line limit
	if len(parts) == 0 {
		return nil
	}
	switch p := parts[0]; {
	case p.Name == "VCALENDAR":
		if ei.currentCalendar = p.ContentHash(); ei.calendarProps[ei.currentCalendar] == nil && sp.size < targetBatchBytes {
			ei.calendarProps[ei.currentCalendar] = p.Props
			ei.headerBytes += sp.size
		}
	case p.Name == "VTIMEZONE" && ei.timeZones[p.FirstProperty("TZID").Text()] == nil:
		ei.headerBytes += sp.size
		ei.timeZones[p.FirstProperty("TZID").Text()] = p
	case p.Name != "VTIMEZONE":
		key := contentline.HashLines(ei.currentCalendar, cmp.Or(p.FirstProperty("UID").Text(), p.ContentHash()))
		if _, known := ei.rangesIndexByUIDHash[key]; !known {
			ei.rangesIndexByUIDHash[key], ei.rangesPerUID = len(ei.rangesPerUID), append(ei.rangesPerUID, nil)
			ei.calendarPerUID = append(ei.calendarPerUID, ei.currentCalendar)
		}
		ei.rangesPerUID[ei.rangesIndexByUIDHash[key]] = append(ei.rangesPerUID[ei.rangesIndexByUIDHash[key]], sp)
	}
	if ei.headerBytes > MaxImportZoneBytes {
		return ReasonTooManyZones
	}
	return ctx.Err()
}

// nextBatch parses the next entries of one calendar. If the entries of one UID are larger than
// targetBatchBytes, they form a batch of their own.
func (ei *exportIndex) nextBatch(ctx context.Context) (e exportBatch, err error) {
	calendar, size, n := ei.calendarPerUID[0], totalSize(ei.rangesPerUID[0]), 1
	for ; n < len(ei.rangesPerUID) && ei.calendarPerUID[n] == calendar && size+totalSize(ei.rangesPerUID[n]) <= targetBatchBytes; n++ {
		size += totalSize(ei.rangesPerUID[n])
	}
	ranges := slices.Concat(ei.rangesPerUID[:n]...)
	ei.rangesPerUID, ei.calendarPerUID = ei.rangesPerUID[n:], ei.calendarPerUID[n:]
	if size > MaxItemBytes {
		return ei.oversizedBatch(ctx, ranges[0])
	}
	text, err := ei.file.appendRanges(ctx, slices.Clip(ei.charsetSample), ranges...)
	if err != nil {
		return e, err
	}
	if e, err = parseExport(text); errors.Is(err, ReasonTooLarge) {
		return ei.oversizedBatch(ctx, ranges[0])
	}
	for _, c := range e.calendars {
		c.Props, c.IsEndLineMissing = ei.calendarProps[calendar], ei.lacksEndLine && len(ei.rangesPerUID) == 0
		c.Children = append(slices.Collect(maps.Values(ei.timeZones)), c.Children...)
	}
	return e, err
}

// oversizedBatch returns a batch that holds only the title of an entry that is too large to import.
func (ei *exportIndex) oversizedBatch(ctx context.Context, first byteRange) (exportBatch, error) {
	text, err := ei.file.appendRanges(ctx, nil, byteRange{first.offset, min(first.size, maxCharsetSampleBytes)})
	title := ""
	if parts, _ := contentline.Parse(text, maxBatchLines); len(parts) > 0 {
		title = cmp.Or(parts[0].FirstProperty("SUMMARY").Text(), parts[0].FirstProperty("FN").Text())
	}
	return exportBatch{oversizedEntryTitle: &title}, err
}
