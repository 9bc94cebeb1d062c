#!/bin/bash
# The part of curl that health checks use: one GET, through BusyBox's wget.

options=(-q) output=- url='' fails=false
while [ $# -gt 0 ]; do
  case $1 in
    -o | --output) output=$2 && shift ;;
    -m | --max-time | --connect-timeout) options+=(-T "${2%.*}") && shift ;;
    -H | --header) options+=(--header "$2") && shift ;;
    --fail) fails=true ;;
    --silent | --show-error | --location) ;;
    -*)
      if ! [[ $1 =~ ^-[fsSL]+$ ]]; then
        echo "curl: this image has only the options -f, -s, -S, -L, -o, -m and -H, and not $1" >&2
        exit 2
      fi
      [[ $1 != *f* ]] || fails=true
      ;;
    *) url=$1 ;;
  esac
  shift
done
[[ $url == *://* ]] || url=http://$url

exec 3>&1
problem=$(wget "${options[@]}" -O "$output" "$url" 2>&1 >&3) && exit 0
echo "curl: $problem" >&2
[[ $problem == *"server returned error"* ]] || exit 7
[ "$fails" = false ] || exit 22
