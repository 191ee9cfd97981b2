package main

import (
	"errors"
	"io/fs"
	"log"
	"os"
	"time"

	"redhen/board/clock"
	"redhen/images/layout"
)

// clockSaveInterval is how often the time is noted: so far behind is a box without a clock chip
// after a power cut, until it has asked the internet.
const clockSaveInterval = 10 * time.Minute

// lastKnownTimeFile bears the last known time as its own.
const lastKnownTimeFile = layout.DataDir + "/clock"

// ntpShutdownTimeFile is where gokrazy's ntp writes the time when it is ended. At each start it sets
// the clock to that, also back: behind a clock chip, or by months after a power cut.
const ntpShutdownTimeFile = layout.DataDir + "/home/ntp/ntp-time-at-last-shutdown"

// restoreClock sets a clock that shows an earlier time than is known to have been: that of
// the last note or shutdown, or of the release that runs.
func (s *bootState) restoreClock() {
	if err := consumeShutdownTime(ntpShutdownTimeFile, lastKnownTimeFile); err != nil {
		log.Printf("take the time of the last shutdown: %v", err)
	}
	info, err := layout.ReadReleaseInfo(s.root)
	if err != nil {
		log.Print(err)
	}
	then, isBehind := lastKnownTime(time.Now(), time.Unix(int64(info.Number), 0), lastKnownTimeFile)
	if !isBehind {
		return
	}
	if err := clock.Set(then); err != nil {
		log.Print(err)
		return
	}
	log.Printf("the clock was behind; it shows the last known time, %s", then.UTC().Format(time.DateTime))
}

// consumeShutdownTime takes the time of the last shutdown away from ntp, and notes it unless a later one is.
func consumeShutdownTime(from, file string) error {
	b, err := os.ReadFile(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var then time.Time
	if then.UnmarshalText(b) == nil { // after a power cut it is empty
		latest, _ := lastKnownTime(then, then, file)
		err = saveTime(latest, file)
	}
	return errors.Join(err, os.Remove(from))
}

// lastKnownTime is the latest time that is known to have been, and whether now is before it.
func lastKnownTime(now, releaseTime time.Time, file string) (then time.Time, isBehind bool) {
	then = releaseTime
	if st, err := os.Stat(file); err == nil && st.ModTime().After(then) {
		then = st.ModTime()
	}
	return then, now.Before(then)
}

// saveTimePeriodically notes the time again and again; it ends with the box.
func saveTimePeriodically() {
	for {
		time.Sleep(clockSaveInterval)
		if err := saveTime(time.Now(), lastKnownTimeFile); err != nil {
			log.Printf("note the time: %v", err)
		}
	}
}

// saveTime has a file bear a time. It may be earlier than the one before: the clock began
// with that, so the internet has set it right since.
func saveTime(now time.Time, file string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Chtimes(file, now, now)
}
