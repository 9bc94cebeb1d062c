#!/bin/sh
# Searches the models within the bounds of the release gate.
OXKEEPER_MODEL_FULL=1 exec cargo test --release --locked -p oxkeeper-model -- --show-output
