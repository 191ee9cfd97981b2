package status

import (
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// Restore describes the download of file contents that no house has, from the circle's backups. The
// files are listed meanwhile, and one that somebody opens is downloaded first.
type Restore struct {
	// IsRepair means that the contents were damaged or lost in a running circle. Otherwise the whole
	// circle has been restored from a backup.
	IsRepair bool `json:"repair,omitempty"`
	// IsCounting means that the reporting box does not know Percent and BytesLeft yet.
	IsCounting bool `json:"counting,omitempty"`
	// UnheardHouse names a house that has the only replica of a space, and whose progress the reporting box
	// cannot check. IsCounting is then set too.
	UnheardHouse string `json:"unheard_house,omitempty"`
	// Percent is the share of the backup that is back, at most 99. It is zero for a repair.
	Percent   int   `json:"percent"`
	BytesLeft int64 `json:"bytes_left"`
	// SecondsLeft follows from the measured speed. It is zero if that is unknown.
	SecondsLeft int64 `json:"seconds_left,omitempty"`
	// IsPaused means that no backup can be read at the moment.
	IsPaused bool `json:"paused,omitempty"`
	// IsDiskFull means that the reporting box has no room for the rest.
	IsDiskFull  bool   `json:"full,omitempty"`
	Description string `json:"words"`
}

// Describe says how far the download of all files has come.
func (r Restore) Describe(tr *i18n.Translator) string {
	s := r.summarize(tr, tr.Translate("restore.files"), true)
	return s.Text + " " + s.Note
}

// summarize returns the status summary of files that are partly in a backup only.
func (r Restore) summarize(tr *i18n.Translator, subject string, isForKeeper bool) Summary {
	var notes []string
	if r.SecondsLeft > 0 {
		left := max(time.Duration(r.SecondsLeft)*time.Second, time.Minute)
		notes = append(notes, tr.Translate("restore.left", "left", tr.FormatDuration(left)))
	}
	action := ActionNone
	if r.IsDiskFull {
		notes = append(notes, tr.Translate("summary.full"))
		action = ActionFreeSpace
	}
	switch {
	case r.IsRepair:
		notes = append(notes, tr.Translate("restore.repair.note"))
	case r.UnheardHouse != "":
		notes = append(notes, tr.Translate("restore.unheard.note"))
	case r.IsPaused:
		notes = append(notes, tr.Translate("restore.paused.note"))
	default:
		notes = append(notes, tr.Translate("restore.running.note"))
	}
	if r.IsPaused && !isForKeeper {
		notes = append(notes, tr.Translate("restore.ask"))
	}
	text := tr.Translate(r.messageKey(), "all", subject, "percent", r.Percent, "house", r.UnheardHouse)
	return Summary{Safety: LevelUncertain, Text: i18n.Capitalize(text), Note: strings.Join(notes, " "), Action: action}
}

func (r Restore) messageKey() string {
	switch {
	case r.IsRepair && r.IsPaused:
		return "restore.repair.paused"
	case r.IsRepair:
		return "restore.repair"
	case r.UnheardHouse != "":
		return "restore.unheard"
	case r.IsCounting:
		return "restore.counting"
	case r.IsPaused:
		return "restore.paused"
	}
	return "restore.running"
}
