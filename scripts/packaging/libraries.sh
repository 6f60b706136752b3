# shellcheck shell=bash
# What the archive and the image share: which of this machine's libraries must go with the programs. Sourced after common.sh.

# loader_of PROGRAM: the path of its dynamic loader.
loader_of() { readelf --program-headers "$1" | sed -n 's/.*interpreter: \(.*\)]$/\1/p'; }

# system_libraries TREE PROGRAM...: the paths of the loader and of the libraries that these programs load from outside the tree.
# The loader does without its cache, so it knows no folder that this machine has added.
system_libraries() {
  local program loaded=''
  for program in "${@:2}"; do
    loaded+=$(env -i "$(loader_of "$program")" --inhibit-cache --list "$program")$'\n' || return
  done
  grep -vF "$1" <<<"$loaded" | sed -nE 's|^\t(.* => )?(/.*) \(0x.*|\2|p' | sort -u
}

# add_licences PREFIX FILE...: the notices of the programs and of these files of Debian, and the licences that they refer to.
# shellcheck disable=SC2154  # of common.sh
add_licences() {
  mkdir -p "$1/share/doc/torc"
  "$root/scripts/packaging/copyright" "${@:2}" >"$1/share/doc/torc/copyright"
  cp -r /usr/share/common-licenses "$1/share"
}
