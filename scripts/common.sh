# Sourced by the shell scripts before they do anything. Answers --help with the comment at the top
# of the script, answers --version, and changes to the top of the source tree.

script=$(readlink -f "$0")
cd "$(dirname "$script")/.." || exit
script=${script#"$PWD"/}

# On a miss, ccache reads the compiler's list of headers instead of running the preprocessor again.
export CCACHE_DEPEND=1
# Checkouts share their objects, although debug information then names the directory of the first.
export CCACHE_NOHASHDIR=1

# The PYTHONPATH of the programs in bench/.
bench_modules=bench:bench/parts:bench/helpers:tests/compat:tests/compat/generators$(printf :%s tests/compat/helpers/ tests/compat/helpers/*/)

usage() {
    sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$script"
}

usage_error() { # MESSAGE
    echo "$script: $1; see $script --help" >&2
    exit 2
}

no_arguments() {
    (($# == 0)) || usage_error "unexpected argument $1"
}

for argument in "$@"; do
    case $argument in
    -h | --help) usage; exit ;;
    --version) echo "$script (Ilion) $(<VERSION)"; exit ;;
    esac
done
