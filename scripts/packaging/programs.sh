# shellcheck shell=bash disable=SC2154,SC2034
# The arguments and the programs that the package, the archive and the image share. Sourced after common.sh.

# build_programs [--plain] [DIRECTORY]: builds torcd and torc. Sets $out to the directory for the result, and $programs to the
# build folder from which they are to be installed.
build_programs() {
  local word is_plain='' directories=()
  for word in "$@"; do
    case $word in
      -h | --help) show_help; exit 0 ;;
      --plain) is_plain=1 ;;
      -*) usage_error "unknown option '$word'" ;;
      *) directories+=("$word") ;;
    esac
  done
  ((${#directories[@]} <= 1)) || usage_error "it takes one directory, not ${#directories[@]}"
  [[ -d ${directories[0]:-.} ]] || usage_error "'${directories[0]}' is no directory"
  if [[ $is_plain ]]; then
    build torcd torc
    programs=$build_dir
  else
    [[ $preset == release ]] || usage_error "the preset $preset can be packaged only with --plain"
    build torc
    programs=$("$root/scripts/packaging/optimize") || exit 1
    # The tool gains nothing from a profile, but is installed from the same folder.
    install "$build_dir/torc" "$programs"
  fi
  out=$(cd "${directories[0]:-$build_dir}" && pwd)
}
