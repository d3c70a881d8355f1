#!/bin/sh
# Stands in for the program in a suite: EMULATOR, which may have options, runs the build EMULATED.
exec $EMULATOR "$EMULATED" "$@"
