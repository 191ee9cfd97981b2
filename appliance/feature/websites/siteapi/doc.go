// Package siteapi declares the operations of websites.
package siteapi
