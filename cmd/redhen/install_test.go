package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"redhen/provision/testtier/testkit"
)

func TestHostingDropIn_FirstRunsACommandThatDoesNothing(t *testing.T) {
	dropIn := testkit.Value(os.ReadFile("install/files/redhen-hosting.conf"))
	match := regexp.MustCompile(`(?m)^ExecStartPre=@PROGRAM@ (.*)$`).FindSubmatch(dropIn)
	if match == nil {
		t.Fatal("nothing keeps an older release from running as root")
	}
	stateDir := t.TempDir()
	args := strings.Fields(strings.ReplaceAll(string(match[1]), "/var/lib/redhen", stateDir))
	var out bytes.Buffer
	if err := run(t.Context(), args, strings.NewReader(""), &out, &out); err != nil || out.Len() != 0 {
		t.Errorf("got %v, and printed %s", err, &out)
	}
	if files := testkit.Value(os.ReadDir(stateDir)); len(files) != 0 {
		t.Errorf("it created %v", files)
	}
}
