project('ilion', ['c', 'cpp'],
  version: files('VERSION'), license: 'Apache-2.0', meson_version: '>=1.0',
  default_options: ['c_std=gnu17', 'warning_level=2', 'werror=true',
                    'buildtype=debugoptimized', 'b_pie=true'])

cc = meson.get_compiler('c')
add_project_arguments('-D_GNU_SOURCE', '-pipe', '-fno-omit-frame-pointer', '-Wstrict-prototypes',
  '-Wmissing-prototypes', '-Wno-missing-field-initializers', language: 'c')
# Warnings are errors for developers, and for the compiler that CI uses. Another compiler's new
# warning must not stop a user's release build.
tested_compiler = cc.get_id() == 'gcc' and cc.version().startswith('12.') and host_machine.cpu_family() == 'x86_64'
if get_option('buildtype') in ['release', 'plain'] and not tested_compiler
  message('Warnings are not errors in a release build with this compiler')
  add_project_arguments('-Wno-error', language: ['c', 'cpp'])
endif
# Guesses that depend on how far the optimizer happens to see: told, but no error, so that a release
# build cannot fail where a debug build passes.
add_project_arguments(cc.get_supported_arguments('-Wno-error=maybe-uninitialized',
  '-Wno-error=stringop-truncation', '-Wno-error=format-truncation', '-Wno-error=dangling-pointer'),
  language: 'c')
# GCC's generic tuning zeroes and copies structs by rep stos and rep movs, which take tens of cycles to
# begin; a request has a dozen of them.
copying = cc.get_supported_arguments('-mmemset-strategy=vector_loop:256:noalign,libcall:-1:noalign',
  '-mmemcpy-strategy=libcall:-1:noalign')
add_project_arguments(copying, language: 'c')
# A frame that is larger than the page below a coroutine's stack meets it all the same.
add_project_arguments(cc.get_supported_arguments('-fstack-clash-protection'), language: 'c')
# Hardening of optimized builds. Sanitizers check more, and _FORTIFY_SOURCE would hide calls from them.
add_project_link_arguments(cc.get_supported_link_arguments('-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack'),
  language: ['c', 'cpp'])
if get_option('optimization') not in ['0', 'plain'] and get_option('b_sanitize') == 'none'
  add_project_arguments('-fstack-protector-strong', language: ['c', 'cpp'])
  if cc.get_define('_FORTIFY_SOURCE', args: '-O2') == ''  # a distribution may ask for a higher level
    add_project_arguments('-D_FORTIFY_SOURCE=2', language: ['c', 'cpp'])
  endif
endif
# arm64 has an unsigned char by default, and fuses multiplications with additions. Results must not
# depend on the architecture.
if host_machine.cpu_family() == 'aarch64'
  add_project_arguments('-fsigned-char', '-ffp-contract=off', language: 'c')
  # GCC assumes a guard of 64 KiB there; ours is one page.
  add_project_arguments(cc.get_supported_arguments('--param=stack-clash-protection-guard-size=12'), language: 'c')
endif
# Memory that is about to be written is asked for as such: else another core gives it up in two steps.
add_project_arguments(cc.get_supported_arguments('-mprfchw'), language: 'c')

# Release builds are laid out by a profile of what nodes do most (scripts/profile). Functions that it does
# not know, as they are, are built without.
profile = 'pgo/gcc@0@.tar.xz'.format(cc.version().split('.')[0])
fs = import('fs')
whole_program = declare_dependency()
if get_option('b_pgo') == 'generate'
  add_project_arguments('-fprofile-update=atomic', language: 'c')
