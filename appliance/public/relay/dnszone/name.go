package dnszone

import (
	"errors"
	"fmt"
	"strings"
)

// maxNameLength leaves room below a zone for a circle's label and the names of its houses and sites.
const maxNameLength = 100

// ParseName validates the name of a zone or of a relay's host. It returns the name in lower case,
// without surrounding spaces or quotes and without a final dot.
func ParseName(typed string) (string, error) {
	name := strings.TrimSuffix(strings.ToLower(strings.Trim(typed, " \t\r\n\"'")), ".")
	if len(name) > maxNameLength {
		return "", fmt.Errorf("must have at most %d characters", maxNameLength)
	}
	if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") != "" {
		return "", errors.New("must contain only the letters a to z, digits, hyphens and dots")
	}
	labels := strings.Split(name, ".")
	if len(labels) < 2 || strings.Trim(labels[len(labels)-1], "0123456789") == "" {
		return "", errors.New("must be a domain name, such as eggs.example.org")
	}
	for _, label := range labels {
		if label == "" || len(label) > 63 || strings.Trim(label, "-") != label {
			return "", errors.New("each part must have 1 to 63 characters, and must not start or end with a hyphen")
		}
	}
	return name, nil
}
