package main

import "redhen/appliance/feature/calendars"

// calendarBackupReader lets "redhen backup extract" write calendars and address books.
var calendarBackupReader = calendars.ReadBackup
