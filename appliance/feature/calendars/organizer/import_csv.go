package organizer

import (
	"context"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/csvimport"
	"redhen/appliance/feature/calendars/organizer/ical"
)

// MaxCSVBytes is the maximum size of an imported CSV file, which is held in memory as a whole.
const MaxCSVBytes = 16 << 20

const (
	csvBatchLines = 5000 // properties that are converted before they are written
	csvProductID  = "-//redhen//CSV import//EN"
)

// readTable reads the entries of a CSV file.
func (r importReader) readTable(ctx context.Context, file *spoolFile) error {
	table, err := r.parseTable(ctx, file)
	if err != nil {
		return err
	}
	var pending []*contentline.Component
	lines := 0
	for row := range table.Rows() {
		if r.reportRow(row); row.Component != nil {
			pending, lines = append(pending, row.Component), lines+len(row.Component.Props)
		}
		if lines >= csvBatchLines {
			if err := r.readBatch(ctx, r.rowsToBatch(pending)); err != nil {
				return err
			}
			pending, lines = nil, 0
		}
	}
	return r.readBatch(ctx, r.rowsToBatch(pending))
}

func (r importReader) parseTable(ctx context.Context, file *spoolFile) (*csvimport.Table, error) {
	if file.size > MaxCSVBytes {
		return nil, ReasonTooLarge
	}
	text, err := file.appendRanges(ctx, nil, byteRange{0, file.size})
	if err != nil {
		return nil, err
	}
	options := csvimport.Options{DateOrder: r.job.target.DateOrder, Now: r.job.target.Now}
	if zone := r.job.target.Zone; zone != nil {
		options.Zone = zone.String()
	}
	table, err := csvimport.Parse(text, options)
	if err != nil {
		return nil, ReasonUnknownColumns
	}
	guess := NoticeDayFirst
	if table.DateOrder == csvimport.MonthFirst {
		guess = NoticeMonthFirst
	}
	r.addNotices(guess, r.zipPath, table.AmbiguousDate)
	r.addNotices(NoticeUnknownColumn, r.zipPath, table.UnknownColumns...)
	return table, nil
}

func (r importReader) reportRow(row csvimport.Row) {
	switch {
	case row.Component != nil:
		r.addNotices(NoticeBadDate, row.Title, row.BadDates...)
		r.addNotices(NoticeDamagedPhone, row.Title, row.DamagedPhones...)
	case len(row.BadDates) > 0:
		r.reject(RejectedEntry{Name: row.Title, Reason: ReasonBadDate, Line: row.Line, Value: row.BadDates[0]})
	default:
		r.reject(RejectedEntry{Name: row.Title, Reason: ReasonBadRow, Line: row.Line, Value: strings.Join(row.DamagedPhones, " ")})
	}
}

func (r importReader) rowsToBatch(rows []*contentline.Component) exportBatch {
	if len(rows) == 0 || rows[0].Name == "VCARD" {
		for _, card := range rows {
			card.SetProperty("PRODID", csvProductID)
		}
		return exportBatch{cards: rows}
	}
	calendar := &contentline.Component{Name: "VCALENDAR", Children: rows}
	calendar.SetProperty("PRODID", csvProductID)
	if zone := r.job.target.Zone; zone != nil {
		ical.DefineZone(calendar, zone)
	}
	return exportBatch{calendars: []*contentline.Component{calendar}}
}
