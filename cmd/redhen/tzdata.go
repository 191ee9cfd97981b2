package main

import _ "time/tzdata" // SD card images and minimal servers have no time zone database