elif get_option('buildtype') == 'release' and cc.get_id() == 'gcc'
  if fs.is_file(profile)
    # Another profile configures anew, and its hash builds all anew. ccache looks for a profile of this name.
    configure_file(input: profile, output: 'fbdata.afdo', capture: true,
      command: [import('python').find_installation(), '-m', 'tarfile', '-v', '-e', '@INPUT@',
                meson.current_build_dir()])
    add_project_arguments('-fprofile-use', '-fprofile-correction', '-Wno-missing-profile',
      '-Wno-coverage-mismatch', '-Wno-maybe-uninitialized', '-DPROFILE=' + fs.hash(profile, 'md5'), language: 'c')
  else
    warning('Building without profile-guided optimization: ' + profile + ' is missing (scripts/profile makes it)')
  endif
  # What depends on whole_program is optimized across files, too: half a minute, too long for every test.
  # Only a plain -flto takes -fno-lto back. Guesses about sizes have been told file by file.
  add_project_arguments('-flto', '-ffat-lto-objects', language: 'c')
  add_project_link_arguments('-fno-lto', language: ['c', 'cpp'])
  if get_option('whole_program')
    whole_program = declare_dependency(link_args: ['-flto', '-flto=auto', '-Wno-stringop-overflow',
      '-Wno-stringop-overread', '--param=hot-bb-count-ws-permille=999', copying])
  endif
elif get_option('buildtype') == 'release' and not get_option('b_lto')
  warning('Building without link-time optimization: use GCC, or configure with -Db_lto=true')
endif

# For code whose speed nobody notices, or that gains nothing from more: it compiles much faster.
light_optimization = get_option('optimization') in ['2', '3'] ? ['-O1', '-fno-lto'] : []

# A quick build (scripts/build --quick) optimizes only the libraries in which a node spends most of its time.
hot_code = get_option('optimization') == '0' and not get_option('debug') ? ['-Og'] : []

# The daemon and ilion-stress say when they were built without full optimization.
quick_build = '-DQUICK_BUILD=@0@'.format(get_option('optimization') in ['0', 'g', '1'] ? 1 : 0)

# Generated lexers and grammars: NDEBUG takes the parser's tracing out.
parser_args = ['-DNDEBUG', '-DYYNOERRORRECOVERY', '-Wno-unused-parameter', '-Wno-unused-variable',
  '-Wno-unused-but-set-variable', '-Wno-unused-function', '-Wno-missing-prototypes',
  '-Wno-unreachable-code', '-Wno-implicit-fallthrough', '-Wno-sign-compare', '-Wno-type-limits']

inc = include_directories('.')
# Where programs are installed (install: true, install_dir: program_dir); bin/ has their launchers.
program_dir = get_option('libexecdir') / 'ilion'

libm = cc.find_library('m')
deflate = dependency('libdeflate')
zlib = dependency('zlib')
nettle = dependency('nettle')
lz4 = dependency('liblz4')
# storage/sstable/block/dictionary.c uses calls that a later shared library may change or lack.
zstd = dependency('libzstd', static: true)
snappy = cc.find_library('snappy')
crypt = cc.find_library('crypt')
gmp = dependency('gmp')
# Blocks of SSTables are allocated by one worker and freed by another, which glibc's arenas make them
# wait for each other over. Sanitizers bring their own allocator.
jemalloc = declare_dependency()
if get_option('b_sanitize') == 'none'
  # A linker that optimizes across files sees no call of malloc in time, and would leave it out.
  jemalloc = declare_dependency(dependencies: dependency('jemalloc'),
    link_args: '-Wl,--push-state,--no-as-needed,-ljemalloc,--pop-state')
endif

# One static library per folder, linked only to what it may use (ARCHITECTURE.md): a call upwards
# does not link.
subdir('base')
subdir('config')
subdir('runtime')
subdir('model')
subdir('storage')
subdir('proto')
subdir('gossip')
subdir('coordinator')
subdir('cql')
subdir('server')
subdir('tools')
subdir('bin')
subdir('conf')

# Meson builds what tests need before it installs anything: who only installs does without them.
cmocka = dependency('cmocka', required: get_option('tests'))
if cmocka.found()
  # Unit tests: half the time to build them. What they test is built as ever.
  cmocka = declare_dependency(dependencies: cmocka, compile_args: ['-O1', '-fno-lto'])
  subdir('bench')
  subdir('tests')
endif

doc_dir = get_option('datadir') / 'doc' / 'ilion'
install_data('LICENSE', 'README.md', 'CHANGELOG.md', 'SECURITY.md', '0.version.txt', install_dir: doc_dir)
install_subdir('docs', install_dir: doc_dir)
