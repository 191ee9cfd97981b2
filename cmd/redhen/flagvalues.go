package main

import (
	"fmt"
	"regexp"

	"github.com/spf13/pflag"

	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
)

// useInputParsers makes an integer or duration flag parse its value as the forms do. By itself,
// pflag reads "010" as 8 and answers "1,000" or "7d" with a Go error.
func useInputParsers(f *pflag.Flag) {
	switch f.Value.Type() {
	case "int", "int64", "uint16", "uint64":
		f.Value = integerFlag{f.Value}
	case "duration":
		if f.Value = (durationFlag{f.Value}); f.DefValue == "0s" {
			f.DefValue = "0" // pflag omits only this default from the help of a type that it does not know
		}
	}
}

type integerFlag struct{ pflag.Value }

// goInteger matches the forms of Go's integer literals that cannot be mistaken: 0x1f and 1_000.
var goInteger = regexp.MustCompile(`^[+-]?(0[xXoObB][[:xdigit:]_]+|[1-9]\d*(_\d+)+)$`)

func (f integerFlag) Set(text string) error {
	if !goInteger.MatchString(text) {
		n, err := userinput.Integer(i18n.English(), text)
		if err != nil {
			return err
		}
		text = n.String()
	}
	if f.Value.Set(text) != nil {
		return fmt.Errorf("%s is out of range", text)
	}
	return nil
}

type durationFlag struct{ pflag.Value }

func (f durationFlag) Set(text string) error {
	d, err := userinput.Duration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}
