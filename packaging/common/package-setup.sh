# shellcheck shell=sh
# Installation steps that the Debian package and the RPM share. Only dpkg sets DPKG_ROOT.

CONF="$DPKG_ROOT/etc/zookeeper/conf"
DATA="$DPKG_ROOT/var/lib/zookeeper"

create_user_and_directories() {
  getent group zookeeper > /dev/null || groupadd --system zookeeper
  if ! getent passwd zookeeper > /dev/null; then
    useradd --system --gid zookeeper --no-create-home --home-dir /var/lib/zookeeper \
      --shell /usr/sbin/nologin zookeeper
  fi
  for folder in "$DATA" "$DPKG_ROOT/var/log/zookeeper"; do
    # One that is there keeps its owner: it may be an older installation's.
    [ -d "$folder" ] || install -d -m 750 -o zookeeper -g zookeeper "$folder"
  done
}

# Only for a first installation. No package owns these files: with the sample in their place, a
# member of an ensemble would come back as a standalone server, or without its logins.
create_configuration() {
  mkdir -p "$CONF"
  for name in zoo.cfg zookeeper-env.sh; do
    if [ -e "$CONF/$name" ] || [ -L "$CONF/$name" ]; then
      continue
    elif [ -e "$CONF/$name.rpmsave" ]; then
      mv "$CONF/$name.rpmsave" "$CONF/$name"
      echo "$CONF/$name was restored from $name.rpmsave."
    elif [ "$name" = zoo.cfg ] && [ -e "$DATA/version-2/currentEpoch" ]; then
      echo "$DATA has the data of an ensemble's member. Put that ensemble's zoo.cfg into $CONF." >&2
    else
      install -m 644 "$DPKG_ROOT/usr/share/zookeeper/samples/$name" "$CONF/$name"
    fi
  done
}

# The service can write only its own directories and has a private /tmp, where it would start
# without the site's data. Debian's sample has dataDir=/tmp/zookeeper.
allow_data_directories() {
  [ -f "$CONF/zoo.cfg" ] || return 0
  settings="$(sed -n -E 's/^[^#!a-zA-Z]*data(Log)?Dir[[:space:]]*[=:]?[[:space:]]*//p' "$CONF/zoo.cfg" |
    sed 's/[[:space:]]*$//' | while IFS= read -r dir; do
    case "$dir" in
      /var/lib/zookeeper | /var/lib/zookeeper/*) continue ;;
      /tmp/* | /var/tmp/*) echo PrivateTmp=no ;;
      /home/* | /root/*) echo ProtectHome=no ;;
      /*) ;;
      *) continue ;;
    esac
    printf 'ReadWritePaths="-%s"\n' "$(printf '%s' "$dir" | sed -e 's/["\\]/\\&/g' -e 's/%/%%/g')"
  done)"
  dropins="$DPKG_ROOT/etc/systemd/system/zookeeper.service.d"
  # One from an earlier installation may have been edited, and may name other directories.
  if [ -e "$dropins/data-directories.conf" ]; then
    settings="$(printf '%s\n' "$settings" | while IFS= read -r line; do
      grep -qxF -e "$line" "$dropins/data-directories.conf" || printf '%s\n' "$line"
    done)"
    [ -z "$settings" ] || echo >> "$dropins/data-directories.conf"
  fi
  if [ -n "$settings" ]; then
    mkdir -p "$dropins"
    printf '[Service]\n%s\n' "$settings" >> "$dropins/data-directories.conf"
    echo "$dropins/data-directories.conf lets the service use the data directories of zoo.cfg."
  fi
}

# The argument is the program that restarts the service. A server that does not start is no reason
# to leave the package half installed.
restart_if_running() {
  if [ -d "$DPKG_ROOT/run/systemd/system" ]; then
    systemctl daemon-reload
    "$1" try-restart zookeeper.service ||
      echo "The server has not started again. See: systemctl status zookeeper" >&2
  fi
}

print_next_step() {
  echo "Look through /etc/zookeeper/conf/zoo.cfg, then: systemctl enable --now zookeeper"
}
