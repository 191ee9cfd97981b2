// Package serviceapi declares the operations of services and hosted programs.
package serviceapi
